import { CID } from 'multiformats/cid'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { mkdir, rm, symlink, writeFile } from 'node:fs/promises'
import { createServer, request } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { expect, it, onTestFinished, vi } from 'vitest'
import { runClient } from '../../../../../node/commands/client.ts'
import { partialDownloadOf, partialPathIn } from '../../../../../node/folders/disk/partial.ts'
import { createApi } from '../../../../../src/api/api.ts'
import { loginWith } from '../../../../../src/api/auth/auth.ts'
import { tokenGate } from '../../../../../src/api/auth/token-gate.ts'
import { newToken } from '../../../../../src/api/auth/tokens.ts'
import { editRefused } from '../../../../../src/content/adder/folder-edit.ts'
import { seeded } from '../../../../src/cluster/test-cluster.ts'
import { serveApi } from '../../../http/serve-api.ts'
import { runInProcess } from '../../run-in-process.ts'
import { failure, publisher } from './publisher.ts'

it('uploads nothing for an unchanged folder, and only the file for a small change', async () => {
  const { publish, state, connector, names } = await publisher()
  // These long names make the folder a sharded directory.
  const many = Array.from({ length: 1000 }, (_, at) => [`many/${String(at).padEnd(240, '-')}`, `${at}`] as const)
  await publish({ ...Object.fromEntries(many), 'video/large': randomBytes(2e6), 'many/note': 'one' })
  const stored = async (): Promise<number> => Number((await connector.repoStat()).repoSize)
  const [before, requests, reads] = [await stored(), vi.spyOn(names, 'publish'), vi.spyOn(connector, 'blockGet')]

  expect(await publish()).toMatchObject({ changed: false, uploaded: { files: 0, bytes: 0 }, stderr: '' })
  expect(requests.mock.calls).toMatchObject([['docs', { kind: 'edit', remove: [] }, {}]])
  // The command reads only the root, which shows whether the name stores attributes.
  expect([(await state())?.versions.length, await stored(), reads.mock.calls.length]).toEqual([1, before, 1])

  expect(await publish({ 'many/note': 'two' })).toMatchObject({ changed: true, uploaded: { files: 1, bytes: 3 } })
  expect(await stored() - before).toBeLessThan(100_000)
  expect(await publish({}, '--full')).toMatchObject({ changed: false, uploaded: { files: 1002 } })
})

it('gives the same content as a full upload after random changes', async () => {
  const { publish, folder } = await publisher({ isBare: true })
  const random = seeded(45)
  // The last name is not valid UTF-8.
  const segment = (): string => ['a', '.b', 'c %+"\\\n', '\xe9'][Math.floor(random() * 4)] ?? ''
  await publish({ kept: 'kept' })
  for (let round = 0; round < 20; round++) {
    for (let change = 0; change < 4; change++) {
      const segments = Array.from({ length: 1 + Math.floor(random() * 3) }, segment)
      const pathOf = (depth: number): Buffer => Buffer.from(join(folder, ...segments.slice(0, depth)), 'latin1')
      for (let depth = 1; depth < segments.length; depth++) {
        await mkdir(pathOf(depth), { recursive: true }).catch(async () =>
          await rm(pathOf(depth)).then(() => mkdir(pathOf(depth)))
        )
      }
      const [path, kind] = [pathOf(segments.length), random()]
      await rm(path, { recursive: true, force: true })
      if (kind < 0.4) await writeFile(path, Buffer.alloc(kind < 0.1 ? 300_000 : change, round))
      else if (kind < 0.6) await mkdir(path)
      else if (kind < 0.8) await symlink(`target ${round}`, path)
    }
    expect((await publish({}, '--allow-shrink')).stderr).toBe('')
    expect((await publish({}, '--full')).changed, `round ${round}`).toBe(false)
  }
})

it('refuses an empty or shrunken folder, and displaces nothing', async () => {
  const { run, publish, folder, state } = await publisher()
  await mkdir(join(folder, 'mount'))
  expect(await run('publish', folder, '-n', 'docs')).toMatchObject(failure('has no files'))
  expect(await state()).toBeUndefined()
  await publish({ large: randomBytes(5000), small: 'small' })
  const before = await state()
  for (const [file, code] of [['large', 2], ['small', 1]] as const) {
    await rm(join(folder, file))
    for (const flags of [[], ['--full']]) {
      expect(await run('publish', folder, '-n', 'docs', ...flags)).toMatchObject(failure('--allow-shrink', code))
    }
  }
  expect(await state()).toEqual(before)
  expect((await publish({}, '--allow-shrink')).changed).toBe(true)
})

