/** Tests the commands with an upload token, against simulated servers. */
import { join } from 'node:path'
import { describe, expect, it, vi } from 'vitest'
import { createApi } from '../../../../src/api/api.ts'
import { loginWith } from '../../../../src/api/auth/auth.ts'
import { tokenGate } from '../../../../src/api/auth/token-gate.ts'
import { newToken } from '../../../../src/api/auth/tokens.ts'
import { accountRoutes } from '../../../../src/api/routes/account.ts'
import { nameRoutes } from '../../../../src/api/routes/names.ts'
import { replicationRoutes } from '../../../../src/api/routes/replication.ts'
import type { ClusterPeer } from '../../../../src/cluster/peer.ts'
import { FragileStore } from '../../../chaos/simulation/fragile-store.ts'
import { Family, Person, textsIn } from '../../folders/family.ts'
import { LiveDisk } from '../../folders/live-disk.ts'
import { serveApi } from '../../http/serve-api.ts'
import { temporaryFolder } from '../../temporary-folder.ts'
import type { RunResult } from '../run-in-process.ts'

const name = 'users/ana/docs'

class Customer extends Person {
  override async run (...args: string[]): Promise<RunResult> {
    return await super.run('--force-http', ...args)
  }

  override async publish (...flags: string[]): Promise<string> {
    return await this.succeed('publish', this.folder, '--name', name, ...flags)
  }

  override async update (...flags: string[]): Promise<string> {
    return await this.succeed('get', '--update', name, '-o', `${this.folder}/.`, ...flags)
  }

  async account (): Promise<{ readonly names: number, readonly versions: number, readonly today: { bytes: number } }> {
    return JSON.parse(await this.succeed('--enc', 'json', 'account')) as Awaited<ReturnType<Customer['account']>>
  }
}

/** Without `hasAccount`, the server lacks the routes of the account, as pinswarm 0.6.0 does. */
async function setUp ({ hasAccount = true, maxBytes = 1e7 } = {}) {
  const family = await Family.start()
  const { peer, ipfs: { replication }, disk, life, clock } = family.member(0)
  const { token, record } = await newToken({ owner: 'ana', scopes: ['publish'], maxBytes }, 0)
  const account = accountRoutes(
    { ...(peer as ClusterPeer).context, store: new FragileStore(disk, life), clock },
    replication.inventory
  )
  const { host } = await serveApi(createApi(peer, {
    login: loginWith({ root: 'password' }),
    tokens: tokenGate({ find: async () => record }),
    routes: [...nameRoutes, ...replicationRoutes(replication), ...hasAccount ? account : []],
    clock: family.script.cluster.clock
  }))
  const server = family.hosts.push(host) - 1
  async function computer (): Promise<Customer> {
    const person = new Customer(family, await temporaryFolder(), server)
    Object.assign(person.env, { CLUSTER_CREDENTIALS: token })
    return person
  }
  const keyFile = join(await temporaryFolder(), 'key')
  const ana = await computer()
  const recipient = (await ana.run('keygen', keyFile)).stdout.trim()
  /** Returns the flags that write and read a name. */
  const flagsFor = (kind: string) =>
    kind === 'encrypted' ? { write: ['--encrypt-to', recipient], read: ['-i', keyFile] } : { write: [], read: [] }
  return { family, computer, ana, flagsFor }
}

it('accepts --force-http after the command, and needs it for plain HTTP', async () => {
  const { family, ana } = await setUp()
  const person = new Person(family, await temporaryFolder(), family.hosts.length - 1)
  Object.assign(person.env, ana.env)
  expect(await person.run('account')).toMatchObject({ code: 1, stderr: expect.stringContaining('add --force-http') })
  expect(await person.succeed('account', '--force-http')).toContain('You have no files')
})

it('restores a path, and keeps the earlier content of a file that cannot be read', async () => {
  const [{ family, ana }, disk] = [await setUp(), new LiveDisk()]
  await ana.write({ a: 'one', b: 'one' })
  await ana.publish()
  await ana.write({ a: 'two', b: 'two', c: 'two' })
  disk.deny(join(ana.folder, 'b'))
  expect(await ana.run('publish', ana.folder, '--name', name, '--full')).toMatchObject({ code: 1 })
  await family.wait(5000)
  await ana.succeed('name', 'restore', `${name}/a`)
  expect(await family.files(name)).toEqual({ a: 'one', b: 'one', c: 'two' })
})

