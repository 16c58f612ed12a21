/**
 * npm run bench -- [--pins 20000] [--clients 32] [--rounds 3] [--only accept,list,one,memory,restart,raft,newcomer,add,small,api,…] [--imported 80000] [--add 256] [--content 512] [--small 20000]
 *   [--newcomer-pins 20000] [--newcomer-limit 150] [--url name=http://host:port]… [--pid name=PID]… [--only-urls] [--no-go] [--built | --program FILE] [--report FILE.html] [--profile FOLDER]
 *   Measures a fresh peer with a mock kubo, a Go peer if GO_CLUSTER_BIN is set, and every server given by --url (servers.ts).
 * npm run bench -- --targets   only the measurements that have a target, from the build, with 100,000 pins
 * npm run bench -- --million [--go]   the same with 1,000,000 pins in one round, for pinswarm only unless --go is given; the new peer joins the server that accepted them
 * npm run bench -- --browser [--rounds 3] [--only member,pins,content,tabs,scroll,size] [--pins 20000,100000] [--profile FOLDER]   tabs (browser.ts)
 * npm run bench -- --sync [--rounds 3] [--pins 20000,100000] [--batch 1]   syncs a pinset into a fresh Node peer (sync.ts)
 * npm run bench -- --raft [--pins 20000]   three peers with Raft, pinswarm and Go (raft.ts)
 * npm run bench -- --rewards               audits and settlement; it writes 10 GiB (rewards.ts)
 * npm run bench -- --idle PROGRAM [--pins 2000]   idle peers of this build and of another release (idle.ts)
 * npm run bench -- --costs   baseline costs on this machine: signature, hash, fsync, round trip (costs.ts)
 */
import { mkdir, writeFile } from 'node:fs/promises'
import { availableParallelism, cpus, loadavg, totalmem } from 'node:os'
import { parseArgs } from 'node:util'
import { benchBrowser } from './browser.ts'
import { costLines } from './costs.ts'
import { figures } from './figures.ts'
import { idleLines } from './idle.ts'
import { closeAll } from './kinds.ts'
import type { RawOptions } from './options.ts'
import { serverBenchOptions } from './options.ts'
import { profileLines } from './profile.ts'
import { raftLines } from './raft.ts'
import { reportHtml } from './report.ts'
import { rewardsLines } from './rewards.ts'
import { benchServers } from './servers.ts'
import { syncLines } from './sync.ts'
import { tableOf, tableText } from './table.ts'

const { values } = parseArgs({
  options: {
    pins: { type: 'string' },
    clients: { type: 'string', default: '32' },
    rounds: { type: 'string' },
    add: { type: 'string', default: '256' },
    imported: { type: 'string' },
    content: { type: 'string' },
    targets: { type: 'boolean', default: false },
    program: { type: 'string' },
    'no-go': { type: 'boolean', default: false },
    small: { type: 'string' },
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
    rewards: { type: 'boolean', default: false },
    raft: { type: 'boolean', default: false },
    idle: { type: 'string' },
    costs: { type: 'boolean', default: false },
    batch: { type: 'string', default: '1' }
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
  const options = serverBenchOptions(raw)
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
    'a ratio above 1 is better'
  ].join('; ')
  const table = tableOf(figures, results)
  console.log([about, ...tableText(table), ...failures.map((text) => `\nFAILED: ${text}`)].join('\n'))
  if (values.profile !== undefined) console.log((await profileLines(values.profile)).join('\n'))
  if (values.report !== undefined) await writeFile(values.report, reportHtml(about, table, memory.tracks))
  // Exit explicitly, because a row that was stopped may still be waiting.
  if (failures.length > 0 || interrupt.signal.aborted) process.exit(1)
}

if (values.browser) {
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
} else if (values.sync) {
  const sizes = (values.pins ?? '20000,100000').split(',').map(Number)
  console.log([machine, ...await syncLines(sizes, Number(values.rounds ?? 3), Number(values.batch))].join('\n'))
} else if (values.rewards) {
  console.log(machine)
  for await (const line of rewardsLines()) console.log(line)
} else if (values.raft) {
  console.log([machine, ...await raftLines(Number(values.pins ?? 20_000), Number(values.clients))].join('\n'))
} else if (values.idle !== undefined) {
  console.log([machine, ...await idleLines(values.idle, Number(values.pins ?? 2000))].join('\n'))
} else if (values.costs) console.log([machine, ...await costLines()].join('\n'))
else await servers(values)
