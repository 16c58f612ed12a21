/** Knows which files the cluster must keep, and counts their copies by hashing the stored blocks. It asks no peer. */
import type { CID } from 'multiformats/cid'
import { confirmationLifetime } from '../../../../src/cluster/holders/timing.ts'
import type { Pin } from '../../../../src/model/pin/pin.ts'
import type { BlockDisk, LossCause } from '../disks/block-disk.ts'
import type { SimFile } from '../workloads/files.ts'

export type Rule =
  | 'lost'
  | 'destroyed'
  | 'unclaimed'
  | 'unreadable'
  | 'reported safe'
  | 'not repaired'
  | 'no alert'
  | 'not quiet'
  | 'add failed'
  | 'options reset'
  | 'bin'
  | 'names'
  | 'daily'
  | 'linked'
  | 'plaintext'
  | 'shared again'
  | 'spare'
  | 'traffic'
  | 'revocation'
  | 'retained'
export type Violate = (rule: Rule, text: string) => void

interface Promised {
  /** True after an acknowledged add, until a removal begins or a fault destroys the last copy of a block. */
  isKept: boolean
  /** Like `isKept`, but no fault ends it. */
  isWanted: boolean
  removals: number
  runningRemovals: number
  /** The earliest expiry that any add has requested. Concurrent adds may win in any order. */
  expiresAt: number
  /** The time at which each peer that had an intact copy began to rely on the other copies. */
  readonly releasedAt: Map<string, number>
}

export class Oracle {
  readonly #disks: ReadonlyMap<string, BlockDisk>
  readonly #now: () => number
  readonly #violate: Violate
  readonly #files = new Map<SimFile, Promised>()
  /** The last time at which a fault destroyed a copy, by block. */
  readonly #damagedAt = new Map<string, number>()
  readonly #draining = new Set<string>()

  /** `disks` are by peer name. */
  constructor (
    files: readonly SimFile[],
    disks: ReadonlyMap<string, BlockDisk>,
    now: () => number,
    violate: Violate
  ) {
    this.#disks = disks
    this.#now = now
    this.#violate = violate
    for (const file of files) this.#of(file)
    for (const [peer, disk] of disks) disk.onLoss = (key, cause) => this.#lost(peer, key, cause)
  }

  files (): readonly SimFile[] {
    return [...this.#files.keys()]
  }

  /** Returns the files that were acknowledged, and that nobody removed. */
  wanted (): readonly SimFile[] {
    // Clocks that count as agreeing may differ a little.
    const now = this.#now() + 60_000
    return [...this.#files].filter(([, { isWanted, expiresAt }]) => isWanted && now < expiresAt).map(([file]) => file)
  }

  /** Returns the wanted files that no fault has destroyed. */
  kept (): readonly SimFile[] {
    return this.wanted().filter((file) => this.#of(file).isKept)
  }

  /** Records that a fault may have destroyed the pin of a file. */
  excuse (file: SimFile): void {
    const promised = this.#of(file)
    promised.isKept = false
    promised.removals++
  }

  /**
   * Records the start of an add, and returns the function that acknowledges it. If the peer already has the pin, the
   * add may write nothing, so an earlier removal that has not arrived there may still win.
   */
  beginAdd (file: SimFile, { wasPinned = false, expireAt = Infinity } = {}): () => void {
    const promised = this.#of(file)
    const { removals, runningRemovals } = promised
    const begun = this.#now()
    promised.expiresAt = Math.min(promised.expiresAt, expireAt)
    return () => {
      if (promised.removals !== removals || runningRemovals > 0 || (wasPinned && removals > 0)) return
      this.acknowledge(file, begun)
    }
  }

  /** Records that the cluster must keep a file. Its blocks must exist, unless a fault destroyed them after `begun`. */
  acknowledge (file: SimFile, begun: number): void {
    const missing = file.blocks.filter((key) => this.#holders(key).length === 0)
    if (missing.length === 0) Object.assign(this.#of(file), { isKept: true, isWanted: true })
    else if (missing.some((key) => (this.#damagedAt.get(key) ?? 0) < begun)) {
      this.#violate('lost', `the add of ${file.name} was acknowledged, but no disk has all of its blocks`)
    }
  }

  /** Checks the pin with which an add without options replaces `existing`. */
  checkKept (file: SimFile, merged: Pin, existing: Pin): void {
    for (const key of ['name', 'replicationFactorMin', 'replicationFactorMax'] as const) {
      if (merged[key] !== existing[key]) this.#violate('options reset', `adding ${file.name} again changed its ${key}`)
    }
  }

  /** Records the start of a removal, and returns the function that records its end. */
  beginRemoval (file: SimFile): () => void {
    const promised = this.#of(file)
    this.excuse(file)
    promised.isWanted = false
    promised.runningRemovals++
    return () => void promised.runningRemovals--
  }

  /** Records that a peer has unpinned a CID from its store. The evidence of a drain dates from its start. */
  unpinned (peer: string, cid: CID): void {
    if (!this.#draining.has(peer)) this.#release(peer, [...this.#files.keys()].filter(({ root }) => root.equals(cid)))
  }

  beginDrain (peer: string): void {
    if (!this.#draining.has(peer)) this.#release(peer, [...this.#files.keys()])
    this.#draining.add(peer)
  }

  /** Counts the copies on these disks. With `counts`, a block counts if that function accepts it, intact or not. */
  copies (
    file: SimFile,
    disks: readonly BlockDisk[],
    counts = (disk: BlockDisk, key: string) => disk.isIntact(key)
  ): number {
    // The shards of a file are on different peers.
    if (file.kind === 'sharded') {
      return Math.min(...file.blocks.map((key) => disks.filter((disk) => counts(disk, key)).length))
    }
    return disks.filter((disk) => file.blocks.every((key) => counts(disk, key))).length
  }

  #release (peer: string, files: readonly SimFile[]): void {
    for (const file of files) {
      const hasCopy = file.blocks.every((key) => this.#disks.get(peer)?.isIntact(key) === true)
      if (hasCopy) this.#of(file).releasedAt.set(peer, this.#now())
    }
  }

  #holders (key: string): readonly BlockDisk[] {
    return [...this.#disks.values()].filter((disk) => disk.isIntact(key))
  }

  #lost (peer: string, key: string, cause: LossCause): void {
    if (cause === 'damaged') this.#damagedAt.set(key, this.#now())
    const wanted = cause === 'destroyed' ? this.wanted().find(({ blocks }) => blocks.includes(key)) : undefined
    if (wanted !== undefined) {
      this.#violate('destroyed', `the storage of ${peer} destroyed an intact block of ${wanted.name}`)
    }
    if (this.#holders(key).length > 0) return
    for (const file of this.kept().filter(({ blocks }) => blocks.includes(key))) {
      const promised = this.#of(file)
      promised.isKept = false
      // No peer can know of damage that happens after it has confirmed the other copies.
      const confirmedAt = (promised.releasedAt.get(peer) ?? 0) - confirmationLifetime
      if (cause === 'damaged' || (this.#damagedAt.get(key) ?? -Infinity) >= confirmedAt) continue
      const how = cause === 'unsynced' ? 'had not synced' : cause
      this.#violate('lost', `${peer} ${how} the last intact copy of a block of ${file.name} (${file.kind})`)
    }
  }

  #of (file: SimFile): Promised {
    const promised = this.#files.get(file)
      ?? {
        isKept: false,
        isWanted: false,
        removals: 0,
        runningRemovals: 0,
        expiresAt: Infinity,
        releasedAt: new Map<string, number>()
      }
    this.#files.set(file, promised)
    return promised
  }
}
