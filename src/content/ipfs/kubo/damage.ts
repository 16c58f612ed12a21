/**
 * Handles corrupt and missing blocks in a kubo repository. kubo does not detect them: it keeps reporting the pin, and
 * by default does not verify hashes on read.
 */
import { CID } from 'multiformats/cid'
import * as raw from 'multiformats/codecs/raw'
import type { Logger } from '../../../base/component.ts'
import { errorText } from '../../../base/component.ts'
import { kuboSays } from '../../../base/foreign-errors.ts'
import type { Store, StoreOperation } from '../../../base/store/store.ts'
import { prefixRange } from '../../../base/store/store.ts'
import type { IpfsConnector, IpfsPinStatus, PinProgressOptions } from '../../../model/blocks/connector.ts'
import { BlockNotFoundError } from '../../../model/blocks/errors.ts'
import { cidKey, keyToCid } from '../../../model/pin/keys.ts'
import type { Pin } from '../../../model/pin/pin.ts'
import { checkDag, hashingReader } from '../dag/check-dag.ts'
import { IpfsError } from './errors.ts'
import type { KuboCall, KuboHttp } from './http.ts'
import { decodeVerifyLine } from './responses.ts'

/** The stored bytes of a block do not hash to its CID. */
export class CorruptBlockError extends Error {
  override name = 'CorruptBlockError'
  constructor (cid: CID, options?: ErrorOptions) {
    super(`block ${cid} is corrupt in kubo's repository: run pinswarm ipfs verify --full --repair`, options)
  }
}

export interface DamagedPinsComponents {
  readonly read: IpfsConnector['blockGetLocal']
  /** Keeps the marks across restarts. */
  readonly store: Store | undefined
  readonly log: Logger
}

interface Mark {
  readonly root: CID
  readonly block: CID
}

/** Store key prefix. The rest of the key is the pin's `cidKey`, and the value is the binary CID of the bad block. */
const prefix = '/damaged'

/** The pins in which a verification or a scrub found a bad block. */
export class DamagedPins {
  readonly #components: DamagedPinsComponents
  /** The marks by `cidKey`. */
  readonly #marks = new Map<string, Mark>()
  /** Keys of the marks whose latest change is not stored yet. */
  readonly #unsaved = new Set<string>()
  #saving = Promise.resolve()

  constructor (components: DamagedPinsComponents) {
    this.#components = components
  }

  async load (): Promise<void> {
    const { store, log } = this.#components
    for await (const entries of store?.entries(prefixRange(`${prefix}/`)) ?? []) {
      for (const [name, value] of entries) {
        const key = name.slice(prefix.length)
        try {
          const root = keyToCid(key)
          // Mark the root first, so that the pin is rechecked even if the value is unreadable.
          this.#marks.set(key, { root, block: root })
          this.#marks.set(key, { root, block: CID.decode(value) })
        } catch (error) {
          log.warn('failed to decode the record %s: %s', name, errorText(error))
        }
      }
    }
  }