it('shows the account, and waits for the copies', async () => {
  const { family, ana } = await setUp()
  expect(await ana.succeed('account')).toContain('You have no files')
  await ana.write({ a: 'one' })
  const put = (path: string) => ['name', 'put', name, join(ana.folder, 'a'), path, '--wait']
  for (const path of ['a', 'in/b']) await ana.succeed(...put(path))
  expect(await ana.succeed('account'))
    .toContain('Your files are safe.\n\nAccount  ana\nStored   131 kB of 10.0 MB, in 1 name with 2 versions\n')
  expect(JSON.parse(await ana.succeed('--enc', 'json', 'account')))
    .toMatchObject({ bytes: 131_072, max_bytes: 1e7, today: { uploads: 2 }, not_safe: [] })

  await family.disconnect(1)
  expect(await ana.run('account')).toMatchObject({
    code: 4,
    stdout: expect.stringContaining('too few copies') as string
  })
  const { code, stderr } = await ana.run(...put('c'), '--wait-timeout', '300ms')
  expect(code, stderr).toBe(62)
  for (const secret of [family.member(1).id.toString(), family.member(1).name]) expect(stderr).not.toContain(secret)
})

it('shows the account as the status', async () => {
  const { ana } = await setUp()
  await ana.write({ a: 'one' })
  await ana.publish('--wait')
  const account = await ana.succeed('account')
  for (const flags of [[], ['--summary'], ['--all']]) expect(await ana.succeed('status', ...flags)).toBe(account)
  expect(JSON.parse(await ana.succeed('--enc', 'json', 'status'))).toEqual(await ana.account())
  expect(await ana.succeed('status', name)).toBe(`${name} is safe\n`)
  for (const args of [['users/ben/docs'], ['--filter', 'error']]) {
    const { code, stdout } = await ana.run('status', ...args)
    expect([code > 0, stdout]).toEqual([true, ''])
  }
})

describe.each(['plain', 'encrypted'])('a folder that is %s', (kind) => {
  const large = 'large'.repeat(40_000)

  it.each([[[]], [['--merge']]])('uploads only its changes with the flags %j', async (flags: string[]) => {
    const { ana, computer, flagsFor } = await setUp()
    const [{ write, read }, other] = [flagsFor(kind), await computer()]
    await ana.write({ 'in/large': large, a: 'one', gone: 'two' })
    await ana.publish('--wait', ...write, ...flags)
    await other.succeed('get', name, '-o', other.folder, ...read)
    const first = await ana.account()
    for (const each of [ana, other]) expect(await each.publish('--wait')).toContain('is unchanged')
    expect(await ana.account()).toEqual(first)

    await ana.write({ a: 'changed', gone: null })
    expect(await ana.publish('--dry-run')).toContain('0 added, 1 changed, 1 removed')
    expect(await ana.publish('--wait')).toContain('Uploaded 1 file (7 B)')
    const second = await ana.account()
    expect([second.versions, second.today.bytes - first.today.bytes < 2000]).toEqual([2, true])
    expect(await other.update(...read)).toContain('replaced a\n')
    expect(other.files).toEqual({ 'in/large': large, a: 'changed', gone: 'two' })
    expect(await other.succeed('cat', `${name}/a`, ...read)).toBe('changed')
  })

  it("keeps another computer's files in a name of their own", async () => {
    const { ana, computer, flagsFor } = await setUp()
    const [{ write, read }, other] = [flagsFor(kind), await computer()]
    await ana.write({ a: 'one', large })
    await ana.publish(...write)
    await other.write({ a: 'edited', 'in/b': 'two' })
    if (kind === 'encrypted') await other.succeed('name', 'unlock', name, ...read)
    const put = async () => await other.succeed('name', 'put', name, `${other.folder}/.`, ...write)
    await put()
    expect(await ana.publish('--dry-run')).toContain('To be kept in')
    const [, rescued = ''] = /2 files that this folder never had\. Kept in (\S+):/.exec(await ana.publish()) ?? []
    for (const [source, files] of [[rescued, other.files], [name, ana.files]] as const) {
      const copy = join(await temporaryFolder(), 'copy')
      await ana.succeed('get', source, '-o', copy, ...read)
      expect(textsIn(copy)).toEqual(files)
    }
    // Each encryption of a file has other bytes.
    await put()
    expect(await ana.publish()).toContain(kind === 'plain' ? `Already kept in ${rescued}:` : `Kept in ${rescued}-2:`)
  })
})

