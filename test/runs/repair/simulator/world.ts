/**
 * A simulated cluster: the real CRDT merge and the real reconciler on each peer, with a model of gossip, of the pin
 * trackers and of the disks. Unpinned content is collected at once.
 */
import { shuffled } from '../../../../src/base/collections/shuffle.ts'
import { compareBytes } from '../../../../src/base/encoding/bytes.ts'
import type { HolderStatus } from '../../../../src/cluster/holders/holder-status.ts'
import type { Reconciler } from '../../../../src/features/repair/reconciler/reconciler.ts'
import type { PinJson } from '../../../../src/model/pin/pin-json.ts'
import type { TrackerStatus } from '../../../../src/model/pin/status.ts'
import type { PinElement } from '../../../../src/pinset/consensus/consensus.ts'
import { type KeyState, liveIdsOf, mergeKey, unknownKey } from '../../../../src/pinset/crdt/set.ts'
import { seededRandom } from '../../../doubles/random.ts'

export const minute = 60_000
export const hour = 60 * minute
export const day = 24 * hour

/** A CRDT block that changes one key. Sets of blocks are bit masks. */
export interface Block {
  readonly id: string
  readonly bit: bigint
  readonly ancestors: bigint
  readonly priority: number
  readonly at: number
  readonly author: Peer
  readonly cid: string
  /** Undefined for a removal. */
  readonly pin: PinJson | undefined
  readonly value: Uint8Array
  readonly tombstones: readonly string[]
  readonly marked: boolean
  /** The winner that this block replaced on its author. */
  readonly base: Block | undefined
  /** No other peer can fetch the block before this time. */
  lostUntil: number
}

export class Peer {
  readonly id: string
  kind: 'pinswarm' | 'go' | 'tab' = 'pinswarm'
  domain = 'default'
  /** The number of pins that fit on its disk. */
  capacity = 100
  trusted = true
  repairs = false
  /** Whether it refuses status requests from all other peers. */
  refuses = false
  /** Whether all other peers refuse its status requests. */
  isRefused = false
  isFull = false
  isUp = true
  isDead = false
  side = 0
  /** It receives no blocks before this time. */
  lagsUntil = 0
  /** It completes no fetch before this time. */
  stallsUntil = 0
  merged = 0n
  known = 0n
  height = 0
  draining: ReadonlySet<string> = new Set()
  reconciler: Reconciler | undefined
  readonly keys = new Map<string, KeyState>()
  /** The pinned content. A `corrupt` copy has lost a block, which the peer has not noticed yet. */
  readonly copies = new Map<string, 'intact' | 'corrupt'>()
  readonly operations = new Map<string, 'pinning' | 'error' | 'full'>()

  constructor (id: string, settings: Partial<Peer> = {}) {
    this.id = id
    Object.assign(this, settings)
  }

  get free (): number {
    return this.isFull ? 0 : Math.max(0, this.capacity - this.copies.size)
  }
}

export const isAllocated = (pin: PinJson | undefined, { id, kind }: Peer): boolean =>
  pin !== undefined && (pin.replication_factor_min < 0 ? kind !== 'tab' : pin.allocations?.includes(id) === true)

export class World {
  now = Date.UTC(2030, 0, 1)
  readonly random: () => number
  readonly peers: Peer[] = []
  readonly blocks: Block[] = []
  /** Content that a node outside the cluster provides, and until when. */
  readonly origins = new Map<string, number>()
  /** How often each rule and fault has occurred. */
  readonly tally: Record<string, number> = {}
  /** The probability that a block arrives, or that a fetch completes, in one step. */
  speed = 1
  trace: ((line: string) => void) | undefined
  /** Called before a peer unpins a copy. `cause` is the block that made it do so. */
  onUnpin: (peer: Peer, cid: string, cause: Block) => void = () => {}
  /** Called while a status response is in flight. */
  onResponse: (caller: Peer) => void = () => {}
  readonly #lastRemovals = new Map<string, Block>()

