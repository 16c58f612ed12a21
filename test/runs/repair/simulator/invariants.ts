/** Checks the invariants of docs/contributors/replication.md. Uses none of the reconciler's code or state. */
import type { HolderStatus } from '../../../../src/cluster/holders/holder-status.ts'
import type { PinJson } from '../../../../src/model/pin/pin-json.ts'
import { mergeKey, unknownKey } from '../../../../src/pinset/crdt/set.ts'
import { type Block, isAllocated, minute, type Peer, type World } from './world.ts'

export class Violation extends Error {
  override name = 'Violation'

  constructor (invariant: number, message: string) {
    super(`invariant ${invariant}: ${message}`)
  }
}

/** The loss of one copy. `cause` is undefined for a fault. */
interface Loss {
  readonly cid: string
  readonly at: number
  readonly cause: Block | undefined
}

const optionsOf = (pin: PinJson | undefined): string =>
  pin === undefined ? 'none' : `${pin.name} ${pin.replication_factor_min}..${pin.replication_factor_max}`
const descendsFrom = (block: Block, ancestor: Block): boolean => (block.ancestors & ancestor.bit) !== 0n
/** A write that restores an edit counts as that edit. */
const isByUser = ({ marked, pin, base }: Block): boolean => !marked || optionsOf(pin) !== optionsOf(base?.pin)

export class Invariants {
  readonly #world: World
  /** The last status that each reconciler received, by reconciler, holder and CID. */
  readonly #responses = new Map<string, { readonly at: number, readonly status: HolderStatus }>()
  readonly #losses: Loss[] = []

  constructor (world: World) {
    this.#world = world
    world.onUnpin = (peer, cid, cause) => this.#checkUnpin(peer, cid, cause)
  }

  responded (caller: Peer, holder: Peer, statuses: readonly HolderStatus[]): void {
    for (const status of statuses) {
      this.#responses.set(caller.id + holder.id + status.cid, { at: this.#world.now, status })
    }
  }

  /** Records that a fault has destroyed a copy, or that a peer has noticed this. */
  destroyed (cid: string): void {
    this.#losses.push({ cid, at: this.#world.now, cause: undefined })
  }

  /** Checks invariants 1, 2 and 5 before a write. The host has no method with which a reconciler could remove a pin. */
  checkWrite (writer: Peer, pin: PinJson, rebalance: boolean): void {
    const world = this.#world
    const { cid, replication_factor_min: min, replication_factor_max: max } = pin
    const old = world.pinAt(writer, cid)
    if (!writer.repairs || old === undefined) throw new Violation(1, `${writer.id} must not write ${cid}`)
    const [before, after] = [old.allocations ?? [], pin.allocations ?? []]
    const removed = before.filter((id) => !after.includes(id))
    const added = after.filter((id) => !before.includes(id))
    if (optionsOf(pin) !== optionsOf(old)) {
      const edit = world.elements(writer, cid).find(({ marked }) => !marked)?.pin
      if (optionsOf(pin) !== optionsOf(edit)) throw new Violation(4, `${cid} gets options that no user wrote`)
      if (min > 0 && removed.length > 0) throw new Violation(2, `restoring ${cid} drops ${removed.join()}`)
      return world.count('restore', cid)
    }
    if (min < 0 || pin.timestamp !== old.timestamp || removed.length + added.length === 0) {
      throw new Violation(1, `needless write of ${cid}`)
    }
    const recent = (id: string): HolderStatus | undefined => {
      const response = this.#responses.get(writer.id + id + cid)
      return response !== undefined && world.now - response.at <= minute ? response.status : undefined
    }
    const confirmed = before.filter((id) => {
      const status = recent(id)
      return status?.status === 'pinned' && status.timestamp === old.timestamp
        && status.allocations?.join() === before.join() && world.peer(id).kind !== 'tab'
    })
    const safe = confirmed.filter((id) => !writer.draining.has(id))
    const isHealthy = safe.length === before.length && safe.length >= min && safe.length <= max
    if (isHealthy && (!rebalance || removed.length > 0)) throw new Violation(1, `${cid} is healthy`)
    if (confirmed.length === 0 && !before.some((id) => recent(id)?.outOfSpace === true)) {
      throw new Violation(removed.length > 0 ? 2 : 5, `${cid} is written without a source`)
    }
    if (removed.length === 0) {
      return world.count(
        isHealthy ? before.length < max ? 'fill' : 'move' : confirmed.length > 0 ? 'repair' : 'repair for space',
        cid
      )
    }
    const kept = safe.filter((id) => after.includes(id))
    if (kept.length < min) throw new Violation(2, `${cid} keeps ${kept.length} of ${min} confirmed replicas`)
    const domains = (ids: readonly string[]): number => new Set(ids.map((id) => world.peer(id).domain)).size
    if (domains(kept) < Math.min(max, domains(safe))) {
      throw new Violation(2, `the trim of ${cid} loses a failure domain`)
    }
    for (const id of removed) {
      const reason = writer.draining.has(id) ? 'draining' : recent(id) === undefined ? 'unreachable' : 'failed'
      world.count(safe.includes(id) ? 'trim' : `remove ${reason}`, `${id} from ${cid}`)
    }
  }

