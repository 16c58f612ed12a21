/** The phases of the acceptance run. After each one, the run waits until every pin has three intact holders. */
import { readFile, rm, writeFile } from 'node:fs/promises'
import { setTimeout as sleep } from 'node:timers/promises'
import { forEachConcurrently } from '../../../../src/base/async/concurrently.ts'
import type { PinJson } from '../../../../src/model/pin/pin-json.ts'
import { candidatesAt } from '../../../candidates.ts'
import { raftOf } from '../../raft/processes.ts'
import { all, type Cluster, isServer, type Kind, linesOf, type Peer, request } from './cluster.ts'
import type { Content } from './content.ts'
import { factor, type Observer, pinsetOf } from './observer.ts'

export interface Run {
  readonly cluster: Cluster
  readonly observer: Observer
  readonly contents: readonly Content[]
}

export interface Phase {
  readonly name: string
  /** The number of replicas that the phase destroys per pin, at most. No pin may lose more. */
  readonly destroys: number
  /** Injects the fault, and returns a description of it. */
  readonly run: (run: Run) => Promise<string>
}

const names = (peers: readonly Peer[]): string => peers.map(({ name }) => name).join(', ')

/** Picks one running peer of each kind, or another server if there is none. Spares the server with the kubo. */
function pick ({ running }: Cluster, ...kinds: readonly Kind[]): readonly Peer[] {
  const picked: Peer[] = []
  for (const kind of kinds) {
    const left = running.filter((peer) => !picked.includes(peer))
    const peer = left.find((each) => each.kind === kind) ?? left.find((each) => each.kind === 'embedded')
    if (peer === undefined) throw new Error(`no peer of the kind ${kind} is left`)
    picked.push(peer)
  }
  return picked
}

/** Returns the peers whose loss matters most: the active reconciler and, with Raft, the leader. */
async function inCharge (cluster: Cluster): Promise<readonly Peer[]> {
  const leader = cluster.options.consensus === 'raft' ? (await raftOf(cluster.entry)).leader : undefined
  return [...new Set([...cluster.servers.slice(0, 1), ...cluster.running.filter(({ id }) => id === leader)])]
}

/** Waits until every server can allocate to every running peer. */
export async function discovered ({ cluster, observer }: Run): Promise<void> {
  await observer.until(async () => {
    const missing = []
    for (const server of cluster.servers) {
      const candidates = await candidatesAt(server)
      const unknown = cluster.running.filter(({ id }) => !candidates.includes(id))
      missing.push(...unknown.map(({ name }) => `${server.name} lacks metrics of ${name}`))
    }
    return missing
  })
}

export async function addContent ({ cluster: { servers }, contents }: Run): Promise<void> {
  await forEachConcurrently(contents.entries(), 8, async ([at, { car }]) => {
    const body = new FormData()
    body.append('file', new Blob([car]), 'content.car')
    const query = `format=car&name=pin-${at}&meta-number=${at}&replication-min=${factor}&replication-max=${factor}`
    await request(servers[at % servers.length] as Peer, `/add?${query}&stream-channels=false`, { method: 'POST', body })
  })
}

/** Destroys peers. Only after the repair does the operator replace dead voters, so that Raft keeps its majority. */
async function die ({ cluster, observer }: Run, peers: readonly Peer[]): Promise<string> {
  await all(peers.map(async (peer) => await cluster.destroy(peer)))
  if (cluster.options.consensus === 'crdt') return names(peers)
  await observer.settle()
  for (const { id } of peers) await cluster.ctl('peers', 'rm', id)
  return `${names(peers)}; replaced by ${names(await cluster.join(peers.map(({ kind }) => kind)))}`
}

async function reboot (run: Run): Promise<string> {
  const { cluster } = run
  const peers = [...new Set([...cluster.servers.slice(0, 1), ...pick(cluster, 'go')])]
  await all(peers.map(async (peer) => await cluster.crash(peer)))
  await all(peers.map(async (peer) => await cluster.restart(peer)))
  await discovered(run)
  // Give the reconciler time to make a wrong decision.
  await sleep(cluster.options.grace * 1000 / 3)
  return names(peers)
}

async function returnLate ({ cluster, observer }: Run): Promise<string> {
  const peers = pick(cluster, 'follower')
  await all(peers.map(async (peer) => await cluster.crash(peer)))
  await observer.settle()
  await all(peers.map(async (peer) => await cluster.restart(peer)))
  return names(peers)
}

/** Damages every fifth pin on three peers, but no pin on all three. Go peers are spared, because they do not scrub. */
async function loseBlocks ({ cluster, contents }: Run): Promise<string> {
  const peers = pick(cluster, 'kubo', 'follower', 'embedded')
  let damaged = 0
  for (const content of contents.filter((_, at) => at % 5 === 0)) {
    for (const { blocks } of peers.filter((peer) => peer.blocks.holds(content)).slice(0, 2)) {
      const path = blocks.pathOf(content.blocks[damaged % content.blocks.length] ?? content.blocks[0] as never)
      // Garbage collection may have just deleted a copy that was no longer needed.
      const bytes = await readFile(path).catch(() => undefined)
      if (bytes === undefined) continue
      if (damaged++ % 2 === 0) await rm(path, { force: true })
      else await writeFile(path, bytes.map((byte, at) => at === 100 ? byte ^ 1 : byte))
    }
  }
  if (damaged === 0) throw new Error('no block was damaged: use more pins')
  return `${damaged} blocks on ${names(peers)}`
}

