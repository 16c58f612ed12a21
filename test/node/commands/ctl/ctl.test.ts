/**
 * Tests `ipfs-cluster-ctl` against the API of an in-memory cluster. The first test replays recorded runs of the Go
 * implementation; later tests cover pinswarm's extensions.
 */
import { CID } from 'multiformats/cid'
import * as Digest from 'multiformats/hashes/digest'
import { spawn } from 'node:child_process'
import { createHash, randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { mkdir, mkdtemp, readdir, readFile, readlink, rm, symlink, writeFile } from 'node:fs/promises'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, beforeEach, expect, onTestFinished, test, vi } from 'vitest'
import { formatSync } from '../../../../node/commands/ctl/format/health.ts'
import { runCtl } from '../../../../node/commands/ctl/program.ts'
import type { HttpServer } from '../../../../node/http/server.ts'
import { createHttpServer } from '../../../../node/http/server.ts'
import { createApi } from '../../../../src/api/api.ts'
import { loginWith } from '../../../../src/api/auth/auth.ts'
import { silentLogger } from '../../../../src/base/component.ts'
import { version } from '../../../../src/base/version.ts'
import type { Output } from '../../../processes.ts'
import { programPath, run } from '../../../processes.ts'
import { MemoryCluster } from '../../../src/api/memory-cluster.ts'
import transcripts from '../../../vectors/ctl/transcripts.json' with { type: 'json' }

const pinCid = 'QmT78zSuBmuS4z925WZfrqQ1qHaJ56DQaTfyMUF7F8ff5o'
let folder = ''
let server: HttpServer
let cluster: MemoryCluster
let host = ''

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'pinswarm-ctl-'))
  await mkdir(join(folder, 'd/sub'), { recursive: true })
  await writeFile(join(folder, 'hello.txt'), 'hello world\n')
  await writeFile(join(folder, 'd/a.txt'), 'aaa')
  await writeFile(join(folder, 'd/sub/b.txt'), 'bbb')
})
afterAll(async () => {
  await rm(folder, { recursive: true, force: true })
})

beforeEach(async () => {
  cluster = new MemoryCluster()
  server = createHttpServer(
    { api: createApi(cluster), logger: silentLogger },
    { listen: ['/ip4/127.0.0.1/tcp/0'], accessLog: () => {}, stopTimeout: 100 }
  )
  await server.start()
  host = server.addresses()[0] ?? ''
  return async () => {
    await server.stop()
  }
})

/** Runs the program as a child process. */
const ctl = async (
  args: readonly string[],
  options: { readonly stdin?: Buffer, readonly env?: NodeJS.ProcessEnv } = {}
): Promise<Output> => await run('ipfs-cluster-ctl', ['--host', host, ...args], { cwd: folder, ...options })

/** Runs the program in this process, which is much faster than spawning it. */
async function inProcess (args: readonly string[], environment: NodeJS.ProcessEnv = {}): Promise<Output> {
  const stdout: Buffer[] = []
  let stderr = ''
  const before = process.cwd()
  process.chdir(folder)
  try {
    const code = await runCtl(['--host', host, ...args], {
      environment,
      out: (text) => {
        stdout.push(Buffer.from(text))
      },
      write: async (bytes) => {
        stdout.push(Buffer.from(bytes))
      },
      err: (text) => {
        stderr += text
      },
      onSignal: () => () => {},
      exitNow: (exit) => {
        throw new Error(`exit ${exit}`)
      }
    })
    return { code, stdout: Buffer.concat(stdout), stderr }
  } finally {
    process.chdir(before)
  }
}

/** Masks the parts of the output that vary between runs. */
const masked = (text: string): string =>
  text
    .replaceAll(/\b(?:Qm[1-9A-HJ-NP-Za-km-z]{44}|baf[a-z2-7]{56,})\b/g, 'CID')
    .replaceAll(/\d{4}-\d\d-\d\dT[\d:.]+Z/g, 'TIME').replaceAll(/\d{4}-\d\d-\d\d \d\d:\d\d:\d\d/g, 'TIME')
    .replaceAll(/\d+ seconds from now/g, 'SOON').replaceAll(/ {4}- \/ip4\/.*\n/g, '').replaceAll(
      /"\/ip4\/.*",?\n\s*/g,
      ''
    )

