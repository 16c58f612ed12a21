/** Assigns every test file to a suite, and every suite to a tier. vitest and Playwright have one project per suite. */
import { globSync } from 'node:fs'
import { join, sep } from 'node:path'

/** `quick` is `npm test`, `ci` is `.ci/run`, and `all` is `npm run test:all`. Each includes the tiers before it. */
export const tiers = ['quick', 'ci', 'all'] as const

interface Common {
  readonly name: string
  readonly tier: typeof tiers[number]
  /** Starts when its stage starts, and does not count toward `atOnce`. */
  readonly inBackground?: boolean
  /** Uses only the CPU time that the other suites leave. Its tests must not depend on real time. */
  readonly lowPriority?: boolean
  /** Glob patterns for the files that it reads although its test files do not name them. */
  readonly alsoReads?: readonly string[]
  /** Glob patterns for files and folders. If a changed file matches, `--changed` runs the whole suite. */
  readonly runsAfterChangeTo?: readonly string[]
}

export interface TestSuite extends Common {
  readonly runner: 'vitest' | 'playwright'
  /** Glob patterns below `test`, without the suffix `.test.ts` or `.spec.ts`. */
  readonly include: readonly string[]
  readonly exclude?: readonly string[]
  readonly browser?: 'chromium' | 'firefox'
  /** How many files run at once. @default one per core */
  readonly workers?: number
  /** Loads each module once per worker, which saves half a second per file. `vi.mock` does not work then. */
  readonly sharesModules?: boolean
  /** Runs the tests, and the programs that they start, on the oldest supported Node.js. */
  readonly usesOldestNode?: boolean
}

/** An npm script that counts as one test. */
interface Check extends Common {
  readonly runner: 'npm'
  readonly script: readonly string[]
  /** The file in `test` that the script runs, if it is one that tests the built package. */
  readonly program?: string
}

export type Suite = TestSuite | Check

export interface Stage {
  /** How many suites run at once, not counting those in the background. */
  readonly atOnce: number
  /** In the order in which they start. */
  readonly suites: readonly Suite[]
}

/** The tests of `src`, which run in Node.js and in browsers. */
const core = ['src/**/*', 'runs/*/*', 'public-api/*', 'chaos/*']

/** Platform-independent tests of `src`. They are slow, so Chromium runs them only with ALL_IN_CHROMIUM=1. */
const portable = [
  '{chaos,public-api,runs}/**/*',
  'src/{config,pinset}/**/*',
  'src/cluster/{*,!(informer)/**/*}',
  'src/api/{multipart,openapi,openapi-requests,pinsvc/*,proxy/*,query,rest-api,vectors}',
  'src/api/{auth/*,metrics/*,pin-lists/pin-list-random,pin-lists/pin-list-shapes}',
  'src/base/{encoding/parse-address,encoding/msgpack/*,observations/*}',
  'src/content/{adder/shards,ipfs/dag/*,ipfs/space/*,ipfs/kubo/http,ipfs/kubo/responses}',
  'src/features/{alerts,editing,repair,sharing}/**/*',
  'src/model/pin/*',
  'src/network/{exchange,monitor,rpc}/*',
  'src/network/transport/{memory,stream-scheduler,libp2p/stream,libp2p/patches/yamux-window}'
]

/** The tests that search all files of the repository. */
const ofWholeProject = ['node/project/{changed,config-used,error-text,import-cycles,recipes,references,tiers}']