  /** Stores the changed marks. Never rejects: after a failure, the next call tries again. */
  async save (): Promise<void> {
    const { store, log } = this.#components
    await (this.#saving = this.#saving.then(async () => {
      const keys = [...this.#unsaved]
      if (keys.length === 0) return
      this.#unsaved.clear()
      const operations = keys.map((key): StoreOperation => {
        const value = this.#marks.get(key)?.block.bytes
        return value === undefined ? { type: 'del', key: prefix + key } : { type: 'put', key: prefix + key, value }
      })
      try {
        await store?.batch(operations, { sync: true })
      } catch (error) {
        for (const key of keys) this.#unsaved.add(key)
        log.warn('failed to store the list of damaged pins: %s', errorText(error))
      }
    }))
  }

  /**
   * Marks a pin, or removes its mark if `block` is undefined. A raw block does not replace a block that may have links,
   * because the latter must keep blocking garbage collection.
   */
  mark (root: CID, block: CID | undefined): void {
    if (block === undefined && !this.has(root)) return
    const known = this.#marks.get(cidKey(root))?.block
    this.#set(root, block?.code === raw.code && known !== undefined ? known : block)
  }

  #set (root: CID, block: CID | undefined): void {
    const key = cidKey(root)
    if (block?.equals(this.#marks.get(key)?.block) !== true) this.#unsaved.add(key)
    if (block === undefined) this.#marks.delete(key)
    else this.#marks.set(key, { root, block })
    void this.save()
  }

  has (root: CID): boolean {
    return this.#marks.size > 0 && this.#marks.has(cidKey(root))
  }

  /**
   * Returns the status to report for a CID or a `cidKey`, given its status in kubo. Like an incomplete pin in the
   * embedded store, a damaged pin is `indirect`: its blocks are retained, but it does not count as pinned.
   */
  statusOf (root: CID | string, status: IpfsPinStatus): IpfsPinStatus {
    const isMarked = typeof root === 'string' ? this.#marks.size > 0 && this.#marks.has(root) : this.has(root)
    return isMarked && status !== 'unpinned' ? 'indirect' : status
  }

  /**
   * Returns the roots of the damaged pins whose corrupt or missing block may link to other blocks. kubo's garbage
   * collection could delete those blocks, because it cannot read the links.
   */
  withBadLinks (): readonly CID[] {
    return [...this.#marks.values()].flatMap(({ root, block }) => block.code === raw.code ? [] : [root])
  }

  /**
   * Rechecks a pin that is marked as damaged. Rejects if it is still damaged, and removes the mark if all its blocks
   * are intact.
   */
  async check ({ cid: root, maxDepth }: Pin, { signal, onProgress }: PinProgressOptions): Promise<void> {
    const mark = this.#marks.size === 0 ? undefined : this.#marks.get(cidKey(root))
    if (mark === undefined) return
    await this.save()
    const isCurrent = (): boolean => this.#marks.get(cidKey(root)) === mark
    const reader = hashingReader({ blockGetLocal: this.#components.read })
    const damage = await checkDag({ cid: mark.block, maxDepth: 0 }, reader, { signal })
      ?? await checkDag({ cid: root, maxDepth }, reader, { signal, onBlock: (blocks) => onProgress?.(blocks) })
    // Stop if a repair has removed the pin's damage mark while the blocks were being checked.
    if (!this.has(root)) return
    // Remember the block that is bad now, so that the next check does not have to walk the DAG again.
    if (isCurrent() && damage?.block.equals(mark.block) !== true) this.#set(root, damage?.block)
    if (damage === undefined) return
    throw damage.error instanceof BlockNotFoundError
      ? new Error(`${damage.error.message} in kubo's repository: run pinswarm ipfs verify --repair`)
      : damage.error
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
    if (kuboSays('hashMismatch', problem) || kuboSays('notFound', problem)) continue
    throw new Error(
      `kubo cannot read its repository, and a repair would delete the unreadable blocks: ${problem}. Fix the disk or the file permissions, then repair again`
    )
  }
  const deleteWith = async (query: string): Promise<void> => {
    for await (const problem of scan(http, query, call)) {
      // Older kubo versions ignore the `heal` and `drop` options, and report the block without removing it.
      if (!kuboSays('triedRemoval', problem)) {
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
    if (!(error instanceof IpfsError && kuboSays('needsNetwork', error.reason))) throw error
    await deleteWith('?drop=true')
  }
}

/** Runs `repo/verify` and yields its message for each bad block. */
async function* scan (http: KuboHttp, query: string, call: KuboCall): AsyncGenerator<string> {
  try {
    for await (const lines of http.valueChunks(`repo/verify${query}`, call)) {
      yield* lines.map(decodeVerifyLine).filter((message) => kuboSays('blockCorrupt', message))
    }
  } catch (error) {
    // Ignore the final summary, which kubo sends as an error if any block was corrupt.
    if (!(error instanceof IpfsError && kuboSays('verifySummary', error.reason))) throw error
  }
}
