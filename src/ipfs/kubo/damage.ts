/**
 * Handles corrupt and missing blocks in a kubo repository. kubo does not detect them: it keeps reporting the pin, and
 * by default does not verify hashes on read.
 */
import type { CID } from 'multiformats/cid'
import * as raw from 'multiformats/codecs/raw'
import type { AbortOptions, Logger } from '../../component.ts'
import { errorText } from '../../component.ts'
import type { Pin } from '../../pin/pin.ts'
import { walkDag } from '../dag/dag-walk.ts'
import { BlockNotFoundError } from '../errors.ts'
import type { IpfsConnector } from '../ipfs.ts'
import type { KuboCall, KuboHttp } from './http.ts'
import { IpfsError } from './http.ts'
import { decodeVerifyLine } from './responses.ts'

/** The stored bytes of a block do not hash to its CID. */
export class CorruptBlockError extends Error {
  override name = 'CorruptBlockError'
  constructor (cid: CID, options?: ErrorOptions) {
    super(`block ${cid} is corrupt in kubo's repository: run ipfs-cluster-ctl ipfs verify --full --repair`, options)
  }
}

/** Returns true if a kubo error message means that a block failed its hash check. */
export const isHashMismatch = (reason: string): boolean => reason.includes('different hash than requested')

/** Returns true if a kubo error message means that a block is missing. */
export const isNotFound = (reason: string): boolean => /not find|not found/.test(reason)

/** The pins in which a verification found a bad block. */
export class DamagedPins {
  readonly #read: IpfsConnector['blockGetLocal']
  readonly #marks = new Map<string, { readonly block: CID }>()

  constructor (read: IpfsConnector['blockGetLocal']) {
    this.#read = read
  }

  mark (root: CID, block: CID | undefined): void {
    if (block === undefined) this.#marks.delete(root.toString())
    else this.#marks.set(root.toString(), { block })
  }

  has (root: CID): boolean {
    return this.#marks.size > 0 && this.#marks.has(root.toString())
  }

  /**
   * Returns the roots of the damaged pins whose corrupt or missing block may link to other blocks. kubo's garbage
   * collection could delete those blocks, because it cannot read the links.
   */
  withBadLinks (): readonly string[] {
    return [...this.#marks].flatMap(([root, { block }]) => block.code === raw.code ? [] : [root])
  }

  /**
   * Rechecks a pin that is marked as damaged. Rejects if it is still damaged, and removes the mark if all its blocks
   * are intact.
   */
  async check ({ cid: root, maxDepth }: Pin, { signal }: AbortOptions): Promise<void> {
    const mark = this.#marks.get(root.toString())
    if (mark === undefined) return
    const isCurrent = (): boolean => this.#marks.get(root.toString()) === mark
    const read = async (cid: CID, options: AbortOptions): Promise<Uint8Array> => {
      const bytes = await this.#read(cid, options)
      if (bytes === undefined) throw new BlockNotFoundError(cid)
      return bytes
    }
    try {
      await read(mark.block, { signal })
      await walkDag(root, read, { maxDepth, signal, concurrency: 8, ignoreBroken: true })
    } catch (error) {
      // Ignore the error if a repair has removed the damage mark in the meantime.
      if (!this.has(root)) return
      throw error instanceof BlockNotFoundError
        ? new Error(`${errorText(error)} in kubo's repository: run ipfs-cluster-ctl ipfs verify --repair`)
        : error
    }
    if (isCurrent()) this.mark(root, undefined)
  }
}

/**
 * Deletes every corrupt block in the repository. This is the only way to replace a corrupt pinned block, because kubo
 * refuses `block/rm` for pinned blocks and `block/put` does not overwrite. Scans the repository twice.
 */
export async function deleteCorruptBlocks (http: KuboHttp, call: KuboCall, log: Logger): Promise<void> {
  // Run a read-only scan first to detect read errors. This is needed because a scan with the `heal` option deletes a
  // block on any read error, even a temporary one.
  for await (const problem of scan(http, '', call)) {
    if (isHashMismatch(problem) || isNotFound(problem)) continue
    throw new Error(
      `kubo cannot read its repository, and a repair would delete the unreadable blocks: ${problem}. Fix the disk or the file permissions, then repair again`
    )
  }
  const deleteWith = async (query: string): Promise<void> => {
    for await (const problem of scan(http, query, call)) {
      // Older kubo versions ignore the `heal` and `drop` options, and report the block without removing it.
      if (!/, (removed|failed to remove)/.test(problem)) {
        throw new Error(
          'this kubo cannot replace corrupt blocks (it lacks "ipfs repo verify --heal"): upgrade to kubo 0.39 or later, then repair again'
        )
      }
      log.warn('kubo: %s', problem)
    }
  }
  try {
    // After deleting the corrupt blocks, kubo tries to fetch them from its network. Give that attempt a short timeout,
    // because this peer is about to upload the blocks anyway.
    await deleteWith('?heal=true&heal-timeout=1s')
  } catch (error) {
    if (!(error instanceof IpfsError && error.reason.includes('online mode'))) throw error
    await deleteWith('?drop=true')
  }
}

/** Runs `repo/verify` and yields its message for each bad block. */
async function* scan (http: KuboHttp, query: string, call: KuboCall): AsyncGenerator<string> {
  try {
    for await (const lines of http.valueChunks(`repo/verify${query}`, call)) {
      yield* lines.map(decodeVerifyLine).filter((message) => message.includes(' was corrupt'))
    }
  } catch (error) {
    // Ignore the final summary, which kubo sends as an error if any block was corrupt.
    if (!(error instanceof IpfsError && error.reason.startsWith('verify complete'))) throw error
  }
}
