/**
 * `invite.token` of a folder. For this token the running peer reveals the cluster secret. Whoever can read the folder
 * can read the secret anyway. The token allows `GET /invite` alone.
 */
import { createHash, timingSafeEqual } from 'node:crypto'
import type { TokenGate } from '../../src/api/auth/token-gate.ts'
import type { Grant } from '../../src/api/auth/tokens.ts'
import { newToken } from '../../src/api/auth/tokens.ts'
import { readIfThere, writeWhole } from '../system/files.ts'
import type { Folder } from './folder.ts'

const grant: Grant = { owner: 'invite', scopes: ['invite'] }
const form = /^pwt_[0-9a-f]{16}_[\w-]{43}$/
const digest = (text: string): Buffer => createHash('sha256').update(text).digest()

/**
 * The token of this folder, made where there is none. It is kept, so that links with it work after a restart. To change
 * it, delete the file and restart.
 */
export async function inviteToken (folder: Folder): Promise<string> {
  const path = folder.at('invite.token')
  const known = (await readIfThere(path))?.trim() ?? ''
  if (form.test(known)) return known
  const { token } = await newToken(grant, Date.now())
  await writeWhole(path, `${token}\n`, 0o600)
  return token
}

/** Lets this token in beside those that the gate knows. */
export const withInviteToken = (gate: TokenGate, token: string): TokenGate => ({
  ...gate,
  check: async (text, now) => timingSafeEqual(digest(text), digest(token)) ? grant : await gate.check(text, now)
})
