/** Counts replicas by hashing the block files on the peers' disks. It never asks a peer. */
import { base32upper } from 'multiformats/bases/base32'
import type { CID } from 'multiformats/cid'
import { createHash } from 'node:crypto'
import { readFileSync, statSync } from 'node:fs'
import { setImmediate as yieldTurn } from 'node:timers/promises'
import { blockKey } from '../../../../src/model/blocks/block.ts'
import type { Content } from './content.ts'

const memoized = (compute: (cid: CID) => string): (cid: CID) => string => {
  const known = new WeakMap<CID, string>()
  return (cid) => known.get(cid) ?? known.set(cid, compute(cid)).get(cid) ?? ''
}

/** The path of a block below the `blocks` folder. Both stores name subfolders after the two next-to-last characters. */
const layouts = {
  embedded: memoized((cid) => `${blockKey(cid).slice(-3, -1)}/${blockKey(cid)}`),
  kubo: memoized((cid) => {
    const key = base32upper.baseEncode(cid.multihash.bytes)
    return `${key.slice(-3, -1)}/${key}.data`
  })
}

export class BlockFolder {
  readonly #folder: string
  readonly #layout: (cid: CID) => string
  /** The change time of each file that had the right hash. */
  readonly #verified = new Map<CID, number>()

  constructor (folder: string, layout: keyof typeof layouts) {
    this.#folder = folder
    this.#layout = layouts[layout]
  }

  pathOf (block: CID): string {
    return `${this.#folder}/${this.#layout(block)}`
  }

  /** Returns true if all blocks are intact. A file is hashed again only if it has changed. */
  holds ({ blocks }: Content): boolean {
    return blocks.every((block) => {
      const path = this.pathOf(block)
      const changedAt = statSync(path, { throwIfNoEntry: false })?.ctimeMs
      if (changedAt === undefined) return false
      if (this.#verified.get(block) === changedAt) return true
      try {
        if (!createHash('sha256').update(readFileSync(path)).digest().equals(block.multihash.digest)) return false
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code === 'ENOENT') return false
        throw error
      }
      this.#verified.set(block, changedAt)
      return true
    })
  }

  /** Makes `holds` hash every file again. */
  forget (): void {
    this.#verified.clear()
  }
}

export interface Low {
  readonly replicas: number
  readonly cid: string
}

/** Follows the lowest number of replicas that any pin has. */
export class ReplicaMonitor {
  readonly #contents: readonly Content[]
  readonly #folders: () => readonly BlockFolder[]
  readonly #factor: number
  readonly #holders = new Map<Content, readonly BlockFolder[]>()
  #low: Low | undefined
  sweeps = 0

  constructor (contents: readonly Content[], folders: () => readonly BlockFolder[], factor: number) {
    this.#contents = contents
    this.#folders = folders
    this.#factor = factor
  }

  /** Checks every pin once. The other stores are searched only if a pin's last known holders are not enough. */
  async sweep (): Promise<void> {
    for (const [at, content] of this.#contents.entries()) {
      if (at % 100 === 0) await yieldTurn()
      const holds = (folder: BlockFolder): boolean => folder.holds(content)
      let holders = this.#holders.get(content)?.filter(holds) ?? []
      if (holders.length < this.#factor) holders = this.#folders().filter(holds)
      this.#holders.set(content, holders)
      if (holders.length < (this.#low?.replicas ?? Infinity)) this.#low = { replicas: holders.length, cid: content.cid }
    }
    this.sweeps++
  }

  /** Returns the lowest count since the last call. */
  async takeLow (): Promise<Low> {
    await this.sweep()
    const low = this.#low
    if (low === undefined) throw new Error('there are no pins')
    this.#low = undefined
    return low
  }
}
