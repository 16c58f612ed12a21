/** Tests the invite token in a peer's folder, which authorizes requests for the cluster secret. */
import { readFile, stat, writeFile } from 'node:fs/promises'
import { beforeEach, expect, test } from 'vitest'
import { shownToken } from '../../../node/commands/service/start.ts'
import { folderAt } from '../../../node/folder/folder.ts'
import { inviteToken, withInviteToken } from '../../../node/folder/invite-token.ts'
import { defaultConfig } from '../../../src/config/config.ts'
import { temporaryFolder } from '../temporary-folder.ts'

let path: string
beforeEach(async () => {
  path = await temporaryFolder()
})

test('the invite token is created once, is readable only by its owner, and is regenerated if truncated', async () => {
  const folder = folderAt(path)
  const token = await inviteToken(folder)
  expect(token).toMatch(/^pwt_[0-9a-f]{16}_[\w-]{43}$/)
  expect((await readFile(folder.at('invite.token'), 'utf8')).trim()).toBe(token)
  if (process.platform !== 'win32') expect((await stat(folder.at('invite.token'))).mode & 0o777).toBe(0o600)
  expect(await inviteToken(folder)).toBe(token)
  await writeFile(folder.at('invite.token'), token.slice(0, 20))
  expect(await inviteToken(folder)).not.toBe(token.slice(0, 20))
})

test('the invite token grants only the invite scope and does not affect other tokens', async () => {
  const other = { owner: 'ana', scopes: ['read'] } as const
  const gate = withInviteToken({
    check: async (text) => text === 'ana' ? other : undefined,
    limit: (cluster) => cluster
  }, 'own')
  expect(await gate.check('own', 0)).toMatchObject({ scopes: ['invite'] })
  expect(await gate.check('ana', 0)).toBe(other)
  expect(await gate.check('', 0)).toBeUndefined()
})

test('the invite token is shown only on a private terminal, and only if the API has no credentials', async () => {
  const folder = folderAt(path)
  const config = defaultConfig({ peername: 'alpha', secret: 'ab'.repeat(32), ipfs: 'helia' })
  const token = await inviteToken(folder)
  expect(await shownToken({ folder, outIsPrivate: true }, config)).toBe(token)
  for (const outIsPrivate of [false, undefined]) {
    expect(await shownToken({ folder, outIsPrivate }, config)).toBeUndefined()
  }
  const { restapi } = config.api
  if (restapi === undefined) throw new Error('the default configuration has no restapi section')
  expect(
    await shownToken(
      { folder, outIsPrivate: true },
      { api: { ...config.api, restapi: { ...restapi, basicAuthCredentials: { ana: 'pass' } } } }
    )
  ).toBeUndefined()
})
