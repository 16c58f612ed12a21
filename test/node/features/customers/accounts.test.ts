/** Tests the life of an account on a real server, with the commands of the operator and of the customer. */
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test, vi } from 'vitest'
import { runClient } from '../../../../node/commands/client.ts'
import { collect } from '../../../contract/values.ts'
import { documented } from '../../../network/community/manual.ts'
import { runInProcess } from '../../commands/run-in-process.ts'
import { temporaryFolder } from '../../temporary-folder.ts'
import { grant, startServer } from './server.ts'

const name = 'users/ana/photos'

async function setUp () {
  const [server, home] = [await startServer(), await temporaryFolder()]
  const { token } = await server.admin.tokens.create(grant)
  const runWith = (env: Record<string, string>) => async (...args: readonly string[]) =>
    await runInProcess(runClient, ['-c', server.folder, ...args], { env: { HOME: home, ...env } })
  const [operator, customer, photos] = [runWith({}), runWith({ CLUSTER_CREDENTIALS: token }), join(home, 'photos')]
  await mkdir(photos)
  for (const [at, file] of ['a', 'b', 'c'].entries()) await writeFile(join(photos, file), Buffer.alloc(200_000, at))
  return {
    ...server,
    client: server.as(token),
    photos,
    operator,
    customer,
    publish: async (...args: string[]) => await customer('publish', photos, '--name', name, ...args),
    /** Runs a command of the manual. */
    manual: async (verb: string, ...args: string[]) =>
      await operator(...documented('docs/customers.md', `customers ${verb}`).slice(1), ...args)
  }
}

const urlIn = ({ stdout }: { readonly stdout: string }): string =>
  /http:\S+/.exec(stdout)?.[0] ?? expect.unreachable(stdout)
const statusesOf = async (...urls: string[]): Promise<number[]> =>
  await Promise.all(urls.map(async (url) => (await fetch(url, { method: 'HEAD' })).status))

test('publish and its dry run check the limits of the account before they send', async () => {
  const { operator, customer, client, publish, manual } = await setUp()
  for (
    const [option, value, message] of [
      ['--max-entries', '2', 'at most 2 files and folders'],
      ['--max-bytes', '500kB', 'exceeds the quota'],
      ['--daily-bytes', '500kB', 'daily limit of 500']
    ] as const
  ) {
    expect(await operator('customers', 'set', 'ana', option, value)).toMatchObject({ code: 0, stderr: '' })
    for (const args of [[], ['--dry-run']]) {
      const { code, stderr } = await publish(...args)
      expect([code > 0, stderr]).toEqual([true, expect.stringContaining(message)])
    }
    await operator('customers', 'set', 'ana', option, 'default')
  }
  expect(await client.account.get()).toMatchObject({ maxBytes: 1e6, today: { uploads: 0, bytes: 0 } })
  expect((await manual('set')).stdout).toMatch(/^Quota +50\.0 GB$/m)
  expect(await publish('--wait')).toMatchObject({ code: 0 })
  expect((await customer('account')).stdout).toMatch(/50\.0 GB[^]*100,000/)
})

test('a customer over the quota can rename and delete files with the commands', async () => {
  const { operator, customer, client, photos, publish } = await setUp()
  await publish()
  expect((await operator('customers', 'set', 'ana', '--max-bytes=400kB')).stderr).toContain('exceeds this quota')
  const { bytes } = await client.account.get()
  for (const args of [['mv', name, 'a', 'd'], ['rm', name, '--path', 'b']]) {
    const { code, stderr } = await customer('name', ...args)
    expect(code, stderr).toBe(0)
  }
  expect(await client.account.get()).toMatchObject({ bytes: bytes + 2 * 65_536 })
  expect((await customer('name', 'put', name, join(photos, 'b'))).stderr).toContain('exceeds the quota')
})

test('a suspension stops the names and links of one account until it is resumed', async () => {
  const { customer, client, publish, manual, user } = await setUp()
  const site = `${urlIn(await publish('--share'))}/a`
  const { version } = await client.names.publish('users/ana/note', 'private')
  const link = urlIn(await customer('share', version.name, '--private'))
  const ben = await user('ben')
  const { url: other = '' } = await ben.links.create((await ben.names.publish('users/ben/a', 'other')).version)
  expect((await customer('share', '--links')).stdout).toContain('users/ana/note')
  await vi.waitFor(async () => expect(await statusesOf(site, link, other)).toEqual([200, 200, 200]))

  expect(await manual('suspend')).toMatchObject({ code: 0, stdout: 'Suspended ana.\n' })
  expect(await statusesOf(site, link, other)).toEqual([404, 404, 200])
  await expect(client.names.publish('users/ana/more', 'x')).rejects.toMatchObject({ errorCode: 'account_suspended' })
  expect(await customer('cat', version.name)).toMatchObject({ code: 0, stdout: 'private' })
  expect((await customer('account')).stdout).toContain('suspended')
  expect(await customer('share', name)).toMatchObject({ stderr: expect.stringContaining('suspended') })

  expect(await manual('resume')).toMatchObject({ code: 0 })
  await vi.waitFor(async () => expect(await statusesOf(site, link)).toEqual([200, 200]))
  expect(await customer('unshare', name)).toMatchObject({ code: 0 })
  expect(await statusesOf(site)).toEqual([404])
  expect(urlIn(await customer('share', name))).toBe(site.slice(0, -2))
  await vi.waitFor(async () => expect(await statusesOf(site)).toEqual([200]))
})

test('a request to erase gets the same answer whatever the account has', async () => {
  const { customer, client, publish } = await setUp()
  const before = await customer('account', '--erase-removed')
  await publish()
  await client.names.remove(name)
  expect([before.code, await customer('account', '--erase-removed')]).toEqual([0, before])
})

test('removing an account ends its tokens, names and links, and can erase its content', async () => {
  const { admin, client, publish, manual, user } = await setUp()
  await publish()
  const { version } = await client.names.publish('users/ana/note', 'private')
  const { url = '' } = await client.links.create(version)
  await (await user('ana2')).names.publish('users/ana2/a', Buffer.alloc(200_000))
  const loss = /1 token of this machine, 1 private link, and 2 names[^]* users\/ana\/photos/
  expect(await manual('rm', '--dry-run')).toMatchObject({ code: 0, stderr: expect.stringMatching(loss) })
  expect((await manual('rm')).code).not.toBe(0)
  expect(await client.account.get()).toMatchObject({ names: 2 })

  const result = await manual('rm', '--erase', '--yes')
  expect(result, result.stderr).toMatchObject({ code: 0, stdout: expect.stringContaining('removed 2 names') })
  await expect(client.account.get()).rejects.toMatchObject({ code: 401 })
  expect(await collect(admin.names.list())).toMatchObject([{ name: 'users/ana2/a' }])
  expect([await statusesOf(url), await collect(admin.links.list())]).toEqual([[404], []])
  await expect(admin.get(version.content, { timeout: 500 })).rejects.toThrow()
})
