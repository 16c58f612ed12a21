/** Scoped API tokens of a folder: `tokens.json`, readable for the owner only. */
import { setTimeout as sleep } from 'node:timers/promises'
import type { TokenRecord, TokenSource } from '../../src/api/auth/tokens.ts'
import { decodeTokens, encodeTokens } from '../../src/api/auth/tokens.ts'
import type { Logger } from '../../src/component.ts'
import { decodeText, parseJsonText } from '../../src/input/text.ts'
import { bytesIfThere, codeOf, fileVersion, writeWhole } from '../system/files.ts'
import type { Folder } from './folder.ts'
import type { FolderLock } from './lock.ts'
import { FolderLockedError, lockFile } from './lock.ts'

const pathOf = (folder: Folder): string => folder.at('tokens.json')

/** All of them, expired ones too. Throws where the file cannot be read. */
export async function readTokens (folder: Folder): Promise<readonly TokenRecord[]> {
  const bytes = await bytesIfThere(pathOf(folder))
  if (bytes === undefined) return []
  const text = decodeText(bytes, 'tokens.json')
  try {
    return decodeTokens(text)
  } catch (error) {
    // where it is no JSON, this says the place
    parseJsonText(text, 'tokens.json')
    throw error
  }
}

/** Attempts, and ms between them, to have one's turn: a change takes a few ms. */
const attempts = 200
const pause = 50

async function turn (path: string): Promise<FolderLock> {
  for (let attempt = 1;; attempt++) {
    try {
      return await lockFile(path)
    } catch (error) {
      if (attempt === attempts || !(error instanceof FolderLockedError) || error.cause !== undefined) throw error
      await sleep(pause)
    }
  }
}

/** Puts what `change` makes of the tokens in their place; whoever else changes them waits. */
export async function changeTokens (
  folder: Folder,
  change: (tokens: readonly TokenRecord[]) => readonly TokenRecord[]
): Promise<void> {
  const lock = await turn(folder.at('tokens.lock'))
  try {
    const text = encodeTokens(change(await readTokens(folder)))
    // A file beyond the limits could not be read again, which would lock out every token.
    decodeTokens(text)
    await writeWhole(pathOf(folder), text, 0o600)
  } finally {
    await lock.release()
  }
}

/**
 * Reads the file again whenever it has changed, so that a running peer needs no restart. If it cannot be read, nobody
 * is let in.
 */
export function tokensOf (folder: Folder, log: Logger): TokenSource {
  let version: string | undefined
  let loading: Promise<ReadonlyMap<string, TokenRecord>> = Promise.resolve(new Map())
  const load = async (): Promise<ReadonlyMap<string, TokenRecord>> => {
    try {
      return new Map((await readTokens(folder)).map((record) => [record.id, record]))
    } catch (error) {
      // After a system error the file is read again, since that may succeed without a change of the file.
      if (codeOf(error) !== undefined) version = undefined
      log.error('tokens.json cannot be read, no scoped token is let in:', error)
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