  constructor (seed: number) {
    this.random = seededRandom(seed)
  }

  chance (probability: number): boolean {
    return this.random() < probability
  }

  pick<T> (items: readonly T[]): T | undefined {
    return items[Math.floor(this.random() * items.length)]
  }

  count (event: string, detail = ''): void {
    this.tally[event] = (this.tally[event] ?? 0) + 1
    this.trace?.(`${new Date(this.now).toISOString().slice(5, 19)} ${event} ${detail}`)
  }

  peer (id: string): Peer {
    const peer = this.peers.find((each) => each.id === id)
    if (peer === undefined) throw new Error(`unknown peer ${id}`)
    return peer
  }

  reaches (from: Peer, to: Peer): boolean {
    return from.isUp && to.isUp && from.side === to.side
  }

  winner (peer: Peer, cid: string): Block | undefined {
    const id = peer.keys.get(cid)?.winner?.id
    return id === undefined ? undefined : this.blocks[Number(id)]
  }

  pinAt (peer: Peer, cid: string): PinJson | undefined {
    return this.winner(peer, cid)?.pin
  }

  elements (peer: Peer, cid: string): readonly PinElement[] {
    const { winner, others } = peer.keys.get(cid) ?? unknownKey
    const ranked = others.toSorted((a, b) => b.priority - a.priority || compareBytes(b.value, a.value))
    return (winner === undefined ? [] : [winner, ...ranked]).flatMap(({ id }) => {
      const block = this.blocks[Number(id)]
      return block?.pin === undefined ? [] : [{ pin: block.pin, marked: block.marked }]
    })
  }

  /** Writes a pin on a peer, or removes the key if `pin` is undefined. */
  commit (author: Peer, cid: string, pin: PinJson | undefined, marked = false): Block {
    const index = this.blocks.length
    const block: Block = {
      id: String(index),
      bit: 1n << BigInt(index),
      ancestors: author.known,
      priority: author.height + 1,
      at: this.now,
      author,
      cid,
      pin,
      // The bytes of a value only break ties between equal priorities.
      value: Uint8Array.of(this.random() * 256, index >> 8, index),
      tombstones: pin === undefined ? liveIdsOf(author.keys.get(cid) ?? unknownKey) : [],
      marked,
      base: this.winner(author, cid),
      lostUntil: 0
    }
    this.blocks.push(block)
    this.trace?.(
      `    block ${index} by ${author.id}, priority ${block.priority}: ${cid} ${
        pin === undefined
          ? 'removed'
          : `"${pin.name}" ${pin.replication_factor_min}..${pin.replication_factor_max} [${pin.allocations?.join()}]`
      }`
    )
    this.#merge(author, block)
    return block
  }

  /** Delivers blocks to a peer, in any order. */
  gossip (peer: Peer): void {
    if (!peer.isUp || peer.lagsUntil > this.now) return
    let offered = 0n
    for (const other of this.peers) if (this.reaches(peer, other)) offered |= other.merged
    // A block that is known only as an ancestor is found again when its loss ends, even if its author is gone.
    const wanted = (offered | peer.known) & ~peer.merged
    if (wanted === 0n) return
    for (const block of shuffled(this.blocks.filter(({ bit }) => (wanted & bit) !== 0n), this.random)) {
      const isAvailable = (offered & block.bit) !== 0n || block.author.isDead
      if (isAvailable && block.lostUntil <= this.now && this.chance(this.speed)) this.#merge(peer, block)
    }
  }