/** The tests of `node` that start daemons or other programs, or that need root or kubo. */
const withProcesses = [
  'node/{features/repair/drain,features/sharing/first-sync,features/sharing/sharing,readiness,stop}',
  'node/features/sharing/verified-fetch',
  'node/apis/nftstorage-client',
  'node/commands/{completion,exit-deadlock,follow,golden,old-node,pinswarm,remedies,streams,usage}',
  'node/commands/ctl/{editing,format/progress,health/health-replication,hosts,keygen,lists,publish/*}',
  'node/commands/ctl/{encrypted-names/recovery-script,upload/{add,add-options,encryption}}',
  'node/commands/service/{daemon,join,recovery,tokens}',
  'node/features/jobs/{child,node-upgrade,time-of-day}',
  'node/folder/{lock,no-hard-links,owner}',
  'node/folders/{disks,library}',
  'node/http/listen',
  'node/ipfs/{disk-space,file-blocks,helia,helia-members}',
  'node/ipfs/kubo/{adder,codecs,corruption,gc,kubo,network,stalls}',
  'node/observations/{log-secrets,metrics-endpoint,tracing}',
  'node/project/{api-examples,bundles,declarations,prerequisites,readme,repeat}',
  'node/store/{crdt-durability,level-store}'
]
/** The tests of `node` that spend 5 s or more on real connections, disks and timers. */
const withLongWaits = [
  'node/{peer,peer-api,http/slow-clients,http/uploads,ipfs/store-damage,settings/settings}',
  'node/{apis/rest-api,commands/service/service,http/server,ipfs/store-disk,stream-uploads}',
  'node/transport/{bitswap,bulk,hostile-member,large-mesh,libp2p,metric-routes,relay,transport,webrtc}'
]
const withModuleMocks = [
  'node/commands/ctl/get',
  'node/folders/{seeded,sync/simulated}',
  'node/ipfs/file-sync',
  'node/system/disk-free'
]

/** The longer tests of data safety and access control, most of them with clusters of real daemons. */
const withServers = [
  'e2e/servers/{!(two-peers|btrfs),packs/*}',
  'chaos/processes/*',
  'network/{ipns-keys,privacy}',
  'interop/{kubo/import,kubo/ipfs-proxy,kubo/keeps-pins,kubo/removals,kubo/rpc-client,kubo/takedown,website}',
  'node/{raft,scans/scans,upload-tokens}',
  'node/features/{access/credentials,access/member-list,customers/accounts,jobs/months,rewards/rewards,sharing/private-links,sharing/takedown}',
  'node/{commands/ctl/access,commands/service/reload,folder/foreign-store,stored/cluster/members}',
  'node/{commands/service,transport}/invitations',
  'node/transport/{direct-listener,ice-events}',
  'node/ipfs/store/*'
]

/** The simulations that are too slow for `npm test`, and the tests that plant bugs in the simulators. */
const simulations = [
  'chaos/content/{name*,links,packs,removal,revocation,store-faults,withdrawal}',
  'node/ipfs/packs/faults',
  'node/project/{pack,raft,replication}-builds',
  'src/cluster/members/large-cluster'
]

/** The table of faults in everything that a server stores. */
const damage = ['node/damage/*']
const damageInCi = ['node/damage/{kubo,lone,pair-access,verdict}']

/** Long tests that guard neither data nor access, or that only add seeds and cases to those of CI. */
const slow = [
  'chaos/content/more-seeds',
  'e2e/servers/btrfs',
  'node/apis/openapi-requests',
  'node/features/{rewards/cheats,rewards/community,sharing/gateway-downloads,sharing/gateway-memory}',
  'node/project/{bench,container,docs-shell}'
]

/** The Playwright tests of the main flows, and of the safety of a tab's data and secret. */
const mainFlows = [
  'e2e/dashboard/{access,encryption,folders,offline,remote,restoring,tab}',
  'e2e/tabs/{old-browsers,resting-tab,tab-and-node,tab-and-tab,watches,web-app,webrtc-direct}',
  'e2e/tabs/{first-sync,frozen-tab,full-tab,membership,tab-life}',
  'e2e/{origins/*,examples/encryption,examples/library,examples/shared-notes}'
]
/** Playwright tests that keep all cores busy. */
const crowds = ['e2e/tabs/{many-tabs,tab-and-go}']

/** The longest files of their suites. They start first, in this order, so that no suite ends with a long file. */
export const longest = [
  'e2e/servers/{packs/power-loss,safety,space}',
  'e2e/servers/packs/*',
  'e2e/servers/{behind,disks,heartbeat,repair,store-disk,three-peers}',
  'node/{raft,scans/scans,ipfs/packs/faults,commands/follow,transport/hostile-member}',
  'node/damage/{verdict,pair-access}',
  'chaos/content/{behind,name-retention,packs,simulation,store-faults}',
  '{interop/kubo/removals,web/peer-api}',
  'e2e/servers/{access,links,member-list,revocation,sandbox}'
]