/**
 * For these commands, the test compares only the exit code with the recording of the Go ctl. Their output depends on
 * the cluster or is worded differently.
 */
const codeOnly = new Set([
  'add --replication 1 hello.txt',
  'add --nopin hello.txt',
  '--enc json add hello.txt',
  '--enc json peers ls',
  '--version',
  'pin ls',
  '--enc json pin ls',
  'pin ls --filter all',
  'status',
  'status --filter pinned',
  'status --filter error,queued',
  'status --local',
  'recover',
  'recover --local',
  'health metrics',
  'health metrics ping',
  'health bandwidth',
  'ipfs gc',
  'commands',
  '--host /ip4/127.0.0.1/tcp/1 id',
  '--basic-auth a:b id',
  'pin add --mode direct bafkreihdwdcefgh4dqkjv67uzcmw7ojee6xedzdetojuzjevtenxquvyku'
])
/**
 * Commands that are not compared with the recorded Go run. For an unknown filter, Go lists all pins, whereas pinswarm
 * reports an error.
 */
const stricter = new Set(['pin ls --filter bogus'])
/** Removes the Go implementation's log lines from stderr. */
const withoutLogs = (stderr: string): string =>
  stderr.split('\n').filter((line) => line !== '' && !/^\d{4}-\d\d-\d\dT/.test(line)).join('\n')

const recorded = transcripts.filter(({ program, args }) =>
  program === 'ipfs-cluster-ctl' && !stricter.has(args.join(' '))
)

test('matches the exit codes and output of recorded runs of the Go implementation', async () => {
  await cluster.pin(CID.parse(pinCid))
  for (const { args, stdout, stderr, exit } of recorded) {
    const line = args.join(' ')
    const output = await inProcess(args)
    expect(output.code, `${line}: ${output.stdout.toString()}${output.stderr}`).toBe(exit)
    if (codeOnly.has(line) || args.includes('--help')) continue
    expect(masked(output.stdout.toString()), line).toBe(masked(stdout))
    // Go prints an API error only on stdout.
    if (exit === 2) expect(output.stderr, line).toMatch(/^An error occurred:\n/)
    else expect(withoutLogs(output.stderr), line).toBe(withoutLogs(stderr))
  }
})

test('prints the expected output and exit codes when run as a process', async () => {
  const notPinned = 'An error occurred:\n  Code: 404\n  Message: pin is not part of the pinset\n'
  const cases: ReadonlyArray<readonly [args: readonly string[], code: number, stdout: string, stderr: string]> = [
    [['version'], 0, '1.1.6\n', ''],
    [['pin', 'rm', pinCid], 2, notPinned, notPinned],
    [['nosuch'], 3, '', "No help topic for 'nosuch'\n"],
    [['pin', 'add', 'x'], 1, '', 'error : invalid path "/ipfs/x": invalid cid: cid too short\n']
  ]
  for (const [args, code, stdout, stderr] of cases) {
    const output = await ctl(args)
    expect([output.code, output.stdout.toString(), output.stderr], args.join(' ')).toEqual([code, stdout, stderr])
  }
})

test('exits with 125 on Ctrl-C, and with 0 if stdout is closed early', async () => {
  cluster.statusOfPins = 'pinning'
  const program = programPath('ipfs-cluster-ctl')
  const waiting = spawn(process.execPath, [program, '--host', host, 'pin', 'add', '--wait', pinCid])
  await vi.waitFor(() => {
    expect(cluster.pinset.size).toBe(1)
  }, 20_000)
  waiting.kill('SIGINT')
  expect(await once(waiting, 'close')).toEqual([125, null])
  for (let i = 0; i < 3000; i++) {
    await cluster.pin(CID.createV1(0x55, Digest.create(0x12, createHash('sha256').update(String(i)).digest())))
  }
  const listing = spawn(process.execPath, [program, '--host', host, 'pin', 'ls'])
  let stderr = ''
  listing.stderr.on('data', (data: Buffer) => {
    stderr += data.toString()
  })
  listing.stdout.once('data', () => {
    listing.stdout.destroy()
  })
  expect([await once(listing, 'close'), stderr]).toEqual([[0, null], ''])
})

