/**
 * Manages a folder's `invite.token`. The token authorizes only `GET /invite`, which reveals the cluster secret. Storing
 * the token in the folder is safe, because anyone who can read the folder can already read the secret.
 */
import { createHash, timingSafeEqual } from 'node:crypto'
import type { TokenGate } from '../../src/api/auth/token-gate.ts'
import type { Grant } from '../../src/api/auth/tokens.ts'
import { newToken } from '../../src/api/auth/tokens.ts'
import { readIfExists, writeAtomic } from '../system/files.ts'
import type { Folder } from './folder.ts'

const grant: Grant = { owner: 'invite', scopes: ['invite'] }
const tokenPattern = /^pwt_[0-9a-f]{16}_[\w-]{43}$/
const digest = (text: string): Buffer => createHash('sha256').update(text).digest()

/**
 * Returns the folder's invite token, creating it if necessary. The token is persisted, so that links containing it
 * survive a restart. To rotate it, delete the file and restart.
 */
export async function inviteToken (folder: Folder): Promise<string> {
  const path = folder.at('invite.token')
  const known = (await readIfExists(path))?.trim() ?? ''
  if (tokenPattern.test(known)) return known
  const { token } = await newToken(grant, Date.now())
  await writeAtomic(path, `${token}\n`, 0o600)
  return token
}

/** Wraps the API's token check, so that it also accepts the invite token. */
export const withInviteToken = (gate: TokenGate, token: string): TokenGate => ({
  ...gate,
  check: async (text, now) => timingSafeEqual(digest(text), digest(token)) ? grant : await gate.check(text, now)
})
