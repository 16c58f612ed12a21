/** Stores a folder's scoped API tokens in files that only its owner can read. */
import { setTimeout as sleep } from 'node:timers/promises'
import { isUploadToken } from '../../src/api/auth/scopes.ts'
import type { TokenRecord, TokenSource } from '../../src/api/auth/tokens.ts'
import { decodeTokens, encodeTokens, maxTokens } from '../../src/api/auth/tokens.ts'
import { KeyedLock } from '../../src/base/async/keyed-lock.ts'
import { errorText, type Logger } from '../../src/base/component.ts'
import { CodedError } from '../../src/base/error-codes.ts'
import { DecodeError } from '../../src/base/errors.ts'
import { decodeText, parseJsonText } from '../../src/base/input/text.ts'
import { writeDurable } from '../system/durable-write.ts'
import { bytesIfExists, codeOf, fileVersion } from '../system/files.ts'
import type { Folder } from './folder.ts'
import type { FolderLock } from './lock.ts'
import { FolderLockedError, lockFile } from './lock.ts'

/** Upload tokens have a file of their own, because releases up to 0.3.0 reject a file with an unknown scope. */
export const tokenFiles = ['tokens.json', 'upload-tokens.json'] as const
type TokenFile = typeof tokenFiles[number]

/** Reads the tokens of one file, except for expired upload tokens. Throws if the file is unreadable. */
export async function readTokenFile (folder: Folder, file: TokenFile): Promise<readonly TokenRecord[]> {
  const bytes = await bytesIfExists(folder.at(file))
  if (bytes === undefined) return []
  const text = decodeText(bytes, file)
  try {
    return decodeTokens(text).filter((token) => !isUploadToken(token) || (token.expiresAt ?? Infinity) > Date.now())
  } catch (error) {
    // Parse the text again to throw a better error: for invalid JSON, this call reports the position of the syntax
    // error.
    parseJsonText(text, file)
    const remedy = 'Delete it, and create the tokens again. An older copy would bring back revoked ones'
    throw new DecodeError(`${file} is damaged: ${errorText(error)}. ${remedy}`, { cause: error })
  }
}

export const readTokens = async (folder: Folder): Promise<readonly TokenRecord[]> =>
  (await Promise.all(tokenFiles.map(async (file) => await readTokenFile(folder, file)))).flat()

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

/**
 * Queues this process's updates of the token files. Without the queue, many concurrent updates would all poll for the
 * lock file, and time out.
 */
const updates = new KeyedLock()

/** Updates the tokens of one file with `change`, holding a lock that blocks concurrent updates. */
export async function changeTokens (
  folder: Folder,
  change: (tokens: readonly TokenRecord[]) => readonly TokenRecord[],
  file: TokenFile = 'tokens.json'
): Promise<void> {
  const lockPath = folder.at('tokens.lock')
  const endTurn = await updates.acquire(lockPath)
  let lock: FolderLock | undefined
  try {
    lock = await waitForLock(lockPath)
    const tokens = change(await readTokenFile(folder, file))
    if (tokens.length > maxTokens) {
      const message = `${file} is limited to ${maxTokens} tokens. Revoke some, and give new ones a short lifetime`
      throw new CodedError(message, { errorCode: 'conflict' })
    }
    const text = encodeTokens(tokens)
    // Validate before writing: a file that exceeds the limits could not be read back, which would disable every token.
    decodeTokens(text)
    await writeDurable(folder.at(file), text, 0o600)
  } finally {
    await Promise.resolve(lock?.release()).finally(endTurn)
  }
}

export async function addToken (folder: Folder, record: TokenRecord): Promise<void> {
  await changeTokens(
    folder,
    (tokens) => [...tokens, record],
    isUploadToken(record) ? 'upload-tokens.json' : 'tokens.json'
  )
}

/** Returns the removed token, or undefined if none has this ID. */
export async function removeToken (folder: Folder, id: string): Promise<TokenRecord | undefined> {
  for (const file of tokenFiles) {
    const record = (await readTokenFile(folder, file)).find((token) => token.id === id)
    if (record === undefined) continue
    await changeTokens(folder, (tokens) => tokens.filter((token) => token.id !== id), file)
    return record
  }
  return undefined
}

/**
 * Returns a token source that reloads each file whenever it changes, so that no restart is needed. If a file is
 * unreadable, its tokens are rejected.
 */
export function tokensOf (folder: Folder, log: Logger): TokenSource {
  const [scoped, upload] = [tokensIn(folder, 'tokens.json', log), tokensIn(folder, 'upload-tokens.json', log)]
  return { find: async (id) => await scoped.find(id) ?? await upload.find(id) }
}

function tokensIn (folder: Folder, file: TokenFile, log: Logger): TokenSource {
  let version: string | undefined
  let loading: Promise<ReadonlyMap<string, TokenRecord>> = Promise.resolve(new Map())
  const load = async (): Promise<ReadonlyMap<string, TokenRecord>> => {
    try {
      return new Map((await readTokenFile(folder, file)).map((record) => [record.id, record]))
    } catch (error) {
      // After a system error, read the file again on the next lookup, because the error may go away without the file
      // changing.
      if (codeOf(error) !== undefined) version = undefined
      log.error(`cannot read ${file}, so all tokens in it are rejected:`, error)
      return new Map()
    }
  }
  return {
    find: async (id) => {
      const current = await fileVersion(folder.at(file))
      if (current !== version) {
        version = current
        loading = load()
      }
      return (await loading).get(id)
    }
  }
}