test('formats sizes, times and pin types as the Go implementation does', async () => {
  await cluster.pin(CID.parse(pinCid), {
    mode: 'direct',
    name: 'n',
    replicationFactorMin: 1,
    replicationFactorMax: 2,
    metadata: { k: 'v' },
    expireAt: Date.parse('2099-01-01T00:00:00Z')
  })
  const text = async (...args: string[]): Promise<string> => (await inProcess(args)).stdout.toString()
  expect(masked(await text('pin', 'ls', pinCid))).toBe(
    'CID | n | PIN-DIRECT | Repl. Factor: 1--2 | Allocations: [12D3KooWFykm5gndKjXgNgAF2shsNfKvoDhEunPQF2XeWSkQrX4H 12D3KooWRWTQEAfTUiRJnXDJ3gH6NP7jqgwFYSzrVmwKLMzV4Cay] | Direct | Metadata: yes | Exp: TIME | Added: TIME\n'
  )
  expect(await text('health', 'bandwidth')).toContain(
    '      /ipfs/bitswap/1.2.0: In:  4.2 kB. Out:  1.2 EB. RateIn: 4023.39B/s. RateOut: 7410.72B/s\n'
  )
  expect(masked(await text('ipfs', 'gc'))).toBe('beta           \n  > CIDs:\nalpha          \n  > CIDs:\n    - CID\n')
  expect(await text('health', 'sync')).toBe(
    'synced 7 of 9 (77.7 %) | pins: 1\nheads: 1 | height: 7 | queue: 2 | wanted: 1 | dirty: yes\npin_queued: 2 | pinning: 1 | pin_error: 0\n'
  )
  expect(JSON.parse(await text('--enc', 'json', 'health', 'sync'))).toMatchObject({ synced: 7, known: 9, dirty: true })
  cluster.raised = [cluster.alert()]
  expect(await text('health', 'alerts')).toMatch(
    /^12D3KooWFykm\w+: ping\. Expired at: \d seconds ago\. Triggered at: \d seconds ago\n$/
  )
  expect(JSON.parse(await text('--enc', 'json', 'health', 'alerts'))).toHaveLength(1)
  expect(await text('--version')).toBe(`ipfs-cluster-ctl version ${version}\n`)
  cluster.statusOfPins = 'pin_error'
  expect(masked(await text('status', '--filter', 'error'))).toBe(
    'CID | n:\n    > beta                 : PIN_ERROR: it went wrong | TIME | Attempts: 0 | Priority: false\n    > alpha                : PIN_ERROR: it went wrong | TIME | Attempts: 0 | Priority: false\n'
  )
})

test('filters and paginates pin ls and status', async () => {
  for (let i = 0; i < 7; i++) {
    await cluster.pin(CID.createV1(0x55, Digest.create(0x12, createHash('sha256').update(String(i)).digest())), {
      name: `${i < 5 ? 'photos' : 'else'}/${i}`,
      metadata: { owner: i % 2 === 0 ? 'ana' : 'bob' }
    })
  }
  for (const [command, line] of [['pin ls', /^\w+ \| (\S+) \|/gm], ['status', /^\w+ \| (\S+):$/gm]] as const) {
    const namesOf = ({ stdout }: Output): readonly string[] =>
      Array.from(stdout.toString().matchAll(line), ([, name = '']) => name)
    const list = async (flags: string): Promise<readonly string[]> =>
      namesOf(await inProcess([...command.split(' '), ...flags.split(' ')])).toSorted()
    expect(await list('--name photos/3')).toEqual(['photos/3'])
    expect(await list('--name-prefix photos/ --owner bob')).toEqual(['photos/1', 'photos/3'])
    expect(await list('--metadata owner=ana --name-prefix=else/')).toEqual(['else/6'])
    const seen: string[] = []
    let next: readonly string[] = []
    for (const expected of [3, 3, 1]) {
      const page = await inProcess([...command.split(' '), '--limit', '3', ...next])
      expect([page.code, namesOf(page).length]).toEqual([0, expected])
      seen.push(...namesOf(page))
      const [, after] = /^next page: --after (\w+)\n$/.exec(page.stderr) ?? []
      expect(after !== undefined, page.stderr).toBe(expected === 3)
      next = ['--after', after ?? '']
    }
    expect(new Set(seen).size).toBe(7)
    for (
      const [flags, message] of [
        ['--limit -1', '--limit must be at least 1'],
        ['--after x', 'error parsing after: invalid cid: cid too short'],
        ['--metadata x', 'error parsing metadata'],
        [`--owner ana ${pinCid}`, '--owner cannot be used with a CID']
      ] as const
    ) {
      const { code, stderr } = await inProcess([...command.split(' '), ...flags.split(' ')])
      expect([code, stderr]).toEqual([1, expect.stringContaining(message)])
    }
  }
})

