/** The command line of `npm run bench`. See docs/reference/performance.md. */
import { mkdir, writeFile } from 'node:fs/promises'
import { availableParallelism, cpus, loadavg, totalmem } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { benchCrowd } from '../crowd/bench.ts'
import { buildRelease, isRelease, lastRelease } from '../releases.ts'
import { benchBrowser } from './browser/main.ts'
import { costLines } from './components/costs.ts'
import { raftLines } from './components/raft.ts'
import { rewardsLines } from './components/rewards.ts'
import { syncLines } from './components/sync.ts'
import { folderLines } from './folders/main.ts'
import { benchLight } from './light/bench.ts'
import { profileLines } from './process/profile.ts'
import { figures } from './report/figures.ts'
import { reportHtml } from './report/report.ts'
import { tableOf, tableText } from './report/table.ts'
import { closeAll } from './servers/kinds.ts'
import type { RawOptions } from './servers/options.ts'
import { rowNames, serverBenchOptions } from './servers/options.ts'
import { benchServers } from './servers/rounds.ts'

const usage = `Usage: npm run bench -- [options]

Measures pinswarm, and also Go IPFS Cluster if GO_CLUSTER_BIN names the folder with its programs.
With --only gateway, it needs only kubo on the PATH for the comparison.

Rows:
  --only NAMES            a comma-separated selection of ${rowNames.join(', ')}
  --targets               the rows that have a target, from the build, with 100,000 pins
  --million [--go]        1,000,000 pins in one round; --go includes Go
  --rounds N              report the medians of N rounds (3)

Load:
  --pins N                pins to submit (20000)
  --imported N            pins to import before the start (0)
  --clients N             concurrent connections (32)
  --add MIB               size of the upload with the mock kubo (256)
  --content MIB           size of the file in the content rows (512)
  --small N               number of small files (20000)
  --site-files N          number of small files in the gateway row (2000)
  --video MIB             size of the large file in the gateway row (256)
  --span MS               duration of each measurement in the gateway row (1500)
  --latency-files N       small files that the latency row uploads (10000)
  --latency-pins N        pins whose status the latency row lists (200000)
  --newcomer-pins N       pins that a new peer syncs (20000)
  --newcomer-limit SECS   time limit for that sync (150)

Servers:
  --built                 run pinswarm from dist/ instead of the sources
  --program FILE          run another build of ipfs-cluster-service
  --baseline FILE         add a column for a second build, or for a release such as ${lastRelease} on its own Node.js;
                          with --no-go, the ratios compare the two builds
  --no-go                 leave out Go and kubo
  --url NAME=URL          include a running server; --pid NAME=PID adds its CPU time and memory
  --only-urls             measure only these servers

Output:
  --report FILE           write an HTML report
  --profile FOLDER        write CPU profiles

Other benchmarks:
  --browser [--only member,pins,content,tabs,scroll,size] [--pins 20000,100000]   browser tabs
  --sync [--pins 20000,100000] [--batch 1]   syncing a pinset to a new peer
  --folders [--only bytes,cpu] [--small 10000] [--program FILE|RELEASE]
                                             publish, get, sync and backup, beside restic and age
  --raft [--pins 20000]                      three Raft peers
  --rewards                                  audits and settlement; writes 10 GiB
  --costs                                    signatures, hashes, fsync and round trips on this machine

Tabs and idle servers, compared with 0.6.0 and with Go (needs root):
  --light [--only tab,visit,server] [--no-release] [--no-go]
  --pins N,N              sizes of the pinset for a first visit (20000)
  --batch N               pins per change in those pinsets (1)
  --servers N             servers in each idle cluster (19 around a tab, otherwise 12)
  --settle SECS           time before an idle measurement (45)
  --seconds N             duration of an idle measurement (120)
  --prepare               only build the release and the pinsets, which stay in node_modules/.cache

Real peers among many simulated members:
  --crowd [--members 20,200,2000] [--program FILE] [--profile FOLDER] [--no-go]
  --only NAMES            a selection of idle, scenario, pins and nights (idle,scenario)
  --release               run the real pinswarm peers from 0.6.0
  --from-hub              every member fetches changes of the pinset from the hub; implied by --release
  --seconds N             duration of the idle measurement (120), or of the steady pins (60)
  --rate N                pins a second (10), or uploads a second in the run with nights (2)
  --nights N              number of nights (4)
  --night SECS            length of a night; a day is twice as long (12, and more above 480 members)
  --cold                  the allocator also places the files of the first day, before it knows who sleeps
  --tab                   also measure a tab, which is always built from the sources
  --unpaced               the members publish and gossip as release 0.5.0 does
  --nat SHARE             share of the members that are behind NAT (0.5)
  --addresses N           IPFS addresses in the pings of half of the members (20)
  --step-limit SECS       time limit of a step of the scenario (90, and more above 600 members)
  --hold                  only start the cluster at the first size, print its APIs, and wait for Ctrl-C`

