/**
 * Manages the two tokens that a peer keeps in its folder. `invite.token` authorizes only invitations, which reveal
 * the cluster secret. `admin.token` authorizes everything, including changes of the settings. Storing them there is
 * safe, because anyone who can read the folder can already read the secret and the passwords.
 */
import { createHash, timingSafeEqual } from 'node:crypto'
import type { TokenGate } from '../../src/api/auth/token-gate.ts'
import { newToken } from '../../src/api/auth/tokens.ts'
import type { Logger } from '../../src/base/component.ts'
import { errorText } from '../../src/base/component.ts'
import { readIfExists, writeAtomic } from '../system/files.ts'
import type { Folder } from './folder.ts'

type LocalScope = 'invite' | 'admin'

const tokenPattern = /^pwt_[0-9a-f]{16}_[\w-]{43}$/
const digest = (text: string): Buffer => createHash('sha256').update(text).digest()

/** Returns a token of the folder, or undefined if it has not been created. */
export async function readLocalToken (folder: Folder, scope: LocalScope): Promise<string | undefined> {
  const known = (await readIfExists(folder.at(`${scope}.token`)))?.trim() ?? ''
  return tokenPattern.test(known) ? known : undefined
}

/**
 * Returns a token of the folder, creating it if necessary. The token is persisted, so that links containing it survive
 * a restart. To rotate it, delete the file and restart.
 */
export async function localToken (folder: Folder, scope: LocalScope): Promise<string> {
  const known = await readLocalToken(folder, scope)
  if (known !== undefined) return known
  const { token } = await newToken({ owner: scope, scopes: [scope] }, Date.now())
  await writeAtomic(folder.at(`${scope}.token`), `${token}\n`, 0o600)
  return token
}

/** Creates the folder's tokens, and returns a function that makes an API's token check accept them too. */
export async function acceptingLocalTokens (folder: Folder, log: Logger): Promise<(gate: TokenGate) => TokenGate> {
  const tokens = new Map<LocalScope, string>([['invite', await localToken(folder, 'invite')]])
  try {
    tokens.set('admin', await localToken(folder, 'admin'))
  } catch (error) {
    // A folder of an earlier release has no admin token yet, and must start even on a full disk.
    log.warn('failed to create admin.token, which is needed to change settings:', errorText(error))
  }
  return (gate) => ({
    ...gate,
    check: async (text, now) => {
      const [scope] = [...tokens].find(([, token]) => timingSafeEqual(digest(text), digest(token))) ?? []
      return scope === undefined ? await gate.check(text, now) : { owner: scope, scopes: [scope] }
    }
  })
}
