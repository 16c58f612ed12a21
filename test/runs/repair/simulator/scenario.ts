/** One seeded run: a random cluster suffers random faults and user changes, and must then settle. */
import { shuffled } from '../../../../src/base/collections/shuffle.ts'
import { Cluster } from './cluster.ts'
import { Violation } from './invariants.ts'
import { day, hour, minute, type Peer } from './world.ts'

export type Tally = Readonly<Record<string, number>>

const faultySteps = 70
const factors = [[1, 1], [1, 2], [2, 2], [2, 2], [2, 3], [2, 3], [3, 3], [-1, -1]] as const

class Scenario {
  readonly #cluster: Cluster
  readonly #cids: string[] = []
  readonly #domains: number
  readonly #goShare: number
  readonly #repairs: boolean
  /** The faults that end at a later time. */
  #undo: Array<{ readonly at: number, readonly undo: () => void }> = []
  #draining: ReadonlySet<string> = new Set()

  constructor (seed: number, trace?: (line: string) => void) {
    const cluster = this.#cluster = new Cluster(seed)
    cluster.trace = trace
    cluster.rebalance = cluster.chance(0.5)
    this.#domains = this.#between(1, 4)
    this.#goShare = cluster.pick([0, 0.4, 0.9]) ?? 0
    this.#repairs = cluster.chance(0.97)
  }