const { values } = parseArgs({
  options: {
    help: { type: 'boolean', short: 'h', default: false },
    pins: { type: 'string' },
    clients: { type: 'string', default: '32' },
    rounds: { type: 'string' },
    add: { type: 'string', default: '256' },
    imported: { type: 'string' },
    content: { type: 'string' },
    targets: { type: 'boolean', default: false },
    program: { type: 'string' },
    baseline: { type: 'string' },
    'no-go': { type: 'boolean', default: false },
    small: { type: 'string' },
    'site-files': { type: 'string' },
    'latency-files': { type: 'string' },
    'latency-pins': { type: 'string' },
    video: { type: 'string' },
    span: { type: 'string' },
    only: { type: 'string', default: '' },
    url: { type: 'string', multiple: true, default: [] },
    pid: { type: 'string', multiple: true, default: [] },
    'only-urls': { type: 'boolean', default: false },
    'newcomer-pins': { type: 'string' },
    'newcomer-limit': { type: 'string' },
    million: { type: 'boolean', default: false },
    built: { type: 'boolean', default: false },
    go: { type: 'boolean', default: false },
    report: { type: 'string' },
    browser: { type: 'boolean', default: false },
    profile: { type: 'string' },
    sync: { type: 'boolean', default: false },
    folders: { type: 'boolean', default: false },
    rewards: { type: 'boolean', default: false },
    raft: { type: 'boolean', default: false },
    light: { type: 'boolean', default: false },
    servers: { type: 'string' },
    settle: { type: 'string', default: '45' },
    prepare: { type: 'boolean', default: false },
    'no-release': { type: 'boolean', default: false },
    costs: { type: 'boolean', default: false },
    batch: { type: 'string', default: '1' },
    crowd: { type: 'boolean', default: false },
    members: { type: 'string', default: '20,200,2000' },
    seconds: { type: 'string' },
    rate: { type: 'string' },
    nights: { type: 'string', default: '4' },
    'from-hub': { type: 'boolean', default: false },
    cold: { type: 'boolean', default: false },
    night: { type: 'string' },
    release: { type: 'boolean', default: false },
    tab: { type: 'boolean', default: false },
    unpaced: { type: 'boolean', default: false },
    nat: { type: 'string', default: '0.5' },
    addresses: { type: 'string', default: '20' },
    'step-limit': { type: 'string' },
    hold: { type: 'boolean', default: false }
  }
})
const loadBefore = loadavg()[0]?.toFixed(1)
const machine = `machine: ${availableParallelism()} × ${cpus()[0]?.model ?? 'unknown'}, ${
  Math.round(totalmem() / 2 ** 30)
} GiB, node ${process.version}, load average ${loadBefore} at the start`

async function servers (raw: RawOptions): Promise<void> {
  const interrupt = new AbortController()
  let ending: Promise<void> | undefined
  for (const signal of ['SIGINT', 'SIGTERM'] as const) {
    process.once(signal, () => {
      interrupt.abort()
      ending ??= closeAll()
    })
  }
  const { baseline = '' } = raw
  const options = serverBenchOptions(
    isRelease(baseline) ? { ...raw, baseline: join(await buildRelease(baseline), 'ipfs-cluster-service.js') } : raw
  )
  if (values.profile !== undefined) await mkdir(values.profile, { recursive: true })
  const { results, memory, failures } = await benchServers(options, interrupt.signal)
  await ending
  const { kinds, pins, clients, rounds, settings } = options
  const about = [
    machine,
    `pinswarm from ${kinds[0]?.program ?? 'the sources'}`,
    rounds === 1 ? 'one round' : `medians of ${rounds} rounds`,
    `${pins.toLocaleString('en')} pins from ${clients} clients, after ${
      settings.importedPins.toLocaleString('en')
    } imported pins`,
    `${settings.addMebibytes} MiB added with the mock, ${settings.contentMebibytes} MiB of content`,
    `a site of ${settings.site.files.toLocaleString('en')} files and a video of ${settings.site.videoMebibytes} MiB`,
    'a ratio above 1 is better'
  ].join('; ')
  const table = tableOf(figures, results)
  console.log([about, ...tableText(table), ...failures.map((text) => `\nFAILED: ${text}`)].join('\n'))
  if (values.profile !== undefined) console.log((await profileLines(values.profile)).join('\n'))
  if (values.report !== undefined) await writeFile(values.report, reportHtml(about, table, memory.tracks))
  // Exit explicitly, because a row that was stopped may still be waiting.
  if (failures.length > 0 || interrupt.signal.aborted) process.exit(1)
}

if (values.help) console.log(usage)
else if (values.browser) {
  const pins = (values.pins ?? '20000,100000').split(',').map(Number)
  const lines = await benchBrowser({
    rounds: Number(values.rounds ?? 3),
    only: values.only.split(',').filter((name) => name !== ''),
    pins,
    profile: values.profile
  })
  console.log(
    [`${machine}; the peers and a headless Chromium run on the same machine; values are medians`, ...lines].join('\n')
  )
} else if (values.crowd) {
  console.log(machine)
  // Exit explicitly, because a step that timed out may still be waiting.
  process.exit(await benchCrowd(values) ? 0 : 1)
} else if (values.sync) {
  const sizes = (values.pins ?? '20000,100000').split(',').map(Number)
  console.log([machine, ...await syncLines(sizes, Number(values.rounds ?? 3), Number(values.batch))].join('\n'))
} else if (values.folders) {
  console.log(machine)
  for await (const line of folderLines(values)) console.log(line)
} else if (values.rewards) {
  console.log(machine)
  for await (const line of rewardsLines()) console.log(line)
} else if (values.raft) {
  console.log([machine, ...await raftLines(Number(values.pins ?? 20_000), Number(values.clients))].join('\n'))
} else if (values.light) {
  console.log(machine)
  if (!await benchLight({ ...values, seconds: values.seconds ?? '120' })) process.exitCode = 1
} else if (values.costs) console.log([machine, ...await costLines()].join('\n'))
else await servers(values)