  /** Checks invariant 3. */
  #checkUnpin (peer: Peer, cid: string, cause: Block): void {
    const world = this.#world
    const others = world.peers.filter((other) => other !== peer).map(({ copies }) => copies.get(cid))
    if (peer.copies.get(cid) === 'intact' && !others.includes('intact')) {
      const excuse = cause.pin === undefined
        ? 'removed by a user'
        : others.includes('corrupt')
        ? 'undetected corruption'
        : peer.kind === 'go'
        ? this.#goExcuse(peer, cause)
        : undefined
      if (excuse === undefined) throw new Violation(3, `${peer.id} unpins the last copy of ${cid}`)
      world.count(`last copy: ${excuse}`, cid)
    }
    this.#losses.push({ cid, at: world.now, cause })
  }

  /** Explains why a Go peer, which has no retention, may unpin the last copy because of this block. */
  #goExcuse (peer: Peer, cause: Block): string | undefined {
    let first = cause
    while (!isByUser(first) && first.base !== undefined && !isAllocated(first.base.pin, peer)) first = first.base
    const wasAddedLater = (block: Block): boolean =>
      block.cid === cause.cid && (peer.merged & block.bit) !== 0n && isAllocated(block.pin, peer)
      && descendsFrom(block, first)
    if (isByUser(first) && (first === cause || !this.#world.blocks.some(wasAddedLater))) return 'Go, user edit'
    // The writer confirmed other replicas, so something that it could not know must have removed them.
    const droppedAt = (isAllocated(first.base?.pin, peer) ? first : cause).at
    const since = this.#losses.filter(({ cid, at }) => cid === cause.cid && at >= droppedAt - minute)
    if (since.some((loss) => loss.cause === undefined)) return 'Go, replicas destroyed after the write'
    const isUnrelated = (other: Block): boolean =>
      other !== cause && !descendsFrom(other, cause) && !descendsFrom(cause, other)
    if (since.some((loss) => loss.cause !== undefined && isByUser(loss.cause))) return 'Go, user edit'
    return since.some((loss) => loss.cause !== undefined && isUnrelated(loss.cause))
      ? 'Go, concurrent writes'
      : undefined
  }

  /** Checks invariants 4 and 6 once all peers have converged. `reappeared` is the active reconciler's list. */
  checkEnd (observer: Peer, reappeared: ReadonlySet<string>): void {
    const world = this.#world
    for (const cid of observer.keys.keys()) {
      let state = unknownKey
      for (const { id, bit, priority, tombstones, marked, pin, value, cid: key } of world.blocks) {
        if (key !== cid || marked || (observer.merged & bit) === 0n) continue
        state = mergeKey(state, { id, priority, tombstones, values: pin === undefined ? [] : [value] }, () => true)
      }
      const expected = world.blocks[Number(state.winner?.id)]?.pin
      const pin = world.pinAt(observer, cid)
      const isAdditional = expected === undefined && pin !== undefined
      if (isAdditional !== reappeared.has(cid)) throw new Violation(4, `${cid} is reported wrongly as to reappearing`)
      if (isAdditional) world.count('reappeared', cid)
      else if (optionsOf(pin) !== optionsOf(expected)) {
        throw new Violation(4, `${cid} has the options ${optionsOf(pin)} instead of ${optionsOf(expected)}`)
      }
      if (pin !== undefined && pin.replication_factor_min > 0 && observer.repairs) this.#checkReplicas(observer, pin)
    }
  }

  #checkReplicas ({ draining }: Peer, pin: PinJson): void {
    const { cid, replication_factor_min: min, replication_factor_max: max } = pin
    const alive = this.#world.peers.filter(({ isUp }) => isUp)
    const isVerifiable = ({ kind, refuses }: Peer): boolean => kind !== 'tab' && !refuses
    const holders = alive.filter((peer) => isAllocated(pin, peer))
    const sources = holders.filter((peer) => isVerifiable(peer) && peer.copies.has(cid))
    if (sources.length === 0) return
    const replicas = holders.filter((peer) => !draining.has(peer.id) && (peer.copies.has(cid) || peer.refuses))
    const hasEligible = alive.some((peer) =>
      isVerifiable(peer) && peer.free > 0 && !draining.has(peer.id) && !holders.includes(peer)
    )
    if (replicas.length < min && hasEligible) throw new Violation(6, `${cid} stays at ${replicas.length} of ${min}`)
    const safe = sources.filter(({ id }) => !draining.has(id))
    const isLeftOver = (id: string): boolean => draining.has(id) || this.#world.peer(id).isDead
    if (safe.length > max || (safe.length >= min && pin.allocations?.some(isLeftOver) === true)) {
      throw new Violation(6, `${cid} keeps holders that it does not need`)
    }
  }
}