async function join ({ cluster, observer, contents }: Run): Promise<string> {
  const peers = await cluster.join(cluster.options.consensus === 'crdt' ? ['embedded', 'follower'] : ['embedded'])
  // The stores have the same size. Rebalancing stops at 90% of the share, and does not move the last replica or two.
  const target = Math.floor(0.85 * contents.length * factor / cluster.running.length) - 2
  // Rebalancing does not move replicas to an untrusted peer, so the follower only receives them in later phases.
  await observer.until(async () =>
    peers.filter(isServer).flatMap(({ name, blocks }) => {
      const held = contents.filter((content) => blocks.holds(content)).length
      return Array.from({ length: Math.max(0, target - held) }, () => `${name} has ${held} of ${target} replicas`)
    })
  )
  return names(peers)
}

/** Destroys each peer as soon as its drain has ended, so that a premature end loses a replica. */
async function drain ({ cluster }: Run): Promise<string> {
  const peers = cluster.options.consensus === 'crdt'
    ? [...pick(cluster, 'go'), ...cluster.servers.slice(0, 1)]
    : cluster.servers.slice(0, 1)
  await all([...new Set(peers)].map(async (peer) => {
    await cluster.ctl('peers', 'drain', '--wait', '--wait-timeout', `${60 * cluster.options.grace}s`, peer.id)
    // With Raft, the peer exits when it is removed.
    peer.state = 'down'
    await cluster.ctl('peers', 'rm', peer.id)
    await cluster.destroy(peer)
  }))
  return names(peers)
}

export const phases: readonly Phase[] = [
  { name: 'death', destroys: 1, run: async (run) => await die(run, pick(run.cluster, 'go')) },
  {
    name: 'reconciler-death',
    destroys: 1,
    run: async (run) => await die(run, run.cluster.servers.slice(0, 1))
  },
  {
    name: 'double-death',
    destroys: 2,
    run: async (run) => {
      const peers = [...(await inCharge(run.cluster)).slice(-1), ...pick(run.cluster, 'follower', 'embedded')]
      return await die(run, [...new Set(peers)].slice(0, 2))
    }
  },
  { name: 'reboot', destroys: 0, run: reboot },
  { name: 'late-return', destroys: 0, run: returnLate },
  { name: 'lost-blocks', destroys: 2, run: loseBlocks },
  { name: 'join', destroys: 0, run: join },
  { name: 'drain', destroys: 0, run: drain }
]

const withoutAllocations = (pin: PinJson | undefined): string => JSON.stringify({ ...pin, allocations: null })

/** Checks the pinsets, the stores and the health report, and returns a summary. */
export async function verify (
  { cluster, observer, contents }: Run,
  added: ReadonlyMap<string, PinJson>
): Promise<string> {
  let retained = 0
  await observer.until(async () => {
    for (const { blocks } of cluster.running) blocks.forget()
    const problems = [...await observer.unsettled()]
    const agreed = await pinsetOf(cluster.entry)
    retained = 0
    for (const peer of cluster.running) {
      const pinset = await pinsetOf(peer)
      const kept = peer.kind === 'go' ? [] : linesOf<{ cid: string }>(await request(peer, '/health/retained'))
      if (pinset.size !== contents.length) problems.push(`${peer.name} has ${pinset.size} pins`)
      for (const content of contents) {
        const { cid } = content
        const pin = pinset.get(cid)
        if (withoutAllocations(pin) !== withoutAllocations(added.get(cid))) {
          problems.push(`${peer.name} has other options or another timestamp for ${cid}: ${JSON.stringify(pin)}`)
        } else if (pin?.allocations?.join() !== agreed.get(cid)?.allocations?.join()) {
          problems.push(`${peer.name} has other allocations for ${cid}`)
        } else if (pin?.allocations?.includes(peer.id) !== true && peer.blocks.holds(content)) {
          // Go peers refuse a follower's requests, so a follower cannot confirm their replicas and keeps its copy.
          const hasGoHolder = cluster.running.some(({ id, kind }) => kind === 'go' && pin?.allocations?.includes(id))
          if (!isServer(peer) && hasGoHolder && kept.some((copy) => copy.cid === cid)) retained++
          else problems.push(`${peer.name} has a surplus copy of ${cid}`)
        }
      }
    }
    if (problems.length === 0) await cluster.ctl('health', 'replication')
    return problems
  })
  if (observer.collections.completed === 0) throw new Error('no garbage collection has completed')
  return `${
    contents.length * factor
  } replicas hashed on ${cluster.running.length} peers, ${retained} more retained by followers`
}