it('keeps dotfiles in a private version, and never shares them by accident', async () => {
  const { run, succeed, publish, folder } = await publisher()
  const files = async (name: string) => (await succeed('ls', '-r', name)).match(/(?<=^[\w.:]+\/)\S*[^\s/](?= )/gm)
  const secret = await publish({
    'index.html': randomBytes(2000),
    '.env': 's',
    'app/.git/config': 's',
    '.well-known/a': 'a',
    '.htaccess': 'h'
  })
  expect(await files('docs')).toHaveLength(5)
  expect(await run('publish', secret.version.content, '--site', 'example.com')).toMatchObject(failure('is hidden', 2))

  const { stdout, stderr } = await run('publish', folder, '--site', 'Example.com')
  expect(stdout).toContain('\nhttps://example.com/\n')
  expect(stderr).toContain('Skipped hidden files: .env, .htaccess, app/.git/\n')
  expect(stderr).not.toContain('no index.html')
  expect((await run('publish', `${folder}/.well-known`, '--site', 'a.example')).stderr).toContain('has no index.html')
  expect(await files('site:example.com')).toEqual(['.well-known/a', 'index.html'])

  await publish({}, '--share', '--allow-hidden', '.htaccess')
  expect((await publish({}, '--share')).changed).toBe(false)
  expect(await files('docs')).toEqual(['.htaccess', '.well-known/a', 'index.html'])
  expect(await run('publish', folder, '-n', 'docs')).toMatchObject(failure('--share', 2))
  expect(await run('name', 'rollback', 'docs', secret.id, '--share')).toMatchObject(failure('is hidden', 2))

  await publish({}, '--share', '--exclude', '.htaccess')
  await succeed('name', 'set', 'docs', '--share', '--deny-hidden', '.htaccess')
  expect((await publish({}, '--share')).stderr).toContain('.htaccess')
})

it('skips sockets, follows a link to the source, and publishes a single file', async () => {
  const { succeed, publish, folder } = await publisher()
  const socket = createServer().listen(join(folder, 'socket'))
  onTestFinished(() => void socket.close())
  await once(socket, 'listening')
  expect((await publish({ a: 'one' })).stderr).toContain('skipped sockets, FIFOs and devices: socket')
  await symlink('a', join(folder, 'link'))
  expect(await succeed('publish', join(folder, 'link'), '-n', 'file')).toContain('Uploaded 1 file')
  expect(await succeed('publish', join(folder, 'a'), '-n', 'file')).toMatch(/^file is unchanged.*\n$/)
  expect(await succeed('cat', 'file')).toBe('one')
  await succeed('publish', folder, '-n', 'file')
  expect(await succeed('cat', 'file/a')).toBe('one')
})

it('skips the temporary files of get, but no other file that ends in .partial', async () => {
  const { folder, write, publish, run, succeed } = await publisher()
  const own = ['.pinswarm-notes.partial', 'download-202401011200.partial', 'film.mkv.partial']
  // The first two are names that 0.6.0 has left.
  const temporary = [
    '.pinswarm-4711-0123456789ab.partial',
    'download-89abcdef-4711-0123456789ab.partial/a',
    partialPathIn('.'),
    partialDownloadOf('photos', 'origin')
  ]
  await write(Object.fromEntries([...own, ...temporary].map((path) => [path, 'text'])))
  const warning = 'skipped the temporary files of an unfinished "get": '
  expect(await publish()).toMatchObject({ uploaded: { files: 3 }, stderr: expect.stringContaining(warning) as string })
  expect(await run('name', 'put', 'docs', folder, 'copy')).toMatchObject(failure(warning, 0))
  const added = await run('add', '-r', '-H', folder)
  expect(added).toMatchObject(failure(warning, 0))
  for (const listing of [added.stdout, await succeed('ls', 'docs/'), await succeed('ls', 'docs/copy')]) {
    expect(listing.match(/[^\s/]+\.partial/g)?.sort()).toEqual(own)
  }
  expect((await run('add', join(folder, temporary[0] ?? ''))).stdout).toContain(temporary[0])
})

it('says that add has stored only the link if its argument is a symbolic link', async () => {
  const { folder, write, run } = await publisher()
  await write({ 'photos/a': 'text' })
  await symlink('photos', join(folder, 'link'))
  await symlink('absent', join(folder, 'photos/broken'))
  expect(await run('add', '-r', join(folder, 'link'))).toMatchObject({
    code: 0,
    stderr: expect.stringMatching(/link is a symbolic link, so only the link was stored.* add -r \S+photos\n/) as string
  })
  expect(await run('add', join(folder, 'photos/broken'))).toMatchObject(failure('Its target cannot be read', 0))
  expect((await run('add', '-r', join(folder, 'photos'))).stderr).not.toContain('symbolic link')
})

it('publishes a path in the cluster, and an /ipns/ path up to a size', async () => {
  const { run, succeed, publish, connector } = await publisher()
  const { version: { content } } = await publish({ a: 'one', large: randomBytes(2000) })
  await succeed('publish', `${content}/a`, '-n', 'part')
  vi.spyOn(connector, 'resolve').mockResolvedValue(CID.parse(content))
  const follow = ['publish', '/ipns/docs.test', '-n', 'mirror', '--max-size']
  expect(await run(...follow, '1kB')).toMatchObject(failure('larger than max-size', 2))
  await succeed(...follow, '3kB')
  expect(await succeed('cat', 'part', 'mirror/a')).toBe('oneone')
})