test('--wait returns as soon as enough peers have the pin, a peer reports an error, or the timeout expires', async () => {
  cluster.statusOfPins = 'pinning'
  const late = await inProcess(['pin', 'add', '--wait', '--wait-timeout', '100ms', pinCid])
  expect([late.code, late.stderr]).toEqual([
    62,
    'error waiting for pin status: context deadline exceeded: not pinned after 0.1 seconds\n'
  ])
  cluster.onStatus = () => {
    cluster.statusOfPins = 'pinned'
  }
  expect((await inProcess(['pin', 'add', '-w', '-wl', '1', pinCid])).code).toBe(0)
  cluster.onStatus = () => {}
  cluster.statusOfPins = 'pin_error'
  const failed = await inProcess(['pin', 'add', '--wait', pinCid])
  expect([failed.code, failed.stderr]).toEqual([
    1,
    expect.stringMatching(
      /^error waiting for pin status: error has occurred while attempting to reach status: pinned\n {4}> \w+ +: \S/
    )
  ])
  cluster.statusOfPins = 'pinned'
  expect((await inProcess(['add', '--wait', '-Q', 'hello.txt'])).code).toBe(0)
  expect((await inProcess(['pin', 'rm', '--wait', pinCid])).code).toBe(0)
})

test('add and get round-trip symlinks, empty files, dotfiles and unusual names', async () => {
  const tree = join(folder, 'tree')
  await mkdir(join(tree, 'inner dir', 'deep'), { recursive: true })
  const big = randomBytes(700_000)
  await writeFile(join(tree, 'big.bin'), big)
  await writeFile(join(tree, 'empty'), '')
  await writeFile(join(tree, 'inner dir', '100% & ünïcode?#.txt'), 'odd')
  await writeFile(join(tree, 'inner dir', 'deep', '.hidden'), 'hidden')
  await symlink('../big.bin', join(tree, 'inner dir', 'link'))
  const root = (await ctl(['add', '-r', '-H', '-Q', 'tree'])).stdout.toString().trim()
  expect((await ctl(['get', root, '-o', 'back'])).code).toBe(0)
  expect((await readdir(join(folder, 'back'), { recursive: true })).toSorted()).toEqual(
    (await readdir(tree, { recursive: true })).toSorted()
  )
  expect((await readFile(join(folder, 'back/big.bin'))).equals(big)).toBe(true)
  expect(await readFile(join(folder, 'back/inner dir/deep/.hidden'), 'utf8')).toBe('hidden')
  expect(await readlink(join(folder, 'back/inner dir/link'))).toBe('../big.bin')
  expect((await inProcess(['cat', `${root}/inner dir/100% & ünïcode?#.txt`])).stdout.toString()).toBe('odd')
  expect((await ctl(['cat', `/ipfs/${root}/big.bin`])).stdout.equals(big)).toBe(true)
  expect((await inProcess(['get', `${root}/empty`])).code).toBe(0)
  expect(await readFile(join(folder, 'empty'), 'utf8')).toBe('')
  const directory = await inProcess(['cat', root])
  expect([directory.code, directory.stderr]).toEqual([
    1,
    `error : /ipfs/${root} is a directory, not a file. Use the get command\n`
  ])
  expect((await inProcess(['add', '-r', 'tree'])).stdout.toString()).not.toContain('.hidden')
  const none = await inProcess(['get', `${root}/nope`, '-o', 'nothing'])
  expect([none.code, none.stderr.split('\n')[1]]).toEqual([2, '  Code: 404'])
})

