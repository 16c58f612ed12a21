/** Deletes the corrupt blocks in kubo's repository. */
import type { Logger } from '../../../../base/component.ts'
import { kuboSays } from '../../../../base/foreign-errors.ts'
import { IpfsError } from '../errors.ts'
import type { KuboCall, KuboHttp } from '../http.ts'
import { decodeVerifyLine } from '../responses.ts'

/**
 * Deletes every corrupt block in the repository. This is the only way to replace a corrupt pinned block, because kubo
 * refuses `block/rm` for pinned blocks and `block/put` does not overwrite. Scans the repository twice.
 */
export async function deleteCorruptBlocks (
  http: KuboHttp,
  call: KuboCall,
  log: Logger,
  onScanned?: (blocks: number) => void
): Promise<void> {
  // Run a read-only scan first to detect read errors. This is needed because a scan with the `heal` option deletes a
  // block on any read error, even a temporary one.
  for await (const problem of scan(http, '', call, onScanned)) {
    if (kuboSays('hashMismatch', problem) || kuboSays('notFound', problem)) continue
    throw new Error(
      `kubo cannot read its repository, and a repair would delete the unreadable blocks: ${problem}. Fix the disk or the file permissions, then repair again`
    )
  }
  const deleteWith = async (query: string): Promise<void> => {
    for await (const problem of scan(http, query, call, onScanned)) {
      // Older kubo versions ignore the `heal` and `drop` options, and report the block without removing it.
      if (!kuboSays('triedRemoval', problem)) {
        throw new Error(
          'this kubo cannot replace corrupt blocks (it lacks "ipfs repo verify --heal"): upgrade to kubo 0.39 or later, then repair again'
        )
      }
      log.warn('kubo has deleted a block for a repair: %s', problem)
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
async function* scan (
  http: KuboHttp,
  query: string,
  call: KuboCall,
  onScanned?: (blocks: number) => void
): AsyncGenerator<string> {
  try {
    for await (const lines of http.valueChunks(`repo/verify${query}`, call)) {
      const messages = lines.map(decodeVerifyLine)
      onScanned?.(messages.filter((message) => message === '').length)
      yield* messages.filter((message) => kuboSays('blockCorrupt', message))
    }
  } catch (error) {
    // Ignore the final summary, which kubo sends as an error if any block was corrupt.
    if (!(error instanceof IpfsError && kuboSays('verifySummary', error.reason))) throw error
  }
}