it.runIf(process.platform === 'linux')('fails without a retry if a file cannot be read', async () => {
  const { run, state } = await publisher()
  // Reading the start of this file fails even for root.
  expect(await run('publish', '/proc/self/mem', '-n', 'docs')).toMatchObject({
    code: 1,
    stderr: expect.stringMatching(/^error: read .*\n$/) as string
  })
  expect(await state()).toBeUndefined()
})

it('uploads everything if the edit is refused, or the current version cannot be read', async () => {
  const { publish, names, connector } = await publisher()
  await publish({ a: 'one', b: 'b' })
  vi.spyOn(names, 'publish').mockRejectedValueOnce(editRefused('no holder'))
  expect(await publish()).toMatchObject({ uploaded: { files: 2 }, stderr: failure('is incomplete').stderr })
  vi.spyOn(connector, 'blockGet').mockRejectedValue(new Error('lost'))
  expect(await publish({ a: 'two' })).toMatchObject({
    uploaded: { files: 2 },
    stderr: failure('cannot be read').stderr
  })
})

it('compares again if the name changes during the run', async () => {
  const { publish, names, succeed } = await publisher()
  const { id } = await publish({ a: 'one', b: 'one', c: 'one' })
  await publish({ a: 'two' })
  vi.spyOn(names, 'publish').mockImplementationOnce(async (...args) => {
    await succeed('name', 'rollback', 'docs', id)
    return await names.publish(...args)
  })
  expect(await publish({ b: 'two' })).toMatchObject({
    uploaded: { files: 2 },
    stderr: failure('in the meantime').stderr
  })
  expect(await succeed('cat', 'docs/a', 'docs/b')).toBe('twotwo')
})

it('repeats a request whose response was lost, and creates one version', async () => {
  const { publish, port, state } = await publisher()
  await publish({ a: 'one' })
  const posts: unknown[] = []
  const proxy = createServer((incoming, outgoing) => {
    const { method, url: path, headers } = incoming
    const isLost = method === 'POST' && path?.startsWith('/names/') === true && posts.push(path) === 1
    incoming.pipe(request({ host: '127.0.0.1', port, method, path, headers }, (response) => {
      if (isLost) outgoing.destroy()
      else response.pipe(outgoing.writeHead(response.statusCode ?? 0, response.headers))
    }))
  }).listen(0, '127.0.0.1')
  onTestFinished(() => proxy.close().closeAllConnections())
  await once(proxy, 'listening')
  const { changed } = await publish({ a: 'two' }, '--host', `127.0.0.1:${(proxy.address() as AddressInfo).port}`)
  expect([changed, posts, (await state())?.versions.length]).toEqual([true, [posts[0], posts[0]], 2])
})

it('deploys a site with a token that cannot read', async () => {
  const { peer, routes, folder, write, state } = await publisher()
  const { token, record } = await newToken({ owner: 'ci', scopes: ['pin', 'share'], namePrefix: 'site:example.com' }, 0)
  const tokens = tokenGate({ find: async () => record })
  const { host } = await serveApi(createApi(peer, { routes, login: loginWith({ root: 'password' }), tokens }))
  const deploy = async (...args: string[]) =>
    await runInProcess(runClient, ['--host', host, '--force-http', 'publish', folder, '--site', ...args], {
      env: { CLUSTER_CREDENTIALS: token }
    })
  for (const text of ['one', 'two']) {
    await write({ 'index.html': text, other: 'same' })
    expect(await deploy('example.com', '--wait')).toMatchObject(failure('scope read'))
    expect((await deploy('example.com')).stdout).toContain('Uploaded 2 files (7 B).\nhttps://example.com/\n')
  }
  expect((await state('site:example.com'))?.versions).toHaveLength(2)
  expect(await deploy('example.org')).toMatchObject(failure('forbidden', 2))
})

it('explains invalid arguments, and a peer without names', async () => {
  const { run, peer, folder } = await publisher()
  for (
    const [message, ...args] of [
      ['--name or --site', folder],
      ['--name or --site', folder, '-n', 'a', '--site', 'example.com'],
      ['without a scheme', folder, '--site', 'https://example.com'],
      ['is empty', '', '-n', 'a'],
      ['no such file', join(folder, 'missing'), '-n', 'a'],
      ['--max-size 500MB', '/ipns/docs.test', '-n', 'a'],
      ['must be a size', 'bafkqaaa', '-n', 'a', '--max-size', 'much'],
      ['only to a folder', 'bafkqaaa', '-n', 'a', '--exclude', 'secret']
    ] as const
  ) expect(await run('publish', ...args)).toMatchObject(failure(message))
  const { host } = await serveApi(createApi(peer))
  for (const args of [['publish', folder, '-n', 'a'], ['name', 'ls'], ['name', 'rm', 'a']]) {
    expect(await run(...args, '--host', host)).toMatchObject(failure('Go IPFS Cluster or an older pinswarm'))
  }
})
