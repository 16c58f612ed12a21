/** Tests the creation, storage and private links of upload tokens with a real peer. */
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { runClient } from '../../node/commands/client.ts'
import { folderAt } from '../../node/folder/folder.ts'
import { addToken, changeTokens } from '../../node/folder/tokens.ts'
import { newToken } from '../../src/api/auth/tokens.ts'
import { collect } from '../contract/values.ts'
import { runInProcess } from './commands/run-in-process.ts'
import { grant, startServer, withLogin } from './features/customers/server.ts'
import { temporaryFolder } from './temporary-folder.ts'

it('keeps upload tokens out of the file that earlier releases read, and drops expired ones', async () => {
  const { folder, admin, as, user, service } = await startServer()
  const { record: expired } = await newToken({ ...grant, owner: 'expired' }, 1000, 2000)
  await addToken(folderAt(folder), expired)
  await admin.tokens.create({ owner: 'backup', scopes: ['read'] })
  const token = (await service('token create ana --scope publish --max-bytes 1GB')).stdout.trim()
  await Promise.all(Array.from({ length: 20 }, async (_, index) => await user(`user${index}`)))
  expect(await readFile(join(folder, 'tokens.json'), 'utf8')).not.toContain('publish')
  expect((await service('token ls')).stdout).toContain('ana | publish | max 1.0 GB | never expires')
  expect(JSON.stringify(await admin.json.request('GET', '/settings/tokens'))).not.toContain('hash')
  const tokens = await admin.tokens.list()
  expect(tokens).toHaveLength(22)

  await as(token).names.publish('users/ana/a', 'kept')
  await admin.tokens.revoke(tokens.find(({ maxBytes }) => maxBytes === 1e9)?.id ?? '')
  await expect(as(token).names.get('users/ana/a')).rejects.toMatchObject({ code: 401 })
  expect(await (await user('ana')).names.get('users/ana/a')).toBeDefined()

  const prefix = expired.id.slice(0, 2)
  await addToken(folderAt(folder), { ...expired, id: prefix.padEnd(16, '0'), owner: 'next', expiresAt: undefined })
  expect(await readFile(join(folder, `upload-tokens/${prefix}.json`), 'utf8')).not.toMatch(/expired|backup/)
})

it('accepts, lists and revokes the upload tokens in the file of 0.4.0', async () => {
  const { folder, admin, as } = await startServer()
  const { token, record } = await newToken(grant, 1000)
  await changeTokens(folderAt(folder), () => [record], 'upload-tokens.json')
  await as(token).names.publish('users/ana/a', 'kept')
  expect(await admin.tokens.list()).toMatchObject([{ id: record.id }])
  await admin.tokens.revoke(record.id)
  await expect(as(token).names.get('users/ana/a')).rejects.toMatchObject({ code: 401 })
})

it('publishes and reads on the command line', async () => {
  const { folder, admin } = await startServer()
  const env = { CLUSTER_CREDENTIALS: (await admin.tokens.create(grant)).token }
  const run = async (...args: string[]) => await runInProcess(runClient, ['-c', folder, ...args], { env })
  const succeed = async (...args: string[]): Promise<string> => {
    const { stdout, ...rest } = await run(...args)
    expect(rest).toEqual({ code: 0, stderr: expect.stringMatching(/^(\d+ added, .*\n)?$/) as string })
    return stdout
  }
  const [site, saved, name, file] = [await temporaryFolder(), await temporaryFolder(), 'users/ana/site', 'a b/1%?.txt']
  await mkdir(join(site, 'a b'))
  await writeFile(join(site, file), 'one')
  const [, first] = /version (\w+)/.exec(await succeed('publish', site, '--name', name)) ?? []
  expect(await succeed('publish', site, '--name', name)).toContain('unchanged')
  await writeFile(join(site, file), 'two')
  expect(await run('publish', site, '--name', name, '--wait')).toEqual({
    code: 0,
    stdout: expect.stringContaining('Published') as string,
    stderr: `Replaced: ${file}\n0 added, 1 changed, 0 removed.\n`
  })
  await succeed('publish', join(site, file), '--name', `${name}2`)
  expect(await succeed('cat', `${name}@${first}/${file}`, `${name}/${file}`, `${name}2`)).toBe('onetwotwo')
  await succeed('get', name, '-o', join(saved, 'site'))
  expect(await readFile(join(saved, 'site', file), 'utf8')).toBe('two')
  expect(await run('get', '--update', `${name}@${first}`, '-o', join(saved, 'site')))
    .toMatchObject({ code: 0, stdout: `replaced ${file}\n` })
  expect((await run('name', 'log', `${name}/${file}`)).stdout).toMatch(/changed\n.*added\n$/)
  expect(await succeed('name', 'ls')).toContain(name)
  expect(await run('cat', `${name}@0s/${file}`)).toMatchObject({ code: 0, stdout: 'two' })
  expect((await run('pin', 'restore', `${name}/gone`)).stderr).toContain(` name restore ${name}/gone\n`)

  const { version } = await admin.names.publish('users/ben/a', 'private')
  expect((await run('cat', version.name)).stderr).toContain('this token has no file named')
  expect((await run('cat', version.content)).stderr).toContain('read by CID')
})

