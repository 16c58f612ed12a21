/** Stores a folder's scoped API tokens in `tokens.json`, readable only by its owner. */
import { setTimeout as sleep } from 'node:timers/promises'
import type { TokenRecord, TokenSource } from '../../src/api/auth/tokens.ts'
import { decodeTokens, encodeTokens } from '../../src/api/auth/tokens.ts'
import type { Logger } from '../../src/component.ts'
import { decodeText, parseJsonText } from '../../src/input/text.ts'
import { bytesIfExists, codeOf, fileVersion, writeAtomic } from '../system/files.ts'
import type { Folder } from './folder.ts'
import type { FolderLock } from './lock.ts'
import { FolderLockedError, lockFile } from './lock.ts'

const pathOf = (folder: Folder): string => folder.at('tokens.json')

/** Reads all tokens, including expired ones. Throws if the file is unreadable. */
export async function readTokens (folder: Folder): Promise<readonly TokenRecord[]> {
  const bytes = await bytesIfExists(pathOf(folder))
  if (bytes === undefined) return []
  const text = decodeText(bytes, 'tokens.json')
  try {
    return decodeTokens(text)
  } catch (error) {
    // Parse the text again to throw a better error: for invalid JSON, this call reports the position of the syntax
    // error.
    parseJsonText(text, 'tokens.json')
    throw error
  }
}

/** Number of attempts to take the lock, and the delay between them in ms. An update takes only a few ms. */
const maxAttempts = 200
const retryDelay = 50

async function waitForLock (path: string): Promise<FolderLock> {
  for (let attempt = 1;; attempt++) {
    try {
      return await lockFile(path)
    } catch (error) {
      if (attempt === maxAttempts || !(error instanceof FolderLockedError) || error.cause !== undefined) throw error
      await sleep(retryDelay)
    }
  }
}

/** Updates the tokens with `change`, holding a lock that blocks concurrent updates. */
export async function changeTokens (
  folder: Folder,
  change: (tokens: readonly TokenRecord[]) => readonly TokenRecord[]
): Promise<void> {
  const lock = await waitForLock(folder.at('tokens.lock'))
  try {
    const text = encodeTokens(change(await readTokens(folder)))
    // Validate before writing: a file that exceeds the limits could not be read back, which would disable every token.
    decodeTokens(text)
    await writeAtomic(pathOf(folder), text, 0o600)
  } finally {
    await lock.release()
  }
}

/**
 * Returns a token source that reloads the file whenever it changes, so that no restart is needed. If the file is
 * unreadable, all scoped tokens are rejected.
 */
export function tokensOf (folder: Folder, log: Logger): TokenSource {
  let version: string | undefined
  let loading: Promise<ReadonlyMap<string, TokenRecord>> = Promise.resolve(new Map())
  const load = async (): Promise<ReadonlyMap<string, TokenRecord>> => {
    try {
      return new Map((await readTokens(folder)).map((record) => [record.id, record]))
    } catch (error) {
      // After a system error, read the file again on the next lookup, because the error may go away without the file
      // changing.
      if (codeOf(error) !== undefined) version = undefined
      log.error('cannot read tokens.json, so all scoped tokens are rejected:', error)
      return new Map()
    }
  }
  return {
    find: async (id) => {
      const current = await fileVersion(pathOf(folder))
      if (current !== version) {
        version = current
        loading = load()
      }
      return (await loading).get(id)
    }
  }
}