test('get can download the same directory twice when its file names have the maximum length', async () => {
  const long = join(folder, 'long')
  await mkdir(long)
  const names = ['a', 'b'].map((last) => `${'長'.repeat(84)}${last}`)
  for (const name of names) await writeFile(join(long, name), randomBytes(300_000))
  await symlink(names[0] ?? '', join(long, 'link'))
  const root = (await inProcess(['add', '-r', '-Q', 'long'])).stdout.toString().trim()
  for (let time = 0; time < 2; time++) {
    expect(await inProcess(['get', root, '-o', 'long-back'])).toMatchObject({ code: 0, stderr: '' })
  }
  for (const name of names) {
    expect((await readFile(join(folder, 'long-back', name))).equals(await readFile(join(long, name))), name).toBe(true)
  }
})

test('get downloads many subdirectories that the directory listing mislabels as files', async () => {
  const root = (await inProcess(['add', '-r', '-Q', 'd'])).stdout.toString().trim()
  const stored = cluster.contents.get(root)
  const sub = stored?.kind === 'directory' ? stored.entries.find(({ kind }) => kind === 'directory') : undefined
  if (sub === undefined) throw new Error('subdirectory not found')
  const names = Array.from({ length: 20 }, (_, number) => `sub-${number}`)
  cluster.contents.set(root, { kind: 'directory', entries: names.map((name) => ({ ...sub, name, kind: 'file' })) })
  expect((await inProcess(['get', root, '-o', 'many'])).code).toBe(0)
  for (const name of names) expect(await readFile(join(folder, 'many', name, 'b.txt'), 'utf8')).toBe('bbb')
})

test('a failed download leaves no partial files', async () => {
  const root = (await inProcess(['add', '-r', '-Q', 'd'])).stdout.toString().trim()
  const stored = cluster.contents.get(root)
  const file = stored?.kind === 'directory' ? stored.entries.find(({ kind }) => kind === 'file') : undefined
  if (file === undefined) throw new Error('file entry not found')
  const { cid } = file
  const parts = async (): Promise<readonly string[]> => await readdir(join(folder, 'parts')).catch(() => [])
  let requests = 0
  /** Fails the request for the second file while the first one is being written. */
  const failMidway = async (): Promise<never> => {
    await vi.waitFor(async () => {
      expect(await parts()).toHaveLength(1)
    })
    throw new Error('the second file is unreadable')
  }
  cluster.content = async (path, options) =>
    path.includes(root)
      ? {
        kind: 'directory',
        cid,
        name: 'd',
        entries: async function* () {
          yield* [file, { ...file, name: 'second' }]
        }
      }
      : requests++ > 0
      ? await failMidway()
      : {
        kind: 'file',
        cid,
        name: 'a',
        size: 9n,
        content: async function* () {
          yield Buffer.from('part')
          await new Promise((resolve) => {
            options?.signal?.addEventListener('abort', resolve)
          })
        }
      }
  const { code, stdout, stderr } = await inProcess(['get', root, '-o', 'parts'])
  expect([code, stdout.toString() + stderr]).toEqual([2, expect.stringContaining('the second file is unreadable')])
  expect(await parts()).toEqual([])
})

test('get never writes outside the output folder for a malicious directory', async () => {
  const root = (await inProcess(['add', '-r', '-Q', 'd'])).stdout.toString().trim()
  const stored = cluster.contents.get(root)
  if (stored?.kind !== 'directory') throw new Error('not a directory')
  const sub = stored.entries.find(({ kind }) => kind === 'directory')
  if (sub === undefined) throw new Error('subdirectory not found')
  cluster.contents.set(root, { kind: 'directory', entries: [{ ...sub, name: '../escaped' }] })
  const outside = await inProcess(['get', root, '-o', 'trap'])
  expect([outside.code, outside.stderr]).toEqual([
    1,
    expect.stringContaining('invalid directory entry name "../escaped"') as string
  ])
  expect(await readdir(folder)).not.toContain('escaped')
  // The directory has a symlink and then a folder with the same name. `get` must not write the folder's files through
  // the symlink.
  const link = CID.createV1(0x70, Digest.create(0x12, new Uint8Array(32)))
  cluster.contents.set(link.toString(), { kind: 'symlink', target: folder })
  cluster.contents.set(root, {
    kind: 'directory',
    entries: [{ name: 'same', cid: link, size: 0n, kind: 'symlink' }, { ...sub, name: 'same' }]
  })
  expect((await inProcess(['get', root, '-o', 'trap'])).code).toBe(1)
  expect(await readdir(folder)).not.toContain('b.txt')
})