  async run (): Promise<Tally> {
    const cluster = this.#cluster
    // This peer never dies, so that a reconciler remains. Its ID sorts among the others.
    const anchor = cluster.join(`p${this.#between(0, 4)}x`, { repairs: this.#repairs, capacity: 30 })
    for (let count = this.#between(3, 6); count > 0; count--) this.#join()
    for (let count = this.#between(3, 6); count > 0; count--) this.#add(anchor)
    await cluster.run(10 * minute, 5 * minute)

    // Each seed uses only some kinds of events, so that rare combinations of them become likely.
    const events = Object.entries(this.#events(anchor)).filter(() => cluster.chance(0.6))
    const disturb = (): void => {
      const [name, event] = cluster.pick(events) ?? []
      const peer = cluster.pick(cluster.peers.filter(({ isUp }) => isUp))
      if (name !== undefined && peer !== undefined && event?.(peer) !== false) cluster.count(name, peer.id)
    }
    const rate = 0.2 + 0.5 * cluster.random()
    cluster.speed = cluster.pick([0.4, 0.7, 1]) ?? 1
    cluster.onResponse = (caller) => {
      if (!cluster.chance(0.08)) return
      if (cluster.chance(0.5)) cluster.gossip(caller)
      else if (cluster.chance(0.7)) this.#edit(caller)
      else {
        cluster.now += 2 * minute
        cluster.count('slow response')
      }
    }
    for (let step = 0; step < faultySteps; step++) {
      while (cluster.chance(rate)) disturb()
      this.#endFaults(cluster.now)
      for (const peer of cluster.peers) if (cluster.chance(0.5)) peer.draining = this.#draining
      await cluster.step(cluster.pick([5000, 5 * minute, 5 * minute, 10 * minute, 30 * minute]) ?? 0)
      if (cluster.peers.filter(({ id, reconciler }) => reconciler?.active === id).length > 1) {
        cluster.tally['two reconcilers'] = 1
      }
    }
    await this.#settle(anchor)
    return cluster.tally
  }

  async #settle (anchor: Peer): Promise<void> {
    const cluster = this.#cluster
    cluster.count('faults stop')
    this.#endFaults(Infinity)
    cluster.speed = 1
    cluster.onResponse = () => {}
    for (const block of cluster.blocks) block.lostUntil = 0
    for (const peer of cluster.peers) Object.assign(peer, { draining: this.#draining, lagsUntil: 0, stallsUntil: 0 })
    await cluster.run(30 * minute, 10 * minute)
    // The longest wait of the reconciler is a week.
    const deadline = cluster.now + 90 * day
    for (let quietSince = cluster.now; cluster.now - quietSince < 10 * day;) {
      const { length } = cluster.blocks
      await cluster.step(cluster.now - quietSince < day ? 13 * hour : 3 * day)
      if (cluster.blocks.length > length) quietSince = cluster.now
      if (cluster.now > deadline) throw new Violation(6, 'the writes do not stop')
    }
    const active = cluster.peer(anchor.reconciler?.active ?? anchor.id)
    if (this.#repairs && active.reconciler?.active !== active.id) throw new Violation(6, 'no reconciler is active')
    const reappeared = new Set<string>()
    for await (const { cid } of active.reconciler?.list('reappeared') ?? []) reappeared.add(cid)
    if ((active.reconciler?.findings?.counts.reappeared ?? 0) !== reappeared.size) {
      throw new Violation(4, 'the report is wrong')
    }
    cluster.invariants.checkEnd(active, reappeared)
  }

  /** Returns the events by name. An event returns false if it does not apply to the peer. */
  #events (anchor: Peer): Record<string, (peer: Peer) => unknown> {
    const cluster = this.#cluster
    const destroy = (peer: Peer, cid: string): void => {
      peer.copies.delete(cid)
      cluster.invariants.destroyed(cid)
    }
    const crash = (peer: Peer): void => {
      cluster.stop(peer)
      this.#later(() => cluster.start(peer))
    }
    const toggle = (peer: Peer, flag: 'isFull' | 'isRefused'): boolean => {
      if (peer[flag]) return false
      peer[flag] = true
      this.#later(() => peer[flag] = false)
      return true
    }
    return {
      crash,
      'reconciler crash': (peer) => peer.reconciler?.active === peer.id && crash(peer),
      death: (peer) => {
        const servers = cluster.peers.filter(({ isDead, kind }) => !isDead && kind !== 'tab')
        if (peer === anchor || servers.length <= 3 || cluster.chance(0.5)) return false
        cluster.stop(peer)
        peer.isDead = true
        for (const cid of peer.copies.keys()) destroy(peer, cid)
        return true
      },
      partition: () => {
        if (cluster.peers.some(({ side }) => side !== 0)) return false
        for (const peer of cluster.peers) peer.side = this.#between(0, 1)
        cluster.trace?.(`    split off: ${cluster.peers.filter(({ side }) => side === 1).map(({ id }) => id).join()}`)
        return this.#later(() => cluster.peers.forEach((peer) => peer.side = 0))
      },
      'delayed gossip': (peer) => peer.lagsUntil = cluster.now + this.#duration(),
      'stalled fetches': (peer) => peer.stallsUntil = cluster.now + this.#duration(),
      'lost CRDT block': () => {
        const block = cluster.blocks.at(-1)
        if (block !== undefined) block.lostUntil = cluster.now + this.#duration()
      },
      'lost content block': (peer) => {
        const cid = cluster.pick([...peer.copies.keys()])
        if (cid === undefined) return false
        // A Go peer has no scrub, so it only loses whole pins, which its status shows.
        if (peer.kind === 'go') return destroy(peer, cid)
        peer.copies.set(cid, 'corrupt')
        cluster.invariants.destroyed(cid)
        return this.#later(() => {
          if (peer.copies.get(cid) !== 'corrupt') return
          destroy(peer, cid)
          peer.operations.set(cid, 'error')
        })
      },
      'full disk': (peer) => toggle(peer, 'isFull'),
      refusal: (peer) => peer.repairs && toggle(peer, 'isRefused'),
      drain: (peer) => {
        const draining = new Set(this.#draining)
        if (!draining.delete(peer.id)) draining.add(peer.id)
        if (draining.size > 2) return false
        return this.#draining = draining
      },
      join: () => cluster.peers.length < 9 && this.#join(),
      add: (peer) => this.#cids.length < 10 && peer.trusted && this.#add(peer),
      edit: (peer) => peer.trusted && this.#edit(peer),
      removal: (peer) => {
        const cid = cluster.pick(this.#cids) ?? ''
        return peer.trusted && cluster.pinAt(peer, cid) !== undefined && cluster.commit(peer, cid, undefined)
      }
    }
  }

  #between (least: number, most: number): number {
    return least + Math.floor(this.#cluster.random() * (most - least + 1))
  }

  #duration (): number {
    return this.#cluster.pick([8 * minute, 40 * minute, 2 * hour, 5 * hour]) ?? 0
  }

  #later (undo: () => void): void {
    const at = this.#cluster.now + this.#duration()
    this.#undo.push({ at, undo })
  }

  #endFaults (now: number): void {
    for (const { at, undo } of this.#undo) if (at <= now) undo()
    this.#undo = this.#undo.filter(({ at }) => at > now)
  }

  #join (): void {
    const cluster = this.#cluster
    const kind = cluster.chance(0.06) ? 'tab' : cluster.chance(this.#goShare) ? 'go' : 'pinswarm'
    const trusted = kind !== 'tab' && cluster.chance(0.8)
    const refuses = !trusted && cluster.chance(0.3) && !cluster.peers.some((peer) => peer.refuses)
    const peer = cluster.join(`p${cluster.peers.length}`, {
      kind,
      trusted,
      refuses,
      repairs: this.#repairs && trusted && kind === 'pinswarm' && cluster.chance(0.8),
      domain: `d${this.#between(1, this.#domains)}`,
      // At most two disks are too small, because a repair gives up after `max` + 2 failures.
      capacity: cluster.pick(cluster.peers.length < 3 ? [2, 4, 30] : [12, 30, 200]) ?? 0
    })
    cluster.trace?.(`    ${peer.id}: ${kind}, ${peer.domain}, capacity ${peer.capacity}${refuses ? ', refuses' : ''}`)
  }

  #add (author: Peer): void {
    const cluster = this.#cluster
    const cid = `c${this.#cids.length}`
    this.#cids.push(cid)
    if (cluster.chance(0.7)) cluster.sizes.set(cid, cluster.pick([0.001, 0.3, 1, 1, 2]) ?? 1)
    if (cluster.chance(0.1)) cluster.count('unobtainable content', cid)
    else cluster.origins.set(cid, cluster.now + this.#duration())
    this.#edit(author, cid)
  }

  /** Pins a CID like `pin add`: keeps the reachable holders, truncates them arbitrarily, and fills up to `max`. */
  #edit (author: Peer, cid = this.#cluster.pick(this.#cids) ?? ''): void {
    const cluster = this.#cluster
    const old = cluster.pinAt(author, cid)
    const isRename = old !== undefined && cluster.chance(0.5)
    const [min, max] = isRename
      ? [old.replication_factor_min, old.replication_factor_max]
      : cluster.pick(factors) ?? [1, 1]
    const online = shuffled(cluster.peers.filter((peer) => cluster.reaches(author, peer)), cluster.random)
    const ids = online.map(({ id }) => id)
    const fresh = [...new Set([...ids.filter((id) => old?.allocations?.includes(id)), ...ids])].slice(
      0,
      Math.max(0, max)
    )
    cluster.pin(author, cid, min, max, isRename && author.kind !== 'go' ? old.allocations ?? [] : fresh)
  }
}

/** Runs one seed, and returns how often each rule and fault occurred. Throws a Violation if an invariant breaks. */
export const runSeed = async (seed: number, trace?: (line: string) => void): Promise<Tally> =>
  await new Scenario(seed, trace).run()
