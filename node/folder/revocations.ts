/**
 * Notes the ended tokens and invitations until the server has replicated them. A command can revoke a token while the
 * server is stopped, so each note is an empty file, whose name identifies the credential.
 */
import { hash } from 'node:crypto'
import { readdir, rm } from 'node:fs/promises'
import { makeFolder } from '../system/chown.ts'
import { writeDurable } from '../system/durable-write.ts'
import { codeOf } from '../system/files.ts'
import type { Folder } from './folder.ts'

const notesFolder = 'revoked'

/** Returns the text that identifies a credential without revealing its secret. It begins with the ID and a hyphen. */
export const fingerprintOf = (id: string, secret: string): string => `${id}-${hash('sha256', secret).slice(0, 16)}`

export async function noteRevocation (folder: Folder, fingerprint: string): Promise<void> {
  await makeFolder(folder.at(notesFolder), 0o700)
  await writeDurable(folder.at(`${notesFolder}/${fingerprint}`), '', 0o600)
}

/** Passes the fingerprints of all notes to `record`, and then deletes those notes. */
export async function takeRevocations (
  folder: Folder,
  record: (fingerprints: readonly string[]) => Promise<void>
): Promise<void> {
  const names = await readdir(folder.at(notesFolder)).catch((error: unknown) => {
    if (codeOf(error) === 'ENOENT') return []
    throw error
  })
  const fingerprints = names.filter((name) => /^[\da-f]{1,16}-[\da-f]{16}$/.test(name))
  if (fingerprints.length > 0) await record(fingerprints)
  for (const name of fingerprints) await rm(folder.at(`${notesFolder}/${name}`), { force: true })
}