test('add supports a URL with credentials and a percent-encoded name', async () => {
  const site = createServer((request, response) => {
    response.writeHead(request.headers.authorization === `Basic ${btoa('ana:s3cret')}` ? 200 : 401).end('content')
  }).listen(0, '127.0.0.1')
  onTestFinished(() => {
    site.close()
  })
  await once(site, 'listening')
  const url = (password: string): string =>
    `http://ana:${password}@127.0.0.1:${(site.address() as AddressInfo).port}/a%20file.txt`
  expect((await inProcess(['add', url('s3cret')])).stdout.toString()).toMatch(/^added \w+ a file\.txt\n$/)
  const refused = await inProcess(['add', url('wr0ng')])
  expect([refused.code, refused.stderr]).toEqual([
    1,
    expect.stringMatching(/\/a%20file\.txt returned HTTP 401\n$/) as string
  ])
  expect(refused.stdout.toString() + refused.stderr).not.toContain('wr0ng')
})

test('supports stdin, multiple paths and Go-style flags', async () => {
  const piped = await ctl(['add', '-', '--name', 'from stdin'], { stdin: Buffer.from('piped') })
  expect(piped.stdout.toString()).toMatch(/^added baf\w+ from stdin\n$/)
  expect((await inProcess(['cat', piped.stdout.toString().split(' ')[1] ?? ''])).stdout.toString()).toBe('piped')
  expect((await inProcess(['add', 'hello.txt', 'd/a.txt'])).stdout.toString().trim().split('\n')).toHaveLength(3)
  for (const args of [
    ['pin', 'add', '-replication=1', '-name', 'one dash', '--ns', pinCid],
    ['pin', 'add', '--rmin', '1', '--rmax=1', '-no-status=true', '--n=one dash', pinCid]
  ]) {
    expect(masked((await inProcess(args)).stdout.toString())).toBe(
      'CID | one dash | PIN | Repl. Factor: 1--1 | Allocations: [12D3KooWFykm5gndKjXgNgAF2shsNfKvoDhEunPQF2XeWSkQrX4H] | Recursive | Metadata: no | Exp: ∞ | Added: TIME\n'
    )
  }
  expect((await inProcess(['pin', 'add', '-r', '-1', pinCid])).code).toBe(0)
  expect((await inProcess(['add', '--no-pin', '-Q', 'd/a.txt'])).code).toBe(0)
  for (const args of [
    ['pin', 'add', '--metadata', 'novalue', pinCid],
    ['pin', 'add', '-r', 'x', pinCid],
    ['pin', 'add', '--expire-in', 'soon', pinCid],
    ['pin', 'add', '--allocations', 'nobody', pinCid],
    ['add'],
    ['add', '--format', 'car', '-w', 'hello.txt'],
    ['pin', 'ls', '--filter'],
    ['status', 'x']
  ]) {
    const wrong = await inProcess(args)
    expect([wrong.code, wrong.stdout.toString(), wrong.stderr !== ''], args.join(' ')).toEqual([1, '', true])
  }
})

