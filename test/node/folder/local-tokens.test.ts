/** Tests the invite token and the admin token in a peer's folder. */
import { readFile, stat, writeFile } from 'node:fs/promises'
import { beforeEach, expect, test } from 'vitest'
import { shownToken } from '../../../node/commands/service/run/start.ts'
import { folderAt } from '../../../node/folder/folder.ts'
import { acceptingLocalTokens, localToken } from '../../../node/folder/local-tokens.ts'
import { silentLogger } from '../../../src/base/component.ts'
import { defaultConfig } from '../../../src/config/config.ts'
import { temporaryFolder } from '../temporary-folder.ts'

let path: string
beforeEach(async () => {
  path = await temporaryFolder()
})

test('the invite token is created once, is readable only by its owner, and is regenerated if truncated', async () => {
  const folder = folderAt(path)
  const token = await localToken(folder, 'invite')
  expect(token).toMatch(/^pwt_[0-9a-f]{16}_[\w-]{43}$/)
  expect((await readFile(folder.at('invite.token'), 'utf8')).trim()).toBe(token)
  if (process.platform !== 'win32') expect((await stat(folder.at('invite.token'))).mode & 0o777).toBe(0o600)
  expect(await localToken(folder, 'invite')).toBe(token)
  await writeFile(folder.at('invite.token'), token.slice(0, 20))
  expect(await localToken(folder, 'invite')).not.toBe(token.slice(0, 20))
})

test('each local token grants only its own scope, and other tokens are not affected', async () => {
  const other = { owner: 'ana', scopes: ['read'] } as const
  const folder = folderAt(path)
  const gate = (await acceptingLocalTokens(folder, silentLogger.forComponent('')))({
    check: async (text) => text === 'ana' ? other : undefined,
    limit: (cluster) => cluster
  })
  expect(await gate.check(await localToken(folder, 'invite'), 0)).toMatchObject({ scopes: ['invite'] })
  expect(await gate.check(await localToken(folder, 'admin'), 0)).toMatchObject({ scopes: ['admin'] })
  expect(await gate.check('ana', 0)).toBe(other)
  expect(await gate.check('', 0)).toBeUndefined()
})

test('the invite token is shown only on a private terminal, and only if the API has no credentials', async () => {
  const folder = folderAt(path)
  const config = defaultConfig({ peername: 'alpha', secret: 'ab'.repeat(32), ipfs: 'helia' })
  const token = await localToken(folder, 'invite')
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