it.each(['plain', 'encrypted'])('publishes a single file that is %s without naming its CID', async (kind) => {
  const { ana, flagsFor } = await setUp()
  const { write, read } = flagsFor(kind)
  const publish = async (...flags: string[]) =>
    await ana.succeed('publish', join(ana.folder, 'a'), '--name', name, ...write, ...flags)
  await ana.write({ a: 'one' })
  await publish()
  const first = await ana.account()
  expect(await publish()).toContain('is unchanged')
  expect(await ana.account()).toEqual(first)
  expect(await publish('--preserve-mode=false', '--full')).toContain('Uploaded 1 file')
  await ana.write({ a: 'two' })
  await publish('--wait')
  expect(await ana.succeed('cat', name, ...read)).toBe('two')
})

it("publishes nothing if another computer's files do not fit into the quota", async () => {
  const { ana, computer } = await setUp({ maxBytes: 400_000 })
  const other = await computer()
  await ana.write({ a: 'one' })
  await ana.publish()
  await other.write({ b: 'b'.repeat(200_000) })
  await other.succeed('name', 'put', name, join(other.folder, 'b'))
  const { code, stderr } = await ana.run('publish', ana.folder, '--name', name, '--allow-shrink')
  expect([code, stderr]).toEqual([1, expect.stringMatching(/nothing was published.*quota.*--merge/s)])
  expect(await ana.account()).toMatchObject({ names: 1, versions: 2 })
  expect(await ana.succeed('cat', `${name}/b`)).toHaveLength(200_000)
})

it('sends an unchanged folder if the account cannot confirm its copies', async () => {
  const { family, ana } = await setUp()
  await ana.write({ a: 'one' })
  await ana.publish('--wait')
  const check = vi.spyOn(family.member(0).ipfs.replication.inventory, 'check').mockRejectedValue(new Error('failed'))
  await ana.publish()
  check.mockRestore()
  expect(await ana.account()).toMatchObject({ versions: 1, today: { uploads: 2 } })
})

it('lists its own names and their folders', async () => {
  const { ana } = await setUp()
  expect(await ana.succeed('ls')).toContain('No files yet')
  await ana.write({ 'a/b %/c': 'one', top: 'three' })
  await ana.publish('--wait')
  const names = async (...args: string[]) => (await ana.succeed('ls', ...args)).match(/^users\/.*?(?= {2})/gm)
  expect(await names()).toEqual([name])
  expect(await names(name)).toEqual([`${name}/a/`, `${name}/top`])
  expect(await names('-r', `${name}/a`)).toEqual([`${name}/a/b %/`, `${name}/a/b %/c`])
  expect(await names('-r', '--search', 'top')).toEqual([`${name}/top`])
  expect(JSON.parse(await ana.succeed('--enc', 'json', 'ls', `${name}/top`)))
    .toMatchObject({ kind: 'file', size: 5, state: 'safe', copies: null })
  for (const other of ['users/ben/docs', `${name}/missing`]) expect((await ana.run('ls', other)).code).not.toBe(0)
})

it('moves and removes paths', async () => {
  const { ana, computer } = await setUp()
  await ana.write({ 'a/b': 'one', gone: 'two' })
  await ana.succeed('publish', ana.folder, '--name', name)
  await ana.succeed('name', 'mv', name, 'a/b', 'c/d')
  await ana.succeed('name', 'rm', name, '--path', 'gone')
  const other = await computer()
  await other.succeed('get', name, '-o', other.folder)
  expect(other.files).toEqual({ 'c/d': 'one' })
  expect(await ana.succeed('name', 'rm', name, '--yes')).not.toContain('To undo')
})

it('uploads everything to a server without accounts, and says that it has none', async () => {
  const { ana } = await setUp({ hasAccount: false })
  await ana.write({ a: 'one', b: 'two' })
  await ana.publish()
  await ana.write({ a: 'three' })
  expect(await ana.publish()).toContain('Uploaded 2 files')
  expect((await ana.run('publish', ana.folder, '--name', name, '--wait')).stderr).toContain('0.7.0 or later')
  expect((await ana.run('account')).stderr).toContain('0.7.0 or later')
})