test('--host tries the next host if an HTTP or libp2p host is unreachable, and rejects invalid addresses', async () => {
  expect((await inProcess(['--host', `/ip4/127.0.0.1/tcp/1,${host}`, 'version'])).stdout.toString()).toBe('1.1.6\n')
  expect((await inProcess(['--host', host.replace('/ip4/127.0.0.1', '/dns4/localhost'), 'version'])).stdout.toString())
    .toBe('1.1.6\n')
  expect(
    (await inProcess([
      '--host',
      `/ip4/127.0.0.1/tcp/1/p2p/12D3KooWRWTQEAfTUiRJnXDJ3gH6NP7jqgwFYSzrVmwKLMzV4Cay,${host}`,
      'version'
    ])).stdout.toString()
  ).toBe('1.1.6\n')
  expect((await inProcess(['--host', '/p2p/12D3KooWRWTQEAfTUiRJnXDJ3gH6NP7jqgwFYSzrVmwKLMzV4Cay', 'id'])).stderr).toBe(
    'error : APIAddr only includes a Peer ID\n'
  )
  expect((await inProcess(['--secret', 'ab', 'id'])).code).toBe(1)
  for (const wrong of ['/ip4/999.0.0.1/tcp/1', '/ip4/127.0.0.1/udp/1', '/ip4/127.0.0.1/tcp/99999', '/foo/bar']) {
    expect((await inProcess(['--host', wrong, 'id'])).stderr, wrong).toMatch(
      /^error parsing host multiaddress: failed to parse multiaddr /
    )
  }
})

test('reads credentials from --basic-auth and from the environment', async () => {
  await server.stop()
  server = createHttpServer(
    { api: createApi(cluster, { login: loginWith({ ana: 'secret' }) }), logger: silentLogger },
    { listen: ['/ip4/127.0.0.1/tcp/0'], accessLog: () => {}, stopTimeout: 100 }
  )
  await server.start()
  host = server.addresses()[0] ?? ''
  expect((await inProcess(['--force-http', '--basic-auth', 'ana:secret', 'version'])).code).toBe(0)
  expect((await inProcess(['-f', 'version'], { CLUSTER_CREDENTIALS: 'ana:secret' })).code).toBe(0)
  const wrong = await inProcess(['-f', '--basic-auth', 'ana:wrong', 'version'])
  expect([wrong.code, wrong.stdout.toString()]).toEqual([
    2,
    'An error occurred:\n  Code: 401\n  Message: unauthorized: access denied\n'
  ])
  const json = await inProcess(['--enc', 'json', 'version'])
  expect([json.code, JSON.parse(json.stdout.toString())]).toEqual([2, {
    code: 401,
    message: 'unauthorized: no auth provided'
  }])
})

test('prints help with an example for every command', async () => {
  const names = (await inProcess(['commands'])).stdout.toString().trim().split('\n').map((line) =>
    line.split(' ').slice(1)
  )
  expect(names.length).toBeGreaterThan(20)
  for (const name of names.filter(([first]) => first !== 'commands' && first !== 'help')) {
    const help = await inProcess([...name, '--help'])
    expect([help.code, help.stderr], name.join(' ')).toEqual([0, ''])
    expect(help.stdout.toString(), name.join(' ')).toContain(`ipfs-cluster-ctl ${name.join(' ')}`)
    expect((await inProcess(['help', ...name])).stdout.equals(help.stdout)).toBe(true)
  }
  const unknown = await inProcess(['pin', 'nope'])
  expect([unknown.code, unknown.stderr]).toEqual([3, "No help topic for 'nope'\n"])
})

test('prints the received items and then an error if a listing fails midway', async () => {
  await cluster.pin(CID.parse(pinCid))
  await cluster.pin(CID.parse('QmX9skq5gAxy9CNxAtR66rw4paPNtTjkb5EmjkSqYPSZke'))
  cluster.breakAfter = 1
  const broken = await inProcess(['pin', 'ls'])
  expect([broken.code, masked(broken.stdout.toString()).replace(/^CID.*\n/, 'LINE\n')]).toEqual([
    2,
    'LINE\nAn error occurred:\n  Code: 500\n  Message: the listing broke\n'
  ])
})

test.for(
  [
    [{ wanted: 1 }, 'run "health sync --give-up"'],
    [{ wanted: 1, syncing: true }, 'is receiving changes'],
    [{ known: 7, syncing: true }, 'is waiting for the other servers']
  ] as const
)('health sync explains the state %j on a terminal', ([state, sentence]) => {
  const counts = { synced: 7, known: 9, pins: 1, heads: 1, height: 7, queue: 0, wanted: 0, dirty: true }
  expect(formatSync({ ...counts, pin_queued: 0, pinning: 0, pin_error: 0, ...state }, true)).toContain(sentence)
})
