/** Tests that `join` permanently moves a peer to another cluster. */
import type { ChildProcess } from 'node:child_process'
import { spawn } from 'node:child_process'
import { mkdtemp, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest'
import { runService } from '../../../../node/commands/service/program.ts'
import { runStart } from '../../../../node/commands/service/start-program.ts'
import { lockFolder } from '../../../../node/folder/lock.ts'
import { freePort } from '../../../ports.ts'
import { end, programPath } from '../../../processes.ts'
import type { RunResult } from '../run-in-process.ts'
import { runInProcess } from '../run-in-process.ts'

/** The CID of the first pin in the Go implementation's state export. */
const cid = 'bafkreibm6jg3ux5qumhcn2b3flc3tyu6dmlb4xa7u5bf44yegnrjhc4yeq'
const member = '/ip4/127.0.0.1/tcp/9096/p2p/12D3KooWRWTQEAfTUiRJnXDJ3gH6NP7jqgwFYSzrVmwKLMzV4Cay'
const secret = 'cd'.repeat(32)

let home = ''
beforeEach(async () => {
  home = await mkdtemp(join(tmpdir(), 'pinswarm-join-'))
})
afterEach(async () => {
  await rm(home, { recursive: true, force: true })
})

interface RunOptions {
  readonly env?: Readonly<Record<string, string>>
  readonly stdin?: string
}
const service = async (name: string, args: readonly string[], { env, stdin }: RunOptions = {}): Promise<RunResult> =>
  await runInProcess(runService, args, { env: { IPFS_CLUSTER_PATH: join(home, name), ...env }, stdin })
const configOf = async (name: string) =>
  JSON.parse(await readFile(join(home, name, 'service.json'), 'utf8')) as {
    cluster: { secret: string, peer_addresses: readonly string[], follower_mode?: boolean },
    consensus: { crdt: { cluster_name: string, trusted_peers: readonly string[] } },
    datastore: { leveldb?: { folder?: string } }
  }
/** Returns the invitation that `invite` prints as the argument of `join`. */
const invitation = async (name: string, ...args: string[]): Promise<string> =>
  /ipfs-cluster-service join (\S+)/.exec((await service(name, ['invite', ...args])).stdout)?.[1] ?? ''
const listen = (port: number): Readonly<Record<string, string>> => ({
  CLUSTER_LISTENMULTIADDRESS: `/ip4/127.0.0.1/tcp/${port}`
})

/** Initializes a peer with one pin. */
async function withPin (name: string): Promise<void> {
  await service(name, ['init', '--ipfs', 'helia'])
  const [line = ''] = (await readFile(join(import.meta.dirname, '../../../vectors/wire/state-export.jsonl'), 'utf8'))
    .split(
      '\n'
    )
  expect((await service(name, ['state', 'import', '-f'], { stdin: line })).code).toBe(0)
}

describe('the default copies', () => {
  const factors = (min: number, max: number) => ({
    cluster: { replication_factor_min: min, replication_factor_max: max }
  })
  /** Returns the invitation of `a` with another value for the copies. */
  async function invitationWith (c: unknown): Promise<string> {
    const fields = JSON.parse(Buffer.from(await invitation('a'), 'base64url').toString()) as object
    return Buffer.from(JSON.stringify({ ...fields, c })).toString('base64url')
  }

  test.each(['crdt', 'raft'])('are adopted with %s, if the invitation has them', async (consensus) => {
    await service('a', ['init', '--copies', '2-3', '--consensus', consensus], { env: listen(9196) })
    for (const name of ['b', 'c']) await service(name, ['init', '--copies', '1'])
    expect((await service('b', ['join', '-y', await invitation('a')])).stderr).toContain('default copies: 1 -> 2-3')
    expect((await service('c', ['join', '-y', await invitationWith(undefined)])).code).toBe(0)
    expect([await configOf('b'), await configOf('c')]).toMatchObject([factors(2, 3), factors(1, 1)])
  })

  test('of a member or of the environment are kept, and invalid ones are refused', async () => {
    await service('a', ['init', '--copies', '2'], { env: listen(9196) })
    await service('b', ['join', await invitation('a')])
    expect((await service('b', ['join', await invitationWith([1, 1])])).stderr).toContain('Nothing was changed')
    const env = { CLUSTER_REPLICATIONFACTORMIN: '4', CLUSTER_REPLICATIONFACTORMAX: '5' }
    await service('c', ['join', await invitation('a')], { env })
    expect([await configOf('b'), await configOf('c')]).toMatchObject([factors(2, 2), factors(4, 5)])
    for (const copies of [[3, 2], [0, 1], [-1, 2], [1, 2 ** 31]]) {
      expect((await service('d', ['join', await invitationWith(copies)])).stderr).toContain('invalid number of copies')
    }
    expect(await readdir(home)).not.toContain('d')
  })
})

describe('join', () => {
  test('offers to make a trusted server portable, and does so with --portable', async () => {
    await service('a', ['init'], { env: listen(9196) })
    expect((await service('b', ['join', await invitation('a')])).stderr).toContain('settings set portable=on')
    expect(await configOf('b')).not.toHaveProperty('cluster.portable')
    for (const name of ['b', 'c']) {
      const { stderr } = await service(name, ['join', '-y', '--portable', await invitation('a')])
      expect(stderr).not.toContain('portable=on')
      expect(await configOf(name)).toHaveProperty('cluster.portable', true)
    }
    expect((await service('d', ['join', '--portable', await invitation('a', '--role', 'reader')])).stderr)
      .toContain('--portable has no effect')
  })

  test('creates a new peer from an invitation', async () => {
    await service('a', ['init'], { env: { ...listen(9196), CLUSTER_CRDT_CLUSTERNAME: 'photos' } })
    const { code, stderr } = await service('b', ['join', await invitation('a')])
    expect([code, stderr]).toEqual([0, expect.stringContaining('Joined photos') as string])
    const [a, b] = [await configOf('a'), await configOf('b')]
    expect(b).toMatchObject({
      cluster: {
        secret: a.cluster.secret,
        peer_addresses: [expect.stringMatching(/^\/ip4\/127\.0\.0\.1\/tcp\/9196\/p2p\//) as string]
      },
      consensus: { crdt: { cluster_name: 'photos', trusted_peers: ['*'] } }
    })
    expect((await readFile(join(home, 'b/peerstore'), 'utf8')).trim()).toBe(b.cluster.peer_addresses[0])
    expect((await service('b', ['join', await invitation('a')])).stderr).toContain(
      'is already in photos. Nothing was changed'
    )
    const mail = `Hi, come in:\n> ${(await invitation('a')).replaceAll(/.{70}/g, '$&\n> ')}\nSee you`
    expect((await service('d', ['join', '-'], { stdin: mail })).stderr).toContain('Joined photos')
    const reader = await service('c', ['join', '-'], {
      stdin: `${await invitation('a', '--role', 'reader', '--no-secret')}\n${secret}\n`
    })
    expect(reader.code, reader.stderr).toBe(0)
    expect((await configOf('c')).cluster).toMatchObject({ secret, follower_mode: true })
  })

  test('lists the changes to an existing peer, applies them after confirmation and keeps a backup', async () => {
    await withPin('b')
    const before = await readFile(join(home, 'b/service.json'), 'utf8')
    const declined = await service('b', ['join', member], { stdin: `${secret}\nn\n` })
    expect(declined.code).toBe(1)
    for (const text of ['cluster.secret\n', member, 'the pinset with 1 file.', 'nothing was changed']) {
      expect(declined.stderr).toContain(text)
    }
    expect(declined.stdout).toMatch(/Continue\? \[y\/n\]: $/)
    expect(await readFile(join(home, 'b/service.json'), 'utf8')).toBe(before)

    const done = await service('b', ['join'], { stdin: `${member}\n${secret}\ny\n` })
    expect(done.code, done.stderr).toBe(0)
    expect(done.stdout + done.stderr).not.toContain(secret)
    expect(await configOf('b')).toMatchObject({ cluster: { secret }, datastore: { leveldb: { folder: 'leveldb-2' } } })
    const backup = join(home, 'b/before-join-1')
    expect((await readdir(backup)).toSorted()).toEqual(['peerstore', 'pins.json', 'service.json'])
    expect(await readFile(join(backup, 'service.json'), 'utf8')).toBe(before)
    if (process.platform !== 'win32') expect((await stat(join(backup, 'service.json'))).mode & 0o077).toBe(0)
    expect(await readFile(join(backup, 'pins.json'), 'utf8')).toContain(cid)
    // The new pinset is empty, and the old store is intact.
    expect((await service('b', ['state', 'export'])).stdout).toBe('')
    expect((await service('b', ['state', 'export'], { env: { CLUSTER_LEVELDB_FOLDER: 'leveldb' } })).stdout).toContain(
      cid
    )
    // `--drop-pins` must still find the pins of the original cluster after the peer has joined yet another cluster.
    expect((await service('b', ['join', '--yes', '--cluster-name', 'third', member], { stdin: secret })).code).toBe(0)
    expect((await service('b', ['join', '--drop-pins'])).stderr).toContain(
      'content of the previous files will be unpinned'
    )
  })

  test('refuses to run while the peer is running, or if the old pinset would leak into the new cluster', async () => {
    await withPin('b')
    const lock = await lockFolder(join(home, 'b'))
    expect(await service('b', ['join'], { stdin: `${member}\n${secret}\ny\n` })).toMatchObject({
      code: 1,
      stdout: '',
      stderr: expect.stringContaining(
        `a server is running in ${join(home, 'b')}. Stop it first, with Ctrl-C or \`npm start -s -- -c ${
          join(home, 'b')
        } autostart off\``
      ) as string
    })
    await lock.release()
    expect(
      (await service('b', ['join', '--yes', member], { stdin: secret, env: { CLUSTER_LEVELDB_FOLDER: 'leveldb' } }))
        .stderr
    ).toContain('CLUSTER_LEVELDB_FOLDER is set')
    expect((await service('b', ['join', '--keep-pins'])).stderr).toContain('no files from a previous cluster')
    expect((await service('b', ['join', '--keep-pins', '--drop-pins', member])).stderr).toContain(
      'cannot be used together'
    )
    await writeFile(join(home, 'b/service.json'), '{"source": "http://127.0.0.1:1/x"}')
    expect((await service('b', ['join', member])).stderr).toContain('Change that configuration instead')
  })

  test('rejects an invalid invitation without echoing it', async () => {
    for (const text of [secret, 'join=eyJ', '/ip4/127.0.0.1/tcp/9096', 'https://dash.example/']) {
      const { code, stderr } = await service('b', ['join', text])
      expect([code, stderr]).toEqual([1, expect.stringMatching(/^error joining: /) as string])
      expect(stderr).not.toContain(secret)
    }
    expect((await service('b', ['join', '-'])).stderr).toContain('no invitation given')
    expect(await readdir(home)).toEqual([])
  })

  test('warns about environment variables that override the new cluster settings, and does not start the peer', async () => {
    const env = { CLUSTER_SECRET: 'ab'.repeat(32) }
    expect((await service('b', ['join', member], { stdin: secret, env })).stderr).toMatch(
      /will override service\.json at the next start: CLUSTER_SECRET\./
    )
    expect((await service('b', ['join', '--yes', member], { stdin: secret, env: { CLUSTER_SECRET: secret } })).stderr)
      .not.toContain('override')
    const started = await runInProcess(runStart, ['join', member], {
      stdin: secret,
      env: { IPFS_CLUSTER_PATH: join(home, 'c'), ...env }
    })
    expect(started).toMatchObject({
      code: 1,
      stderr: expect.stringContaining(
        'the environment overrides the settings of the joined cluster. Unset CLUSTER_SECRET'
      ) as string
    })
  })
})

describe('two previously separate peers', () => {
  const running: ChildProcess[] = []
  afterEach(async () => {
    await Promise.all(
      running.splice(0).map(async (child) => {
        await end(child, 'SIGKILL')
      })
    )
  })

  test('form one cluster after a join, and reconnect after each restart without flags', async () => {
    const peers = new Map<string, { readonly env: Record<string, string>, readonly url: string }>()
    for (const name of ['a', 'b']) {
      const rest = await freePort()
      const env = {
        IPFS_CLUSTER_PATH: join(home, name),
        CLUSTER_MDNSINTERVAL: '0s',
        ...listen(await freePort()),
        CLUSTER_RESTAPI_HTTPLISTENMULTIADDRESS: `/ip4/127.0.0.1/tcp/${rest}`,
        CLUSTER_IPFSPROXY_LISTENMULTIADDRESS: '/ip4/127.0.0.1/tcp/0',
        CLUSTER_PINSVCAPI_HTTPLISTENMULTIADDRESS: '/ip4/127.0.0.1/tcp/0'
      }
      expect((await service(name, ['init', '--ipfs', 'helia'], { env })).code).toBe(0)
      peers.set(name, { env, url: `http://127.0.0.1:${rest}` })
    }
    const start = async (name: string): Promise<ChildProcess> => {
      const { env, url } = peers.get(name) ?? { env: {}, url: '' }
      // No cluster settings are passed in the environment.
      const child = spawn(process.execPath, [programPath('ipfs-cluster-service'), 'daemon'], {
        env: { PATH: process.env['PATH'], HOME: home, IPFS_CLUSTER_PATH: env['IPFS_CLUSTER_PATH'] },
        stdio: 'ignore'
      })
      running.push(child)
      await vi.waitFor(async () => {
        expect((await fetch(`${url}/id`)).ok).toBe(true)
      }, { timeout: 60_000, interval: 200 })
      return child
    }
    const members = async (name: string): Promise<number> =>
      (await (await fetch(`${peers.get(name)?.url ?? ''}/peers`)).text()).trim().split('\n').length
    await start('a')
    await end(await start('b'))
    expect((await service('b', ['join', '--yes', await invitation('a')])).code).toBe(0)
    for (const _ of [1, 2]) {
      const b = await start('b')
      await vi.waitFor(async () => {
        expect([await members('a'), await members('b')]).toEqual([2, 2])
      }, { timeout: 60_000, interval: 500 })
      await end(b)
    }
  })
})

test("a payer's invitation makes a follower, unless another role is given", async () => {
  await service('a', ['init', '--ipfs', 'helia'])
  await service('a', 'rewards init --rate 0.08 --pool 10 --unit EUR --only-this-peer-pins'.split(' '))
  const refused = await service('b', ['join', await invitation('a'), '--pay-to', `ethereum:0x${'1'.repeat(40)}`])
  expect([refused.code, refused.stderr]).toEqual([1, expect.stringContaining('use the scheme eth:')])
  await service('b', ['join', await invitation('a'), '--pay-to', 'mailto:ann@example.org'])
  expect((await configOf('b')).cluster.follower_mode).toBe(true)
  const { stderr } = await service('b', ['join', await invitation('a', '--role', 'member'), '--yes'])
  expect(stderr).toContain('cluster.follower_mode: true -> false')
  expect((await configOf('b')).cluster.follower_mode).toBeUndefined()
})
