/**
 * Usage: node test/interop/soak/run.ts [--minutes 30] [--rate 80] [--go-datastore pebble] [--json FILE]
 *
 * Runs two Go and two pinswarm peers under load. Every minute, it kills and restarts one peer of each implementation.
 * Exits with 0 if all four pinsets end up equal and contain every acknowledged write. If a Go peer loses writes that it
 * acknowledged just before a SIGKILL, those writes are counted separately. If a Go peer does not catch up on its own,
 * the test repairs it and reports the repair. Prints one line of metrics per minute; `--json` also saves them as JSON
 * lines.
 */
import { createHash } from 'node:crypto'
import { appendFile, mkdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { freshCid } from '../../bench/load/load.ts'
import { sleep } from '../../contract/waiting.ts'
import { has } from '../../prerequisites.ts'
import type { Member, MixedCluster } from '../members.ts'
import { pinnedAt, startMixed } from '../members.ts'
import { SoakLedger } from './ledger.ts'
import type { Candidates } from './load.ts'
import { SoakWriter } from './load.ts'

const { values } = parseArgs({
  options: {
    'go-datastore': { type: 'string', default: 'pebble' },
    minutes: { type: 'string', default: '30' },
    rate: { type: 'string', default: '80' },
    json: { type: 'string' }
  }
})
/** If the pinsets still differ and have not changed for this many ms, they count as diverged. */
const settleTimeout = 150_000
/** True once the run has been interrupted. No peer is restarted after that. */
let ending = false

const out = (text: string): void => {
  process.stdout.write(`${new Date().toISOString().slice(11, 19)} ${text}\n`)
}

async function residentMib (pid: number): Promise<number> {
  const text = await readFile(`/proc/${pid}/status`, 'utf8').catch(() => '')
  return Math.round(Number(/VmRSS:\s+(\d+)/.exec(text)?.[1] ?? 0) / 1024)
}

const sizeAt = async (member: Member): Promise<number> =>
  await pinnedAt(member).then((pins) => pins.length, () => Number.NaN)

/** Stops these peers with the signal and restarts them a few seconds later. */
async function restart (
  writers: readonly SoakWriter[],
  signal: 'SIGKILL' | 'SIGTERM',
  ledger: SoakLedger
): Promise<void> {
  await Promise.all(writers.map(async (writer) => {
    const { member } = writer
    if (signal === 'SIGTERM') writer.pause()
    if (signal === 'SIGKILL') ledger.killed(member, Date.now())
    await member.stop(signal)
    writer.pause()
    await sleep(1000 + Math.random() * 5000)
    if (ending) return
    const begin = performance.now()
    await member.start()
    out(`${member.name} restarted in ${((performance.now() - begin) / 1000).toFixed(1)} s after ${signal}`)
    writer.resume()
  }))
}

async function report (minute: number, writers: readonly SoakWriter[]): Promise<void> {
  const rows = await Promise.all(writers.map(async (writer) => {
    const { member } = writer
    return { name: member.name, ...writer.take(), pins: await sizeAt(member), rss: await residentMib(member.pid()) }
  }))
  for (const { name } of rows.filter(({ rss }) => rss === 0)) {
    out(`${name} exited unexpectedly`)
  }
  out(
    `minute ${minute}: ${rows.reduce((sum, row) => sum + row.acknowledged, 0)} acknowledged | `
      + rows.map(({ name, acknowledged, failed, p99, pins, rss }) =>
        `${name}: ${acknowledged} ops, ${failed} failed, p99 ${Math.round(p99)} ms, ${pins} pins, ${rss} MiB`
      ).join(' | ')
  )
  if (values.json !== undefined) await appendFile(values.json, JSON.stringify({ minute, rows }) + '\n')
}

interface Settled {
  readonly after: number
  readonly pinsets: ReadonlyArray<ReadonlySet<string>>
  readonly equal: boolean
}

/** Waits until all pinsets are equal or have stopped changing. */
async function settle (members: readonly Member[]): Promise<Settled> {
  const begin = performance.now()
  let [reportedAt, changed, last] = [begin, begin, '']
  for (;; await sleep(1000)) {
    const lists = await Promise.all(members.map(async (member) => await pinnedAt(member).catch(() => [])))
    const digests = lists.map((list) => createHash('sha256').update(list.join('\n')).digest('hex'))
    const now = performance.now()
    if (digests.join() !== last) [changed, last] = [now, digests.join()]
    const equal = new Set(digests).size === 1
    if (equal || now - changed > settleTimeout) {
      return { after: (now - begin) / 1000, pinsets: lists.map((list) => new Set(list)), equal }
    }
    if (now - reportedAt > 15_000) {
      reportedAt = now
      out(`not yet equal: ${members.map(({ name }, i) => `${name} ${lists[i]?.length ?? 0}`).join(', ')}`)
    }
  }
}

const differences = (one: ReadonlySet<string>, other: ReadonlySet<string>): number =>
  [...one].filter((cid) => !other.has(cid)).length + [...other].filter((cid) => !one.has(cid)).length

/**
 * Repairs Go peers that diverged after a kill. If a Go peer is killed during a DAG walk, it never visits the children
 * of the nodes that it already merged. The cause is that go-ds-crdt marks a node as processed before queuing its
 * children, and makes the root a head only at the end. The repair marks the peer's state dirty, so that the peer walks
 * again from its heads. It also adds a pin on a pinswarm peer, which gives the Go peer a head that leads to all nodes.
 *
 * On Pebble, the default datastore of Go, `state crdt mark-dirty` in 1.1.6 reports success but has no effect, because
 * the write is not synced and the store is never closed. In that case the state is deleted instead.
 *
 * A killed Go peer may also have merged a pin without linking it from a head, announcing it or acknowledging it. Such a
 * pin exists only on that peer, and the repair unpins it there.
 */
async function repairGo (members: readonly Member[], { pinsets }: Settled, ledger: SoakLedger): Promise<void> {
  const writer = members.find(({ side }) => side === 'ours')
  if (writer === undefined) return
  const right = pinsets[members.indexOf(writer)] ?? new Set()
  const cid = freshCid()
  await writer.ctl('pin', 'add', '--no-status', cid)
  ledger.pinned(cid, writer, Date.now())
  for (const [i, member] of members.entries()) {
    const pinset = pinsets[i] ?? new Set()
    if (member.side !== 'go') continue
    const alone = [...pinset].filter((one) => !right.has(one) && ledger.isDoubtful(one))
    if (alone.length > 0) {
      out(`unpinning ${alone.length} unacknowledged pins that only ${member.name} has since it was killed`)
    }
    for (const one of alone) await member.ctl('pin', 'rm', '--no-status', one)
    const count = differences(right, pinset) - alone.length
    if (count === 0) continue
    while (!(await pinnedAt(member)).includes(cid)) await sleep(1000)
    await member.stop()
    await member.service('state', 'crdt', 'mark-dirty')
    const marked = (await member.service('state', 'crdt', 'info')).includes('Dirty: true')
    if (!marked) await member.service('state', 'cleanup', '-f')
    out(
      `${member.name} differs in ${count} pins after being killed and does not recover: ${
        marked ? 'marked dirty' : 'state deleted'
      }, restarting`
    )
    await member.start()
  }
}

async function load (
  writers: readonly SoakWriter[],
  ledger: SoakLedger,
  minutes: number,
  rate: number
): Promise<number> {
  for (const writer of writers) {
    writer.start(rate / writers.length)
    writer.resume()
  }
  const [goPeers, pinswarmPeers] = [
    writers.filter(({ member }) => member.side === 'go'),
    writers.filter(({ member }) => member.side === 'ours')
  ]
  let restarted = performance.now()
  for (let minute = 1; minute <= minutes; minute++) {
    const end = performance.now() + 60_000
    await sleep(15_000)
    const peerIndex = Math.floor((minute - 1) / 2) % 2
    await restart(
      [goPeers[peerIndex], pinswarmPeers[peerIndex]].flatMap((writer) => writer ?? []),
      minute % 2 === 1 ? 'SIGKILL' : 'SIGTERM',
      ledger
    )
    restarted = performance.now()
    await sleep(Math.max(0, end - performance.now()))
    await report(minute, writers)
  }
  await Promise.all(writers.map(async (writer) => {
    await writer.stop()
  }))
  return (performance.now() - restarted) / 1000
}

async function soak ({ members }: MixedCluster, minutes: number, rate: number): Promise<boolean> {
  const ledger = new SoakLedger()
  const candidates: Candidates = []
  const sinceRestart = await load(
    members.map((member) => new SoakWriter(member, ledger, candidates)),
    ledger,
    minutes,
    rate
  )
  const pinswarm = await settle(members.filter(({ side }) => side === 'ours'))
  out(
    pinswarm.equal
      ? `the pinsets of the pinswarm peers are equal ${pinswarm.after.toFixed(1)} s after the load, ${
        (sinceRestart + pinswarm.after).toFixed(1)
      } s after the last restart`
      : 'the pinsets of the pinswarm peers did not converge'
  )
  let all = await settle(members)
  if (all.equal) {
    out(
      `all four pinsets are equal: ${all.pinsets[0]?.size ?? 0} pins, ${
        (pinswarm.after + all.after).toFixed(1)
      } s after the load, ${(sinceRestart + pinswarm.after + all.after).toFixed(1)} s after the last restart`
    )
  } else {
    await repairGo(members, all, ledger)
    all = await settle(members)
    out(
      all.equal
        ? `all four pinsets are equal: ${all.pinsets[0]?.size ?? 0} pins, ${all.after.toFixed(1)} s later`
        : `the pinsets did not converge: ${all.pinsets.map(({ size }) => size).join(', ')}`
    )
  }
  let good = pinswarm.equal && all.equal
  for (const [i, pinset] of all.pinsets.entries()) {
    const { lost, lostByGo, unknown } = ledger.judge(pinset)
    out(
      `${
        members[i]?.name ?? ''
      }: ${lost.length} acknowledged operations lost, ${lostByGo} more lost by a Go peer right before it was killed, ${unknown.length} unexpected pins`
    )
    for (const text of [...lost, ...unknown].slice(0, 20)) out(`  ${text}`)
    if (lost.length + unknown.length > 0) good = false
  }
  return good
}

/** Saves the peers' logs after a failed soak test. */
async function keepLogs (members: readonly Member[]): Promise<void> {
  const folder = join(import.meta.dirname, '../../test-results/soak')
  await mkdir(folder, { recursive: true })
  for (const { name, log } of members) await writeFile(join(folder, `${name}.log`), log())
  out(`logs: ${folder}`)
}

async function main (): Promise<number> {
  if (!has('go')) {
    process.stdout.write(
      'skipped: the soak test needs the Go IPFS Cluster programs; set GO_CLUSTER_BIN to their folder\n'
    )
    return 0
  }
  const [minutes, rate] = [Number(values.minutes), Number(values.rate)]
  if (!(minutes > 0) || !(rate > 0)) throw new Error('--minutes and --rate must be positive numbers')
  const interrupted = new Promise<'interrupted'>((resolve) => {
    for (const signal of ['SIGINT', 'SIGTERM'] as const) {
      process.once(signal, () => {
        ending = true
        resolve('interrupted')
      })
    }
  })
  const cluster = await startMixed(
    (['go-1', 'ours-1', 'go-2', 'ours-2'] as const).map((name) => ({
      name,
      side: name.startsWith('go') ? 'go' as const : 'ours' as const,
      ipfs: 'stand-in' as const,
      datastore: values['go-datastore']
    }))
  )
  try {
    const verdict = await Promise.race([soak(cluster, minutes, rate), interrupted])
    if (verdict === 'interrupted') {
      out('interrupted: stopping the peers')
      return 130
    }
    if (!verdict) await keepLogs(cluster.members)
    out(verdict ? 'passed' : 'FAILED')
    return verdict ? 0 : 1
  } finally {
    await cluster.close()
  }
}

// Exits explicitly, because an interrupted run leaves writers and timers running. All child processes have stopped by
// now.
process.exit(await main())