it('refuses an upload token that is invalid, or that an open API would defeat', async () => {
  const { admin, service } = await startServer({})
  for (
    const change of [
      { owner: 'Ana' },
      { owner: '..' },
      { owner: 'ana/b' },
      { scopes: ['publish', 'read'] },
      { scopes: ['publish', 'admin'] },
      { scopes: ['pin'] },
      { maxBytes: undefined },
      { maxBytes: 1 }
    ] as const
  ) await expect(admin.tokens.create({ ...grant, ...change })).rejects.toMatchObject({ code: 400 })
  await expect(admin.tokens.create(grant)).rejects.toThrow('the REST API requires no credentials')

  const create = 'token create ana --scope publish --max-bytes'
  // The command only reads these settings, so nothing listens on the address.
  for (const key of ['CLUSTER_IPFSPROXY_LISTENMULTIADDRESS', 'CLUSTER_PINSVCAPI_HTTPLISTENMULTIADDRESS']) {
    const { stderr } = await service(`${create} 1GB`, {
      ...withLogin,
      CLUSTER_OPENAPIS: 'ipfsproxy,pinsvcapi',
      [key]: '/ip4/0.0.0.0/tcp/9999'
    })
    expect(stderr).toContain('would not limit its user')
  }
  expect((await service(`${create} much`, withLogin)).stderr).toContain('expected a size')
  expect((await service(`${create} 1GB --name-prefix a`, withLogin)).stderr).toContain('no name prefix')
  expect(await admin.tokens.list()).toEqual([])
})

it('stores that a token requires encryption, and shows it to the operator and the user', async () => {
  const { admin, as, service } = await startServer()
  const create = 'token create ana --require-encryption --scope'
  expect((await service(`${create} read`)).stderr).toContain('only a token with the scope publish')
  expect((await service(`${create} publish,share --max-bytes 1GB`)).stderr).toContain('cannot have the scope share')
  const tokens = [
    (await service(`${create} publish --max-bytes 1GB`)).stdout.trim(),
    (await admin.tokens.create({ ...grant, scopes: ['publish'], requiresEncryption: true })).token
  ]
  expect((await service('token ls')).stdout).toContain('max 1.0 GB | requires encryption')
  expect(await admin.tokens.list()).toMatchObject([{ requiresEncryption: true }, { requiresEncryption: true }])
  for (const user of tokens.map(as)) {
    await expect(user.names.publish('users/ana/a', 'plain')).rejects.toMatchObject({
      errorCode: 'name_encrypted',
      message: expect.stringContaining('--encrypt-to')
    })
    expect(await user.account.get()).toMatchObject({ names: 0, requiresEncryption: true })
  }
})

it("limits private links to the owner's names, and limits their number", async () => {
  const { admin, user } = await startServer()
  const [ana, ben] = [await user('ana'), await user('ben')]
  const { version: { cid, content } } = await ana.names.publish('users/ana/a', 'private')
  const { id, urlPath, ...link } = await ana.links.create({ cid })
  const { url } = await admin.json.request('GET', '/sharing') as { url: string }
  expect(link.url).toBe(url + urlPath)
  expect(await collect(ben.links.list())).toEqual([])
  await expect(ben.links.create({ cid })).rejects.toMatchObject({ code: 404 })
  await expect(ben.links.revoke(id)).rejects.toMatchObject({ code: 404 })
  expect(await (await fetch(url + urlPath)).text()).toBe('private')
  expect((await fetch(`${url}/ipfs/${content}`)).status).toBe(404)

  await Promise.allSettled(Array.from({ length: 105 }, async () => await ana.links.create({ cid })))
  expect(await collect(ana.links.list())).toHaveLength(100)
  await expect(ana.links.create({ cid })).rejects.toThrow('at most 100 links')
  await ana.links.revoke(id)
  expect((await fetch(url + urlPath)).status).toBe(404)
  await expect(ana.links.create({ cid })).rejects.toThrow('100 links per day')

  await ana.names.publish('users/ana/title', 'public', { share: true })
  const { version } = await ben.names.publish('users/ben/b', 'public')
  await expect(ben.links.create({ cid: version.cid })).rejects.toThrow(/this content is public$/)
})

it('syncs with an upload token, which never learns who has written a version', async () => {
  const { folder, admin, as } = await startServer()
  const [{ token }, name, home] = [await admin.tokens.create(grant), 'users/ana/team', await temporaryFolder()]
  const editor = as((await admin.tokens.create({ owner: 'editor', scopes: ['read', 'pin'] })).token)
  const sync = async (path: string) => {
    const env = { CLUSTER_CREDENTIALS: token, HOME: home }
    const result = await runInProcess(runClient, ['-c', folder, '--enc=json', 'sync', join(home, path), '-n', name], {
      env
    })
    expect(result.code, result.stderr).toBe(0)
    return result
  }
  await mkdir(join(home, 'one/sub'), { recursive: true })
  await writeFile(join(home, 'one/sub/a'), 'a')
  const seen: unknown[] = [await sync('one')]
  await editor.names.publish(name, { kind: 'edit', entries: [], move: [{ from: 'sub', to: 'moved' }] })
  seen.push(await sync('one'), await sync('two'))
  for (const path of ['one', 'two']) expect(await readFile(join(home, path, 'moved/a'), 'utf8')).toBe('a')
  expect((await admin.names.get(name))?.versions.map(({ writer }) => writer)).toEqual(['editor', 'ana'])

  const { names } = as(token)
  const refusal = await names.publish(name, 'x', { replaces: [] }).catch((error: unknown) => error)
  expect(refusal).toMatchObject({ heads: [{ name }] })
  seen.push(
    refusal,
    await names.get(name),
    await collect(names.list()),
    await names.unshare(name),
    await names.remove(name)
  )
  expect(JSON.stringify(seen)).not.toMatch(/writer|editor/)
})
