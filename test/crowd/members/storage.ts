/**
 * The content of all members. They share one block map and one copy of the pinset, and each has its own record of what
 * it holds.
 */
import type { PeerId } from '@libp2p/interface'
import type { CID } from 'multiformats/cid'
import { blockKey, linksOf } from '../../../src/model/blocks/block.ts'
import { isAllocatedTo, type Pin } from '../../../src/model/pin/pin.ts'
import type { TrackerStatus } from '../../../src/model/pin/status.ts'
import type { Counts } from './counts.ts'

/** The disk of one member. */
export class Disk {
  readonly owner: PeerId
  /** The pins that are allocated to the owner, by CID. */
  readonly allocated = new Map<string, Pin>()
  readonly #blocks: Map<string, Uint8Array>
  readonly #held = new Set<string>()
  usedBytes = 0

  constructor (owner: PeerId, blocks: Map<string, Uint8Array>) {
    this.owner = owner
    this.#blocks = blocks
  }

  get (cid: CID): Uint8Array | undefined {
    const key = blockKey(cid)
    return this.#held.has(key) ? this.#blocks.get(key) : undefined
  }

  put (cid: CID, bytes: Uint8Array): void {
    const key = blockKey(cid)
    if (!this.#blocks.has(key)) this.#blocks.set(key, Uint8Array.from(bytes))
    if (!this.#held.has(key)) this.usedBytes += bytes.length
    this.#held.add(key)
  }

  /** Returns true if the disk has every block of a DAG. */
  hasDag (root: CID): boolean {
    const bytes = this.get(root)
    return bytes !== undefined && linksOf(root, bytes).every((link) => this.hasDag(link))
  }

  copyDag (root: CID, source: Disk): void {
    const bytes = source.get(root)
    if (bytes === undefined) return
    this.put(root, bytes)
    for (const link of linksOf(root, bytes)) this.copyDag(link, source)
  }

  statusOf (pin: Pin | undefined): TrackerStatus {
    if (pin === undefined) return 'unpinned'
    if (!isAllocatedTo(pin, this.owner)) return 'remote'
    return this.hasDag(pin.cid) ? 'pinned' : 'pinning'
  }
}

export class Storage {
  readonly #counts: Counts
  readonly #blocks = new Map<string, Uint8Array>()
  /** The disks of the live members, by peer ID. */
  readonly #disks = new Map<string, Disk>()
  #pins: ReadonlyMap<string, Pin> = new Map()

  constructor (counts: Counts) {
    this.#counts = counts
  }

  /** The pinset, by CID. */
  get pins (): ReadonlyMap<string, Pin> {
    return this.#pins
  }

  addDisk (owner: PeerId): Disk {
    const disk = new Disk(owner, this.#blocks)
    this.#disks.set(owner.toString(), disk)
    return disk
  }

  removeDisk (owner: PeerId): void {
    this.#disks.delete(owner.toString())
  }

  /** Replaces the pinset. A member that lacks an allocated pin copies it at once, if a live member has the content. */
  update (pins: readonly Pin[]): void {
    this.#pins = new Map(pins.map((pin) => [pin.cid.toString(), pin]))
    const all = [...this.#disks.values()]
    for (const disk of all) disk.allocated.clear()
    for (const [name, pin] of this.#pins) {
      for (const disk of this.#allocatedDisks(pin)) {
        disk.allocated.set(name, pin)
        if (disk.hasDag(pin.cid)) continue
        const source = all.find((other) => other.hasDag(pin.cid))
        if (source === undefined) continue
        disk.copyDag(pin.cid, source)
        this.#counts.add('transfer between members')
      }
    }
  }

  /** Returns the live members to which a pin is allocated and that have all of its blocks. */
  holdersOf (pin: Pin): readonly PeerId[] {
    return this.#allocatedDisks(pin).filter((disk) => disk.hasDag(pin.cid)).map(({ owner }) => owner)
  }

  #allocatedDisks ({ allocations }: Pin): readonly Disk[] {
    return allocations.length === 0
      ? [...this.#disks.values()]
      : allocations.flatMap((peer) => this.#disks.get(peer.toString()) ?? [])
  }
}
