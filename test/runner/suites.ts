/** Assigns every test file to a suite, and every suite to a tier. vitest and Playwright have one project per suite. */
import { globSync } from 'node:fs'
import { join, sep } from 'node:path'

/** `quick` is `npm test`, `ci` is `.ci/run`, and `all` is `npm run test:all`. Each includes the tiers before it. */
export const tiers = ['quick', 'ci', 'all'] as const

interface Scheduling {
  readonly name: string
  readonly tier: typeof tiers[number]
  /** Starts first, and runs in the background. */
  readonly mostlyWaits?: boolean
  /** Runs one file at a time, and nothing in the background. */
  readonly runsAlone?: boolean
}

export interface TestSuite extends Scheduling {
  readonly runner: 'vitest' | 'playwright'
  /** Glob patterns below `test`, without the suffix `.test.ts` or `.spec.ts`. */
  readonly include: readonly string[]
  readonly exclude?: readonly string[]
  readonly browser?: 'chromium' | 'firefox'
  /** Loads each module once per worker, which saves half a second per file. `vi.mock` does not work then. */
  readonly sharesModules?: boolean
  /** Runs the tests, and the programs that they start, on the oldest supported Node.js. */
  readonly usesOldestNode?: boolean
}

/** An npm script that counts as one test. */
interface Check extends Scheduling {
  readonly runner: 'npm'
  readonly script: readonly string[]
}

export type Suite = TestSuite | Check

/** The tests of `src`, which run in Node.js and in browsers. */
const core = ['src/**/*', 'runs/*/*', 'public-api/*', 'chaos/*']

/** Platform-independent tests of `src`. They are slow, so Chromium runs them only with ALL_IN_CHROMIUM=1. */
const portable = [
  '{chaos,public-api,runs}/**/*',
  'src/{config,pinset}/**/*',
  'src/cluster/{*,!(informer)/**/*}',
  'src/api/{embedded-proxy,multipart,openapi,openapi-requests,pinsvc,pinsvc-paging,proxy,query,rest-api,vectors}',
  'src/api/{auth/*,metrics/*,pin-lists/pin-list-random,pin-lists/pin-list-shapes}',
  'src/base/{encoding/parse-address,encoding/msgpack/*,observations/*}',
  'src/content/{adder/shards,ipfs/dag/*,ipfs/space/*,ipfs/kubo/http,ipfs/kubo/responses}',
  'src/features/{alerts,editing,repair,sharing}/**/*',
  'src/model/pin/*',
  'src/network/{exchange,monitor,rpc}/*',
  'src/network/transport/{memory,stream-scheduler,libp2p/stream,libp2p/patches/yamux-window}'
]

/** The tests of `node` that start daemons or other programs, or that need root or kubo. */
const withProcesses = [
  'node/{features/repair/drain,features/sharing/sharing,readiness,stop}',
  'node/apis/nftstorage-client',
  'node/commands/{completion,follow,golden,old-node,pinswarm,streams,usage}',
  'node/commands/ctl/{add,add-options,editing,encryption,health-replication,hosts,lists,progress,publish/*}',
  'node/commands/service/{daemon,join,tokens}',
  'node/folder/{lock,no-hard-links,owner}',
  'node/http/listen',
  'node/ipfs/{disk-space,file-blocks,helia,helia-members}',
  'node/ipfs/kubo/{adder,codecs,corruption,gc,kubo,network,stalls}',
  'node/observations/{log-secrets,metrics-endpoint,tracing}',
  'node/project/{api-examples,bundles,prerequisites,readme}',
  'node/store/{crdt-durability,level-store}'
]
/** The tests of `node` that spend 5 s or more on real connections, disks and timers. */
const withLongWaits = [
  'node/{peer,peer-api,http/slow-clients,http/uploads,ipfs/store-damage,settings/settings}',
  'node/{apis/rest-api,commands/service/service,http/server,ipfs/store-disk}',
  'node/transport/{bitswap,bulk,hostile-member,libp2p,relay,transport,webrtc}'
]
const withModuleMocks = ['node/commands/ctl/get', 'node/ipfs/file-sync', 'node/system/disk-free']

/** The longer tests of data safety and access control, most of them with clusters of real daemons. */
const withServers = [
  'e2e/servers/!(two-peers|btrfs)',
  'chaos/processes/*',
  'network/privacy',
  'interop/{kubo/import,kubo/ipfs-proxy,kubo/keeps-pins,kubo/removals,website}',
  'node/{raft,scans/scans,upload-tokens}',
  'node/features/{access/member-list,rewards/rewards,sharing/private-links}',
  'node/{commands/ctl/access,commands/service/reload,folder/foreign-store,stored/cluster/members}',
  'node/{commands/service,transport}/invitations',
  'node/transport/deferred-close',
  'node/ipfs/store/*'
]

/** The simulations for which `npm test` has no time, and the tests that plant bugs in the simulators. */
const simulations = [
  'chaos/content/{name*,links,packs,removal,revocation,store-faults}',
  'node/ipfs/packs/faults',
  'node/project/{pack,raft,replication}-builds'
]

/** The table of faults in everything that a server stores. */
const damage = ['node/damage/*']
const damageInCi = ['node/damage/{lone,pair-access}']

/** Long tests that guard neither data nor access, or that only add seeds and cases to those of CI. */
const slow = [
  'chaos/content/more-seeds',
  'e2e/servers/btrfs',
  'node/apis/openapi-requests',
  'node/features/{rewards/cheats,rewards/community,sharing/gateway-memory}',
  'node/project/{bench,container,docs-shell}'
]

