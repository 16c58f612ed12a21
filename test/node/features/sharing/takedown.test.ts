/** Tests denylists, `deny` and `erase` on one real server. */
import { mkdir, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { runClient } from '../../../../node/commands/client.ts'
import { collect } from '../../../contract/values.ts'
import { runInProcess } from '../../commands/run-in-process.ts'
import { temporaryFolder } from '../../temporary-folder.ts'
import { startServer, withLogin } from '../customers/server.ts'

const soon = { timeout: 20_000 }
const statusOf = async (url: string): Promise<number> => (await fetch(url, { method: 'HEAD' })).status

async function setUp (environment = {}) {
  const [server, home] = [await startServer({ ...withLogin, ...environment }), await temporaryFolder()]
  const { url } = await server.admin.json.request('GET', '/sharing') as { url: string }
  const run = async (...args: readonly string[]) =>
    await runInProcess(runClient, ['-c', server.folder, ...args], { env: { HOME: home } })
  const succeed = async (...args: readonly string[]): Promise<string> => {
    const { code, stdout, stderr } = await run(...args)
    expect(code, stderr).toBe(0)
    return stdout
  }
  async function write (folder: string, files: Readonly<Record<string, string>>): Promise<string> {
    await mkdir(join(home, folder), { recursive: true })
    for (const [path, text] of Object.entries(files)) await writeFile(join(home, folder, path), text)
    return join(home, folder)
  }
  return { ...server, home, url, run, succeed, write }
}

test('a denylist applies without a restart, and an unreadable one never exposes its content', async () => {
  const { admin, folder, url } = await setUp()
  const { version: { content } } = await admin.names.publish('page', 'text', { share: true })
  const [lists, page] = [join(folder, 'denylists'), `${url}/name/page`]
  const becomes = async (status: number) => await expect.poll(async () => await statusOf(page), soon).toBe(status)
  await becomes(200)
  await mkdir(lists)
  await writeFile(join(lists, 'a.deny'), `nonsense\n/ipfs/${content}\n`)
  await becomes(410)
  // It limits only what outsiders get.
  expect(await (await admin.names.read((await admin.names.publish('copy', 'text')).version)).text()).toBe('text')
  await writeFile(join(lists, 'b.deny'), `!/ipfs/${content}\n`)
  await becomes(200)
  await writeFile(join(lists, 'a.deny'), 'version: 2\n---\n')
  await rm(join(lists, 'b.deny'))
  await becomes(410)
  await writeFile(join(lists, 'c.deny'), 'version: 2\n---\n')
  await becomes(503)
  await rm(lists, { recursive: true })
  await becomes(200)
})

test('deny finds the file behind each kind of URL, and only an admin lifts it', async () => {
  const { admin, url, run, succeed, write } = await setUp({ CLUSTER_GATEWAY_SITEHOSTS: 'blog.test' })
  await succeed('publish', await write('site', { 'index.html': 'home', 'about.html': 'about' }), '--site=blog.test')
  const { current } = await admin.names.get('site:blog.test') ?? expect.unreachable()
  const { version } = await admin.names.publish('notes', [{ kind: 'file', path: 'a b', content: 'note' }])
  const { url: link = '' } = await admin.links.create(version)
  const page = `${url}/ipfs/${current.content}/about.html`
  for (
    const [target, path] of [
      ['https://blog.test/', 'index.html'],
      ['https://blog.test/about?a=b', 'about.html'],
      [page, 'about.html'],
      [`https://${current.content}.ipfs.example.org/about.html`, 'about.html'],
      [`${link}/a%20b`, 'a b'],
      ['notes/a b', 'a b']
    ] as const
  ) expect(await succeed('deny', target), target).toContain(`/${path}\n`)
  expect((await run('deny', 'https://other.test/a')).stderr).toContain('leads to no name')
  expect((await run('deny', 'notes/missing')).stderr).toContain('was not found')

  await succeed('unshare', 'site:blog.test')
  await succeed('share', 'site:blog.test')
  await succeed('name', 'mv', 'site:blog.test', 'about.html', 'moved.html', '--share')
  expect(await statusOf(`${url}/name/site:blog.test/moved.html`)).toBe(410)
  await succeed('deny', '--reason=second', 'site:blog.test/moved.html')
  const listed = await succeed('deny', '--list')
  expect(listed.match(/^Qm/gm)).toHaveLength(3)
  await succeed('deny', '--undo', /^(\w+) .*second$/m.exec(listed)?.[1] ?? '')
  expect(await statusOf(`${url}/name/site:blog.test/moved.html`)).toBe(200)
})

test('a denied file is also refused with the chunker of another name', async () => {
  const { admin, run, succeed, write } = await setUp()
  const content = 'forbidden '.repeat(100_000)
  await admin.names.publish('fixed', [{ kind: 'file', path: 'bad', content }])
  await succeed('deny', 'fixed/bad')
  const { code, stderr } = await run('publish', await write('copy', { bad: content }), '--name', 'copy')
  expect([code, stderr]).toEqual([2, expect.stringContaining('denied')])
})

test('an edit cannot make the files of a denied folder public again', async () => {
  const { url, run, succeed, write } = await setUp()
  await write('album/bad', { a: 'one' })
  await succeed('publish', await write('album', { good: 'two' }), '--name=album', '--share')
  await succeed('deny', 'album/bad')
  for (const paths of [['good', 'bad/good'], ['bad/a', 'a']]) {
    expect((await run('name', 'mv', 'album', ...paths, '--share')).stderr).toContain('has denied "bad"')
  }
  await succeed('name', 'mv', 'album', 'bad', 'moved', '--share')
  expect([await statusOf(`${url}/name/album/moved/a`), await statusOf(`${url}/name/album/good`)]).toEqual([410, 200])
  await succeed('name', 'rm', 'album', '--path=moved', '--share', '--allow-shrink')
})

test('erase removes a secret from old versions, rescued pins and the bin, and from nothing else', async () => {
  const { admin, run, succeed, write } = await setUp()
  const documents = await write('documents', { keep: 'first' })
  const publish = async () => await succeed('publish', documents, '--name=documents')
  await publish()
  for (const keep of ['second', 'third']) await write('documents', { secret: 'password', keep }).then(publish)
  await rm(join(documents, 'secret'))
  await publish()
  const other = await write('other', { secret: 'password', more: 'more' })
  const addAs = async (...args: string[]) => (await succeed('add', '-Q', '-r', other, ...args)).trim()
  const folder = await addAs('--name=other')

  const plan = await run('erase', 'documents/secret')
  expect(plan.stderr).toMatch(/erased too:\n {2}documents@\w+\/keep\n[^]*stays in other@[^]*confirmation required/)
  expect(await run('erase', '--yes', 'documents/secret')).toMatchObject({ code: 1 })
  expect((await admin.names.get('documents'))?.versions).toHaveLength(2)
  expect(await succeed('cat', 'documents/keep', 'other/secret')).toBe('thirdpassword')

  await succeed('rm', folder)
  await write('other', { more: 'changed' })
  await addAs('--name=documents.rescued-2027-01-01', '--metadata=pinswarm.rescued=true')
  const [, cid = ''] = /No machine has (\w+)/.exec(await succeed('erase', '--yes', `${folder}/secret`)) ?? []
  expect([await collect(admin.pins()), await collect(admin.removedPins())].map(({ length }) => length)).toEqual([2, 0])
  await expect(admin.get(cid, { timeout: 500 })).rejects.toThrow()
  await succeed('erase', '--list')
})

test('an operator erases a file with a hidden name without its key', async () => {
  const { admin, folder, home, run, succeed, write } = await setUp()
  const recipient = (await succeed('keygen', join(home, 'key'))).trim()
  await succeed('publish', await write('vault', { a: 'one', b: 'two' }), '--name=vault', `--encrypt-to=${recipient}`)
  const { current } = await admin.names.get('vault') ?? expect.unreachable()
  const node = await admin.get(current.content)
  const [first] = node.kind === 'directory' ? await collect(node.entries) : []
  const env = { HOME: await temporaryFolder() }
  const { code, stderr } = await runInProcess(runClient, ['-c', folder, 'erase', '--yes', String(first?.cid)], { env })
  expect(code, stderr).toBe(0)
  const results = await Promise.all(
    ['a', 'b'].map(async (path) => (await run('cat', `--identity=${join(home, 'key')}`, `vault/${path}`)).stdout)
  )
  expect(results.join('')).toMatch(/^(?:one|two)$/)
})

test('--name-prefix selects the names of a customer, except in pin set', async () => {
  const { admin, home, run, succeed, user } = await setUp()
  for (const owner of ['ana', 'ben']) await (await user(owner)).names.publish(`users/${owner}/a`, owner)
  await collect(admin.add('plain', { name: 'users/ana/plain' }))
  const filter = '--name-prefix=users/ana/'
  const namesIn = (text: string) => text.match(/users\/\w+\/\w+/g)?.toSorted()
  const all = ['users/ana/a', 'users/ana/plain']
  expect(namesIn(await succeed('pin', 'ls', filter))).toEqual(all)
  expect(namesIn(await succeed('pin', 'ls', filter, '--limit=1'))).toHaveLength(1)
  expect(namesIn(await succeed('pin', 'set', filter, '--expire-in=1h', '--dry-run'))).toEqual(['users/ana/plain'])
  await succeed('backup', join(home, 'backup'), filter)
  for (const owner of ['ana', 'ben']) await admin.names.remove(`users/${owner}/a`)
  expect(namesIn(await succeed('pin', 'restore', '--list', filter))).toEqual(['users/ana/a'])
  for (const args of [['pin', 'restore', '--since=1h'], ['restore', join(home, 'backup')]]) {
    expect(await run(...args, filter)).toMatchObject({ code: 0 })
    expect(await collect(admin.names.list())).toMatchObject([{ name: 'users/ana/a' }])
    await admin.names.remove('users/ana/a')
  }
})
