/** Finds and deletes the corrupt blocks in kubo's repository. Each function reads the whole repository once. */
import type { CID } from 'multiformats/cid'
import type { Logger } from '../../../../base/component.ts'
import { kuboSays } from '../../../../base/foreign-errors.ts'
import { IpfsError } from '../errors.ts'
import type { KuboCall, KuboHttp } from '../http.ts'
import { decodeCorruptBlock, decodeVerifyLine } from '../responses.ts'

export interface Scan {
  readonly http: KuboHttp
  readonly call: KuboCall
  readonly log: Logger
  /** Receives each corrupt block. kubo stores only multihashes, so the CID has the raw codec. */
  readonly onCorrupt: (block: CID) => void
  readonly onScanned?: ((blocks: number) => void) | undefined
}

/** Changes nothing. Returns kubo's message about a block that it could not read, if there is one. */
export async function findCorruptBlocks (scan: Scan): Promise<string | undefined> {
  let unreadable: string | undefined
  for await (const problem of problemsOf(scan, '')) {
    if (!kuboSays('hashMismatch', problem) && !kuboSays('notFound', problem)) unreadable ??= problem
  }
  return unreadable
}

/**
 * Deletes every corrupt block in the repository. This is the only way to replace a corrupt pinned block, because kubo
 * refuses `block/rm` for pinned blocks and `block/put` does not overwrite. Call `findCorruptBlocks` first, because kubo
 * deletes a block on any read error, even a temporary one.
 */
export async function deleteCorruptBlocks (scan: Scan): Promise<void> {
  const deleteWith = async (query: string): Promise<void> => {
    for await (const problem of problemsOf(scan, query)) {
      // Older kubo versions ignore the `heal` and `drop` options, and report the block without removing it.
      if (!kuboSays('triedRemoval', problem)) {
        throw new Error(
          'this kubo cannot replace corrupt blocks (it lacks "ipfs repo verify --heal"): upgrade to kubo 0.39 or later, then repair again'
        )
      }
      scan.log.warn('kubo has deleted a block for a repair: %s', problem)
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
async function* problemsOf ({ http, call, onCorrupt, onScanned }: Scan, query: string): AsyncGenerator<string> {
  try {
    for await (const lines of http.valueChunks(`repo/verify${query}`, call)) {
      const messages = lines.map(decodeVerifyLine)
      onScanned?.(messages.filter((message) => message === '').length)
      for (const problem of messages.filter((message) => kuboSays('blockCorrupt', message))) {
        const isLost = kuboSays('hashMismatch', problem) || kuboSays('triedRemoval', problem)
        if (isLost) onCorrupt(decodeCorruptBlock(problem))
        yield problem
      }
    }
  } catch (error) {
    // Ignore the final summary, which kubo sends as an error if any block was corrupt.
    if (!(error instanceof IpfsError && kuboSays('verifySummary', error.reason))) throw error
  }
}