/** The Playwright tests of the main flows, and of the safety of a tab's data and secret. */
const mainFlows = [
  'e2e/dashboard/{access,remote,tab}',
  'e2e/tabs/{old-browsers,tab-and-node,tab-and-tab,web-app}',
  'e2e/tabs/{frozen-tab,full-tab,membership,tab-life}',
  'e2e/origins/*'
]
/** Playwright tests that keep all cores busy. */
const crowds = ['e2e/tabs/{many-tabs,tab-and-go}']

const vitest = { runner: 'vitest' } as const
const inChromium = { ...vitest, browser: 'chromium', sharesModules: true } as const
const playwright = { runner: 'playwright', browser: 'chromium' } as const

/** In the order in which they run. */
export const suites: readonly Suite[] = [
  { ...vitest, name: 'timers', tier: 'ci', include: ['network/timers'], mostlyWaits: true },
  { ...vitest, name: 'topologies', tier: 'ci', include: ['network/topologies'], mostlyWaits: true },
  { ...vitest, name: 'hosts', tier: 'all', include: ['network/{hosts,relay-limits}'], mostlyWaits: true },
  { ...vitest, name: 'rolling', tier: 'all', include: ['e2e/servers/rolling/*'], mostlyWaits: true },
  { runner: 'npm', name: 'types', tier: 'ci', script: ['types'] },
  { runner: 'npm', name: 'lint', tier: 'ci', script: ['lint'] },
  { runner: 'npm', name: 'api', tier: 'ci', script: ['api'] },
  { runner: 'npm', name: 'package', tier: 'ci', script: ['check:package'] },
  { runner: 'npm', name: 'from-git', tier: 'all', script: ['check:package', '--', '--from-git'] },
  {
    ...vitest,
    name: 'unit',
    tier: 'quick',
    include: [...core, 'node/**/*', 'interop/soak/*', 'e2e/servers/two-peers'],
    exclude: [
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
  // This simulation replaces the global timers, so it cannot share a process with other tests.
  {
    ...vitest,
    name: 'content',
    tier: 'quick',
    include: ['chaos/content/*'],
    exclude: [...simulations, ...slow]
  },
  { ...vitest, name: 'simulations', tier: 'ci', include: simulations },
  {
    ...vitest,
    name: 'processes',
    tier: 'ci',
    include: [...withProcesses, ...withLongWaits, 'interop/{kubo/*,reverse-proxies}'],
    exclude: withServers,
    sharesModules: true
  },
  { ...vitest, name: 'oldest-node', tier: 'ci', include: ['e2e/servers/two-peers'], usesOldestNode: true },
  { ...vitest, name: 'mocks', tier: 'ci', include: withModuleMocks },
  {
    ...inChromium,
    name: 'chromium',
    tier: 'ci',
    include: ['web/**/*', ...core],
    exclude: process.env['ALL_IN_CHROMIUM'] === '1' ? [] : portable
  },
  { ...playwright, name: 'pages', tier: 'ci', include: mainFlows },
  { ...vitest, name: 'servers', tier: 'ci', include: withServers },
  { ...vitest, name: 'packs', tier: 'ci', include: ['e2e/servers/packs/*'] },
  { ...vitest, name: 'damage', tier: 'ci', include: damageInCi },
  { ...vitest, name: 'one-year', tier: 'ci', include: ['aging/one-year'], runsAlone: true },
  { ...vitest, name: 'more-damage', tier: 'all', include: damage, exclude: damageInCi },
  { ...vitest, name: 'slow', tier: 'all', include: slow },
  { ...vitest, name: 'image', tier: 'all', include: ['network/image'] },
  { ...vitest, name: 'go', tier: 'all', include: ['interop/{go-programs,mixed}/*'], sharesModules: true },
  { ...playwright, name: 'more-pages', tier: 'all', include: ['e2e/**/*'], exclude: [...mainFlows, ...crowds] },
  { ...playwright, name: 'crowds', tier: 'all', include: crowds, runsAlone: true },
  {
    ...inChromium,
    name: 'firefox',
    tier: 'all',
    browser: 'firefox',
    include: [process.env['ALL_IN_FIREFOX'] === '1' ? 'web/**/*' : 'web/{helia,idb-*,peer-api,webrtc-direct}']
  },
  { ...playwright, name: 'firefox-pages', tier: 'all', browser: 'firefox', include: ['e2e/**/*'], runsAlone: true },
  { ...vitest, name: 'network', tier: 'all', include: ['network/{load,phone}'], runsAlone: true },
  { ...vitest, name: 'public-ipfs', tier: 'all', include: ['network/public-ipfs/*'], runsAlone: true },
  { ...vitest, name: 'community', tier: 'all', include: ['network/community/*'], runsAlone: true },
  { ...vitest, name: 'aging-mistakes', tier: 'all', include: ['aging/planted'], runsAlone: true },
  { ...vitest, name: 'ten-years', tier: 'all', include: ['aging/ten-years'], runsAlone: true }
]

export const root = join(import.meta.dirname, '../..')

export const suitesOf = (runner: TestSuite['runner']): readonly TestSuite[] =>
  suites.filter((suite): suite is TestSuite => suite.runner === runner)

/** Returns the files that match these patterns, relative to the repository. */
export function findFiles (runner: TestSuite['runner'], patterns: readonly string[]): readonly string[] {
  const suffix = runner === 'vitest' ? '.test.{ts,tsx}' : '.spec.ts'
  return globSync(patterns.map((pattern) => `test/${pattern}${suffix}`), { cwd: root })
    .map((file) => file.replaceAll(sep, '/')).toSorted()
}

export function filesOf (suite: Suite): readonly string[] {
  if (suite.runner === 'npm') return []
  const excluded = new Set(findFiles(suite.runner, suite.exclude ?? []))
  return findFiles(suite.runner, suite.include).filter((file) => !excluded.has(file))
}
