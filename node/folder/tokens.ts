/** Stores a folder's scoped API tokens in files that only its owner can read. */
import { readdir } from 'node:fs/promises'
import { setTimeout as sleep } from 'node:timers/promises'
import { isUploadToken } from '../../src/api/auth/scopes.ts'
import type { TokenRecord, TokenSource } from '../../src/api/auth/tokens.ts'
import { decodeTokens, encodeTokens, maxTokens, tokenForCode } from '../../src/api/auth/tokens.ts'
import { mapInOrder } from '../../src/base/async/concurrently.ts'
import { KeyedLock } from '../../src/base/async/keyed-lock.ts'
import { toArray } from '../../src/base/async/to-array.ts'
import { errorText, type Logger } from '../../src/base/component.ts'
import { CodedError } from '../../src/base/error-codes.ts'
import { DecodeError } from '../../src/base/errors.ts'
import { decodeText, parseJsonText } from '../../src/base/input/text.ts'
import { makeFolder } from '../system/chown.ts'
import { writeDurable } from '../system/durable-write.ts'
import { bytesIfExists, codeOf, fileVersion } from '../system/files.ts'
import { syncFolder } from '../system/fsync-directory.ts'
import type { Folder } from './folder.ts'
import type { FolderLock } from './lock.ts'
import { FolderLockedError, lockFile } from './lock.ts'
import { fingerprintOf, noteRevocation } from './revocations.ts'

/**
 * Upload tokens are spread over up to 256 files in this folder, by the first two digits of their IDs. A web app creates
 * one at every login, and each change rewrites a whole file.
 */
const uploadFolder = 'upload-tokens'
/** The maximum number of tokens in each of those files. */
const maxUploadTokens = 400
/**
 * The revocation of an upload token is not replicated if it expires within this many ms. A web app may revoke one at
 * every logout, and a replicated record stays for good.
 */
const shortLifetime = 86_400_000
/** The file of the scoped tokens, and the file in which 0.4.0 stored all upload tokens. Nothing is added to the second. */
const mainFiles = ['tokens.json', 'upload-tokens.json'] as const

/** Returns the files that can hold the token with this ID. The last one is for a new upload token. */
const filesOf = (id: string): readonly string[] =>
  /^[\da-f]{2}/.test(id) ? [...mainFiles, `${uploadFolder}/${id.slice(0, 2)}.json`] : mainFiles

/** Returns the names of all files that may hold tokens, relative to the folder. */
export async function tokenFiles (folder: Folder): Promise<readonly string[]> {
  const names = await readdir(folder.at(uploadFolder)).catch((error: unknown) => {
    if (codeOf(error) === 'ENOENT') return []
    throw error
  })
  return [
    ...mainFiles,
    ...names.filter((name) => /^[\da-f]{2}\.json$/.test(name)).map((name) => `${uploadFolder}/${name}`)
  ]
}

/** Reads the tokens of one file, except for expired upload tokens. Throws if the file is unreadable. */
export async function readTokenFile (folder: Folder, file: string): Promise<readonly TokenRecord[]> {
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

/** Returns all tokens, oldest first. */
export async function readTokens (folder: Folder): Promise<readonly TokenRecord[]> {
  const files = await toArray(mapInOrder(await tokenFiles(folder), async (file) => await readTokenFile(folder, file)))
  return files.flat().sort((one, other) => one.createdAt - other.createdAt)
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

/**
 * Queues this process's updates of the token files. Without the queue, many concurrent updates would all poll for the
 * lock file, and time out.
 */
const updates = new KeyedLock()

/** Updates the tokens of one file with `change`, holding a lock that blocks concurrent updates. */
export async function changeTokens (
  folder: Folder,
  change: (tokens: readonly TokenRecord[]) => readonly TokenRecord[],
  file = 'tokens.json',
  limit = maxTokens
): Promise<void> {
  const lockPath = folder.at('tokens.lock')
  const endTurn = await updates.acquire(lockPath)
  let lock: FolderLock | undefined
  try {
    lock = await waitForLock(lockPath)
    const tokens = change(await readTokenFile(folder, file))
    if (tokens.length > limit) {
      const message = `${file} is limited to ${limit} tokens. Revoke some, and give new ones a short lifetime`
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
  const add = (tokens: readonly TokenRecord[]): readonly TokenRecord[] => [...tokens, record]
  if (!isUploadToken(record)) return await changeTokens(folder, add)
  await makeFolder(folder.at(uploadFolder), 0o700)
  await syncFolder(folder.path)
  await changeTokens(folder, add, filesOf(record.id).at(-1), maxUploadTokens)
}

/** Returns the removed token, or undefined if none has this ID. */
export async function removeToken (folder: Folder, id: string): Promise<TokenRecord | undefined> {
  for (const file of filesOf(id).toReversed()) {
    const record = (await readTokenFile(folder, file)).find((token) => token.id === id)
    if (record === undefined) continue
    const isShortLived = isUploadToken(record) && (record.expiresAt ?? Infinity) < Date.now() + shortLifetime
    if (!isShortLived) await noteRevocation(folder, fingerprintOf(id, record.hash))
    await changeTokens(folder, (tokens) => tokens.filter((token) => token.id !== id), file)
    return record
  }
  return undefined
}

/** Exchanges a login code for its token. Returns undefined if the code is invalid, or has been used. */
export async function redeemLoginCode (folder: Folder, code: string, now: number): Promise<string | undefined> {
  const fileOf = (id: string): string => filesOf(id).at(-1) ?? ''
  const find = async (id: string) => (await readTokenFile(folder, fileOf(id))).find((token) => token.id === id)
  const issued = await tokenForCode({ find }, code, now)
  if (issued === undefined) return undefined
  let token: string | undefined
  // Compare the record again while the file is locked, so that only one of two simultaneous requests succeeds.
  await changeTokens(folder, (tokens) => {
    const at = tokens.findIndex(({ hash }) => hash === issued.used.hash)
    if (at < 0) return tokens
    token = issued.token
    return tokens.with(at, issued.record)
  }, fileOf(issued.used.id))
  // The customer must get the token even if this fails, because the code no longer works.
  await noteRevocation(folder, fingerprintOf(issued.used.id, issued.used.hash)).catch(() => {})
  return token
}

/**
 * Returns a token source that reloads each file whenever it changes, so that no restart is needed. If a file is
 * unreadable, its tokens are rejected.
 */
export function tokensOf (folder: Folder, log: Logger): TokenSource {
  const sources = new Map<string, TokenSource>()
  return {
    find: async (id) => {
      for (const file of filesOf(id)) {
        const record = await sources.getOrInsertComputed(file, () => tokensIn(folder, file, log)).find(id)
        if (record !== undefined) return record
      }
      return undefined
    }
  }
}

function tokensIn (folder: Folder, file: string, log: Logger): TokenSource {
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