  /** Lets a peer's tracker fetch, retry and unpin. */
  track (peer: Peer): void {
    if (!peer.isUp) return
    for (const cid of peer.keys.keys()) {
      const winner = this.winner(peer, cid)
      if (isAllocated(winner?.pin, peer)) {
        if (!peer.copies.has(cid) && peer.stallsUntil <= this.now && this.chance(this.speed)) this.#fetch(peer, cid)
      } else if (peer.copies.has(cid) && !this.#mustRetain(peer, winner?.pin)) {
        const cause = winner ?? this.#lastRemovals.get(cid + peer.id)
        if (cause !== undefined) this.#unpin(peer, cid, cause)
      }
    }
  }

  status (peer: Peer, cid: string): HolderStatus {
    const pin = this.pinAt(peer, cid)
    const operation = peer.operations.get(cid)
    let status: TrackerStatus = peer.copies.has(cid) ? 'pinned' : 'unexpectedly_unpinned'
    if (operation !== undefined) status = operation === 'pinning' ? 'pinning' : 'pin_error'
    if (!isAllocated(pin, peer)) status = pin === undefined ? 'unpinned' : 'remote'
    const { allocations = null, timestamp = '' } = pin ?? {}
    return { cid, status, allocations, timestamp, outOfSpace: operation === 'full' }
  }

  #merge (peer: Peer, block: Block): void {
    const { cid, id, priority, tombstones, pin, value } = block
    const before = this.winner(peer, cid)
    const isMerged = (other: string): boolean => (peer.merged >> BigInt(other) & 1n) === 1n
    const delta = { id, priority, tombstones, values: pin === undefined ? [] : [value] }
    peer.keys.set(cid, mergeKey(peer.keys.get(cid) ?? unknownKey, delta, isMerged))
    peer.merged |= block.bit
    peer.known |= block.bit | block.ancestors
    peer.height = Math.max(peer.height, priority)
    if (pin === undefined) this.#lastRemovals.set(cid + peer.id, block)
    if (block.marked && block.author !== peer) peer.reconciler?.sawOtherReconciler()
    const winner = this.winner(peer, cid)
    const isHolder = isAllocated(winner?.pin, peer)
    // Go unpins at once when it loses an allocation, and on any tombstone, even if the pin survives.
    if (peer.kind === 'go' && (pin === undefined || (winner !== before && !isHolder))) this.#unpin(peer, cid, block)
    if (!isHolder) peer.operations.delete(cid)
    else if (winner !== before && !peer.copies.has(cid)) peer.operations.set(cid, 'pinning')
  }

  #fetch (peer: Peer, cid: string): void {
    const hasSource = (this.origins.get(cid) ?? 0) > this.now
      || this.peers.some((other) => this.reaches(peer, other) && other.copies.get(cid) === 'intact')
    if (peer.free === 0) peer.operations.set(cid, 'full')
    else if (!hasSource) peer.operations.set(cid, this.chance(0.5) ? 'error' : 'pinning')
    else {
      peer.operations.delete(cid)
      peer.copies.set(cid, 'intact')
      this.trace?.(`    ${peer.id} has ${cid}`)
    }
  }

  /** The rule of `ReplicaCheck.reasonToRetain`. `PinTracker.Holds` is open, so only Go peers can refuse. */
  #mustRetain (peer: Peer, pin: PinJson | undefined): boolean {
    if (peer.kind === 'go' || pin === undefined) return false
    const confirming = this.peers.filter((other) =>
      isAllocated(pin, other) && this.reaches(peer, other) && other.kind !== 'tab'
      && !(other.kind === 'go' && (other.refuses || peer.isRefused)) && this.status(other, pin.cid).status === 'pinned'
    )
    if (confirming.length >= Math.max(1, pin.replication_factor_min)) return false
    this.tally['retained'] = (this.tally['retained'] ?? 0) + 1
    return true
  }

  #unpin (peer: Peer, cid: string, cause: Block): void {
    if (!peer.copies.has(cid)) return
    this.trace?.(`    ${peer.id} unpins ${cid} because of block ${cause.id}`)
    this.onUnpin(peer, cid, cause)
    peer.copies.delete(cid)
  }
}
