/** Follows "Encrypt files" in docs/files.md with a real daemon. */
import { generateX25519Identity, identityToRecipient } from 'age-encryption'
import { randomBytes } from 'node:crypto'
import { readdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { bytesIfExists } from '../../../node/system/files.ts'
import { temporaryFolder } from '../../node/temporary-folder.ts'
import { sharedMachines } from './support.ts'

const machines = sharedMachines()

async function isStoredIn (folder: string, text: string): Promise<boolean> {
  for (const entry of await readdir(folder, { recursive: true, withFileTypes: true })) {
    if (!entry.isFile() || entry.name === 'reserve') continue
    if ((await bytesIfExists(join(entry.parentPath, entry.name)))?.includes(text) === true) return true
  }
  return false
}

test('a server stores and serves only the ciphertext of an encrypted file, which only its key opens', async () => {
  const [server, keys] = [await machines.start('server'), await temporaryFolder()]
  const identity = await generateX25519Identity()
  await writeFile(join(keys, 'right'), identity, { mode: 0o600 })
  await writeFile(join(keys, 'wrong'), await generateX25519Identity(), { mode: 0o600 })
  const [plain, secret] = [randomBytes(32).toString('hex'), randomBytes(32).toString('hex')]
  await server.pinswarm('add --name plain -', plain)
  await server.pinswarm(`add --name secret --encrypt-to ${await identityToRecipient(identity)} -`, secret)

  expect([await isStoredIn(server.folder, plain), await isStoredIn(server.folder, secret)]).toEqual([true, false])
  const served = await server.pinswarm('cat secret')
  expect([served.startsWith('age-encryption'), served.includes(secret)]).toEqual([true, false])
  await expect(server.pinswarm(`cat --identity ${keys}/wrong secret`)).rejects.toThrow(/exited with 1: .*key/s)
  expect(await server.pinswarm(`cat --identity ${keys}/right secret`)).toBe(secret)
})