const inIdleTime = { inBackground: true, lowPriority: true } as const
const check = { ...inIdleTime, runner: 'npm' } as const
const vitest = { runner: 'vitest' } as const
const inChromium = { ...vitest, browser: 'chromium', sharesModules: true } as const
const playwright = { runner: 'playwright', browser: 'chromium' } as const
const code = ['**/*.{ts,tsx,mts,mjs}']
/** Any module of the product can contribute a type to the published declarations. */
const declared = ['{src,node,web}/**/*.ts']
const sharedWithGo = ['src/{api/json,base/encoding/{go,msgpack},model/pin,network/{monitor,rpc,transport},pinset}']
const documents = ['docs/**', '*.md']
const ofPackage = { ...check, program: 'test/package.ts', alsoReads: documents }
const ofSystem = { ...vitest, tier: 'all', alsoReads: documents } as const

/** The checks that take only seconds. */
const checks: readonly Suite[] = [
  { ...check, name: 'types', tier: 'ci', script: ['types'], alsoReads: code, runsAfterChangeTo: code },
  { ...check, name: 'lint', tier: 'ci', script: ['lint'], alsoReads: code, runsAfterChangeTo: code },
  {
    ...check,
    name: 'api',
    tier: 'ci',
    script: ['api'],
    alsoReads: ['test/public-api/*'],
    runsAfterChangeTo: [...declared, 'test/public-api']
  },
  {
    ...check,
    name: 'declarations',
    tier: 'ci',
    script: ['check:declarations'],
    program: 'test/declarations.ts',
    runsAfterChangeTo: declared
  }
]

/**
 * `servers` often waits for its daemons, so the other suites take turns beside it. The cheap ones come first, so that
 * their failures show early. The last ones use all cores, so that none is idle at the end of the stage.
 */
const overlapping: readonly Suite[] = [
  { ...vitest, name: 'timers', tier: 'ci', include: ['network/timers'], inBackground: true },
  { ...vitest, name: 'servers', tier: 'ci', include: withServers },
  {
    ...vitest,
    name: 'project',
    tier: 'quick',
    include: ofWholeProject,
    alsoReads: ['**'],
    runsAfterChangeTo: ['**'],
    sharesModules: true
  },
  { ...vitest, name: 'oldest-node', tier: 'ci', include: ['e2e/servers/two-peers'], usesOldestNode: true },
  { ...vitest, name: 'mocks', tier: 'ci', include: withModuleMocks },
  // This simulation replaces the global timers, so it cannot share a process with other tests.
  { ...vitest, name: 'content', tier: 'quick', include: ['chaos/content/*'], exclude: [...simulations, ...slow] },
  {
    ...vitest,
    name: 'unit',
    tier: 'quick',
    include: [...core, 'node/**/*', 'interop/soak/*', 'e2e/servers/two-peers'],
    exclude: [
      ...ofWholeProject,
      ...withProcesses,
      ...withLongWaits,
      ...withModuleMocks,
      ...withServers,
      ...simulations,
      ...damage,
      ...slow
    ],
    sharesModules: true
  },
  {
    ...vitest,
    name: 'processes',
    tier: 'ci',
    include: [...withProcesses, ...withLongWaits, 'interop/{kubo/*,reverse-proxies}'],
    exclude: withServers,
    sharesModules: true
  },
  { ...vitest, name: 'topologies', tier: 'ci', include: ['network/topologies'] },
  { ...playwright, name: 'pages', tier: 'ci', include: mainFlows },
  {
    ...inChromium,
    name: 'chromium',
    tier: 'ci',
    include: ['web/**/*', ...core],
    exclude: process.env['ALL_IN_CHROMIUM'] === '1' ? [] : portable
  }
]

/** The suites whose servers time out under load. They leave about one core to the suites of low priority. */
const withShortTimers: readonly Suite[] = [
  { ...ofPackage, name: 'package', tier: 'ci', script: ['check:package'] },
  { ...vitest, ...inIdleTime, name: 'simulations', tier: 'ci', include: simulations },
  { ...vitest, name: 'one-year', tier: 'ci', include: ['aging/one-year'] },
  { ...vitest, name: 'damage', tier: 'ci', include: damageInCi },
  { ...vitest, name: 'service', tier: 'ci', include: ['network/service/*'], alsoReads: documents },
  { ...vitest, name: 'many-members', tier: 'ci', include: ['crowd/*'], alsoReads: ['test/crowd/**'] }
]

/** The suites beyond CI that leave some CPU time to others. */
const beyondCi: readonly Suite[] = [
  { ...vitest, name: 'hosts', tier: 'all', include: ['network/{hosts,relay-limits}'], inBackground: true },
  { ...vitest, name: 'silent-link', tier: 'all', include: ['network/silent-link'], inBackground: true },
  { ...vitest, name: 'rolling', tier: 'all', include: ['e2e/servers/rolling/*'], inBackground: true },
  { ...ofPackage, name: 'from-git', tier: 'all', script: ['check:package', '--', '--from-git'] },
  { ...vitest, name: 'slow', tier: 'all', include: slow },
  { ...vitest, name: 'image', tier: 'all', include: ['network/image'], alsoReads: documents },
  { ...playwright, name: 'more-pages', tier: 'all', include: ['e2e/**/*'], exclude: [...mainFlows, ...crowds] },
  {
    ...inChromium,
    name: 'firefox',
    tier: 'all',
    browser: 'firefox',
    include: [process.env['ALL_IN_FIREFOX'] === '1' ? 'web/**/*' : 'web/{helia,idb-*,peer-api,webrtc-direct}']
  }
]

/** The suites beyond CI that need the whole machine. */
const alone: readonly Suite[] = [
  { ...vitest, name: 'more-damage', tier: 'all', include: damage, exclude: damageInCi },
  {
    ...vitest,
    name: 'go',
    tier: 'all',
    include: ['interop/{go-programs,mixed}/*'],
    sharesModules: true,
    runsAfterChangeTo: sharedWithGo
  },
  { ...playwright, name: 'crowds', tier: 'all', include: crowds, workers: 1 },
  { ...playwright, name: 'firefox-pages', tier: 'all', browser: 'firefox', include: ['e2e/**/*'], workers: 1 },
  { ...vitest, name: 'network', tier: 'all', include: ['network/{load,phone}'], workers: 1 },
  { ...ofSystem, name: 'windows', include: ['systems/windows'] },
  { ...ofSystem, name: 'arm', include: ['systems/arm'] },
  { ...ofSystem, name: 'webkit', include: ['systems/webkit'] },
  { ...vitest, name: 'public-ipfs', tier: 'all', include: ['network/public-ipfs/*'], workers: 1 },
  { ...vitest, name: 'community', tier: 'all', include: ['network/community/*'], workers: 1 },
  { ...vitest, name: 'aging-mistakes', tier: 'all', include: ['aging/planted'] },
  { ...vitest, name: 'ten-years', tier: 'all', include: ['aging/ten-years'] }
]

/** A stage begins when the one before it has ended. */
export const stages: readonly Stage[] = [
  { atOnce: 1, suites: checks },
  { atOnce: 2, suites: overlapping },
  { atOnce: 1, suites: withShortTimers },
  { atOnce: 1, suites: beyondCi },
  { atOnce: 1, suites: alone }
]

export const suites = stages.flatMap((stage) => stage.suites)

export const root = join(import.meta.dirname, '../..')

export const suitesOf = (runner: TestSuite['runner']): readonly TestSuite[] =>
  suites.filter((suite): suite is TestSuite => suite.runner === runner)

/** Returns the files that match these patterns, relative to the repository. */
export function findFiles (runner: TestSuite['runner'], patterns: readonly string[], cwd = root): readonly string[] {
  const suffix = runner === 'vitest' ? '.test.{ts,tsx}' : '.spec.ts'
  return globSync(patterns.map((pattern) => `test/${pattern}${suffix}`), { cwd })
    .map((file) => file.replaceAll(sep, '/')).toSorted()
}

export function filesOf (suite: Suite, cwd = root): readonly string[] {
  if (suite.runner === 'npm') return []
  const excluded = new Set(findFiles(suite.runner, suite.exclude ?? [], cwd))
  return findFiles(suite.runner, suite.include, cwd).filter((file) => !excluded.has(file))
}
