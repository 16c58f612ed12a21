/**
 * Tests the `ipfs-cluster-service` commands that need no running peer. Their output is compared with recorded runs of
 * the Go implementation.
 */
import { mkdir, mkdtemp, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { runService } from '../../../../node/commands/service/program.ts'
import { folderAt, inspectFolder } from '../../../../node/folder/folder.ts'
import { lockFolder } from '../../../../node/folder/lock.ts'
import { openLevelStore } from '../../../../node/store/level-store.ts'
import manifest from '../../../../package.json' with { type: 'json' }
import { version } from '../../../../src/base/version.ts'
import { decodeJoinLink } from '../../../../src/network/join/join-link.ts'
import { freePort } from '../../../ports.ts'
import goConfig from '../../../vectors/ctl/service-crdt.json' with { type: 'json' }
import transcripts from '../../../vectors/ctl/transcripts.json' with { type: 'json' }
import type { RunResult } from '../run-in-process.ts'
import { runInProcess } from '../run-in-process.ts'

let home = ''
let folder = ''
beforeEach(async () => {
  home = await mkdtemp(join(tmpdir(), 'pinswarm-service-'))
  folder = join(home, 'n1')
})
afterEach(async () => {
  await rm(home, { recursive: true, force: true })
})

const service = async (
  args: readonly string[],
  { env, stdin }: { readonly env?: Record<string, string>, readonly stdin?: string } = {}
): Promise<RunResult> => await runInProcess(runService, args, { env: { IPFS_CLUSTER_PATH: folder, ...env }, stdin })

/** Returns the Go implementation's recorded result for these arguments, with `~` replaced by the test's home folder. */
const recorded = (...args: string[]) => {
  const found = transcripts.find((run) =>
    run.program === 'ipfs-cluster-service' && run.args.join(' ') === args.join(' ')
  )
  if (found === undefined) throw new Error(`not recorded: ${args.join(' ')}`)
  return {
    code: found.exit,
    stdout: found.stdout.replaceAll('~', home),
    stderr: found.stderr.replaceAll('~', home).split('\n').filter((line) => !/^\d{4}-\d\d-\d\dT/.test(line)).join('\n')
  }
}
const config = async (): Promise<typeof goConfig> =>
  JSON.parse(await readFile(join(folder, 'service.json'), 'utf8')) as typeof goConfig
const lines = (text: string): readonly string[] => text.trim().split('\n').toSorted()

test('prints the package version', async () => {
  expect(version).toBe(`1.1.6+pinswarm.${manifest.version}`)
  expect(await service(['version'])).toEqual({ code: 0, stdout: `${version}\n`, stderr: '' })
  expect(await service(['--version'])).toEqual({
    code: 0,
    stdout: `ipfs-cluster-service version ${version}\n`,
    stderr: ''
  })
})

test('prints the help and exits with 1 for a missing or unknown command', async () => {
  for (const args of [[], ['nope']]) {
    const { code, stdout } = await service(args)
    expect(code).toBe(1)
    expect(stdout).toMatch(/Usage: ipfs-cluster-service[\s\S]+init[\s\S]+daemon[\s\S]+state/)
  }
  expect((await service(['init', '--help'])).code).toBe(0)
  expect((await service(['init', '--nope'])).code).toBe(1)
})

describe('init', () => {
  test('prints the same output and writes the same files as the Go implementation', async () => {
    const secret = '22'.repeat(32)
    const result = await service(['init', '--consensus', 'crdt'], { env: { CLUSTER_SECRET: secret } })
    // Go has no notice about a public kubo.
    expect({ ...result, stderr: result.stderr.replace(/.*publishes every file.*\n/, '') }).toEqual(
      recorded('init', '--consensus', 'crdt')
    )
    expect((await readdir(folder)).toSorted()).toEqual(['identity.json', 'peerstore', 'service.json'])
    expect((await stat(folder)).mode & 0o777).toBe(0o700)
    const written = await config()
    expect(JSON.stringify({ ...written.cluster, peername: '', allowed_api_hosts: undefined, replication: undefined }))
      .toBe(
        JSON.stringify({ ...goConfig.cluster, peername: '' })
      )
    expect(written.cluster).toMatchObject({ replication: { scrub_interval: '720h0m0s' } })
    expect(written.consensus).toEqual(goConfig.consensus)
  })

  test('asks before overwriting the configuration, and keeps the identity', async () => {
    await service(['init'])
    const before = await config()
    const identity = await readFile(join(folder, 'identity.json'), 'utf8')
    const prompt = 'The configuration file will be overwritten. Continue? [y/n]: '
    expect(await service(['init'])).toEqual({ code: 0, stdout: prompt, stderr: '' })
    expect(await service(['init'], { stdin: 'what\nn\n' })).toEqual({
      code: 0,
      stdout: prompt + prompt,
      stderr: ''
    })
    expect(await config()).toEqual(before)
    await writeFile(
      join(folder, 'peerstore'),
      '/ip4/10.0.0.1/tcp/9096/p2p/12D3KooWK99VoVxNE7XzyBwXEzW7xhK7Gpv85r9F3V3fyKSUKPH5\n'
    )
    expect((await service(['init'], { stdin: 'y\n' })).stderr).not.toContain('identity')
    // The previous cluster's peers are not carried over.
    expect(await readFile(join(folder, 'peerstore'), 'utf8')).toBe('')
    const after = await config()
    expect(after.cluster.secret).not.toBe(before.cluster.secret)
    expect((await service(['init', '-f', '--ipfs', 'helia'])).stdout).toBe('')
    expect(Object.keys((await config()).ipfs_connector)).toEqual(['helia'])
    expect(await readFile(join(folder, 'identity.json'), 'utf8')).toBe(identity)
  })

  test('rejects invalid flag values', async () => {
    expect(await service(['init', '--consensus', 'paxos'])).toEqual(recorded('init', '--consensus', 'paxos'))
    expect((await service(['init', '--datastore', 'mongo'])).stderr).toMatch(
      /^error choosing datastore: flag value must be set to/
    )
    expect((await service(['init', '--ipfs', 'floppy'])).stderr).toMatch(/^error choosing IPFS:/)
    expect((await service(['init', '--peers', '/ip4/1.2.3.4/tcp/9096'])).stderr).toBe(
      'error parsing --peers: --peers: /ip4/1.2.3.4/tcp/9096 does not end in /p2p/<peer ID>\n'
    )
    await expect(readdir(folder)).rejects.toThrow('ENOENT')
  })

  test('accepts initial peers, a custom secret, another datastore and random ports', async () => {
    const peer = '/ip4/10.0.0.1/tcp/9096/p2p/12D3KooWK99VoVxNE7XzyBwXEzW7xhK7Gpv85r9F3V3fyKSUKPH5'
    const result = await service(['init', '--peers', peer, '-s', '--randomports', '--datastore', 'pebble'], {
      stdin: `${'ab'.repeat(32)}\n`
    })
    expect(result.stdout).toBe('Enter cluster secret (32-byte hex string): ')
    expect(result.stderr).toContain(`peerstore written to ${folder}/peerstore with 1 entries.\n`)
    expect(await readFile(join(folder, 'peerstore'), 'utf8')).toBe(`${peer}\n`)
    const { cluster, consensus, api, datastore } = await config()
    expect(cluster.secret).toBe('ab'.repeat(32))
    expect(consensus.crdt.trusted_peers).toEqual([peer.split('/').at(-1)])
    expect(datastore).toEqual({ pebble: {} })
    const ports = [...cluster.listen_multiaddress, api.restapi.http_listen_multiaddress].map((address) =>
      Number(/\/(?:tcp|udp)\/(\d+)/.exec(address)?.[1])
    )
    expect(new Set(ports).size).toBe(3)
    for (const port of ports) expect([9094, 9096, 0]).not.toContain(port)
    const bad = await service(['init', '-f', '-s'], { stdin: 'secretish\n' })
    expect(bad).toMatchObject({
      code: 1,
      stderr: 'error parsing user-provided secret: expected exactly 64 hexadecimal characters, got 9 characters\n'
    })
  })

  test('saves settings from environment variables, and writes only a `source` key if given a URL', async () => {
    await service(['init'], { env: { CLUSTER_PEERNAME: 'env', CLUSTER_CRDT_CLUSTERNAME: 'mine' } })
    expect([(await config()).cluster.peername, (await config()).consensus.crdt.cluster_name]).toEqual(['env', 'mine'])
    expect(await service(['init'], { env: { CLUSTER_SECRET: 'zz' } })).toMatchObject({ code: 0 })
    expect(await service(['init', '-f'], { env: { CLUSTER_SECRET: 'zz' } })).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/^error saving configuration: CLUSTER_SECRET: must be exactly 64/) as string
    })
    await service(['init', '-f', 'https://example.test/x.json'])
    expect(await readFile(join(folder, 'service.json'), 'utf8')).toBe('{\n  "source": "https://example.test/x.json"\n}')
    expect((await service(['init', '-f', 'ipns://x'])).stderr).toContain('source: must be an http or https URL')
  })
})

describe('daemon refuses to start', () => {
  test('without a configuration', async () => {
    expect(await service(['daemon'])).toEqual({
      code: 1,
      stdout: '',
      stderr: `error loading configurations: open ${folder}/service.json: no such file or directory\n`
    })
  })

  test('with an invalid configuration value, and names the key without printing the secret', async () => {
    await service(['init'])
    const good = await config()
    const cases: ReadonlyArray<readonly [object, string]> = [
      [{ ...good, cluster: { ...good.cluster, secret: 'abcdef' } }, 'cluster.secret: must be exactly 64'],
      [
        { ...good, cluster: { ...good.cluster, dial_peer_timeout: '-1s' } },
        'cluster.dial_peer_timeout: must be greater than zero'
      ],
      [{ ...good, ipfs_connector: { ...good.ipfs_connector, helia: {} } }, 'ipfs_connector: exactly one of'],
      [{ ...good, informer: { disk: { metric_ttl: '30s', metric_type: 'x' } } }, 'informer.disk.metric_type: must be']
    ]
    for (const [document, message] of cases) {
      await writeFile(join(folder, 'service.json'), JSON.stringify(document))
      const { code, stderr } = await service(['daemon'])
      expect(code).toBe(1)
      expect(stderr).toContain(`error loading configurations: ${message}`)
      expect(stderr).not.toContain('abcdef')
    }
    await writeFile(join(folder, 'service.json'), '{"cluster": {"secret": "abcdef"')
    const { stderr } = await service(['daemon'])
    expect(stderr).toMatch(/^error loading configurations: service\.json: not valid JSON/)
    expect(stderr).not.toContain('abcdef')
  })

  test('if another process has locked the folder', async () => {
    await service(['init'])
    const lock = await lockFolder(folder)
    const expected = recorded('daemon')
    expect(expected.code).toBe(1)
    const { code, stderr } = await service(['daemon'])
    expect(code).toBe(1)
    expect(stderr.split('\n')).toEqual([
      expect.stringContaining(`-c ${folder} autostart off`),
      `error obtaining execution lock: lock ${folder}/cluster.lock: someone else has the lock. If no other ipfs-cluster-service process is running, remove ${folder}/cluster.lock, or make sure that the config folder is writable for the user running ipfs-cluster-service.`,
      ''
    ])
    await lock.release()
  })

  test('if --bootstrap is not a multiaddr', async () => {
    expect((await service(['daemon', '-j', 'localhost'])).stderr).toBe(
      'error parsing --bootstrap: --bootstrap: "localhost" is not a multiaddress\n'
    )
  })
})

describe('invite', () => {
  test('prints the command that starts a second peer, with the secret and the usable addresses', async () => {
    await service(['init'], {
      env: {
        CLUSTER_LISTENMULTIADDRESS: '/ip4/10.1.2.3/tcp/9098/ws,/ip4/10.1.2.3/tcp/9096,/ip4/10.1.2.3/udp/9096/quic',
        CLUSTER_CRDT_CLUSTERNAME: 'my cluster'
      }
    })
    const { id } = JSON.parse(await readFile(join(folder, 'identity.json'), 'utf8')) as { id: string }
    // A crash has left the address of the API behind.
    await writeFile(join(folder, 'api'), `/ip4/127.0.0.1/tcp/${await freePort()}\n`)
    const first = await service(['invite'])
    expect(first.stderr).toContain('Created the member list')
    const { code, stdout, stderr } = await service(['invite'])
    expect([code, stdout, stderr]).toEqual([0, first.stdout, ''])
    const { cluster } = await config()
    const { memberListKey } = (await inspectFolder(folderAt(folder), {})).config.cluster
    expect(stdout).toContain(
      `CLUSTER_SECRET=${cluster.secret} CLUSTER_MEMBERLISTKEY=${memberListKey} CLUSTER_CRDT_CLUSTERNAME='my cluster' CLUSTER_REPLICATION_REPAIR=false npm start -- --bootstrap /ip4/10.1.2.3/tcp/9096/p2p/${id}\n`
    )
    expect(stdout).toContain(`/ip4/10.1.2.3/tcp/9098/ws/p2p/${id}`)
    expect(stdout).not.toContain('quic')
  })

  test('changes nothing in the folder of a Go peer', async () => {
    await service(['init'], { env: { CLUSTER_LISTENMULTIADDRESS: '/ip4/10.1.2.3/tcp/9096' } })
    await mkdir(join(folder, 'pebble'))
    await writeFile(join(folder, 'pebble/CURRENT'), 'MANIFEST-000001\n')
    const before = [await readdir(folder), await config()]
    const { code, stdout } = await service(['invite'])
    expect([code, stdout]).toEqual([0, expect.not.stringContaining('CLUSTER_MEMBERLISTKEY')])
    expect([await readdir(folder), await config()]).toEqual(before)
  })

  test('prints a join link and QR code for the requested role, with or without the secret', async () => {
    await service(['init', '--ipfs', 'helia'], {
      env: {
        CLUSTER_LISTENMULTIADDRESS: '/ip4/10.1.2.3/tcp/9098/ws,/ip4/127.0.0.1/tcp/9096',
        CLUSTER_CRDT_TRUSTEDPEERS: '12D3KooWRWTQEAfTUiRJnXDJ3gH6NP7jqgwFYSzrVmwKLMzV4Cay'
      }
    })
    const { cluster } = await config()
    const { id } = JSON.parse(await readFile(join(folder, 'identity.json'), 'utf8')) as { id: string }
    const linkIn = (text: string) => decodeJoinLink(/https?:\/\/\S+#join=\S+/.exec(text)?.[0] ?? '')
    const member = await service(['invite'])
    expect(member.stdout).toContain('http://127.0.0.1:9094/webui/#join=')
    expect(linkIn(member.stdout)).toMatchObject({ role: 'member', secret: cluster.secret, clusterName: 'ipfs-cluster' })
    expect(linkIn(member.stdout)?.addresses.map(String)).toEqual([`/ip4/10.1.2.3/tcp/9098/ws/p2p/${id}`])
    // The link makes a joining peer trust the inviter and every peer that the inviter trusts.
    expect(String(linkIn(member.stdout)?.trustedPeers)).toBe(
      `${id},12D3KooWRWTQEAfTUiRJnXDJ3gH6NP7jqgwFYSzrVmwKLMzV4Cay`
    )
    expect(member.stdout.split('\n').filter((line) => line.startsWith('██') && line.endsWith('██')).length)
      .toBeGreaterThan(20)
    const reader = await service(['invite', '--role', 'reader', '--no-secret', '--url', 'https://dash.example/x/'])
    expect(reader.stdout).not.toContain(cluster.secret)
    expect(reader.stdout).toContain('CLUSTER_SECRET=SECRET CLUSTER_FOLLOWERMODE=true npm start')
    expect(reader.stdout).toContain('https://dash.example/x/#join=')
    expect(linkIn(reader.stdout)).toMatchObject({ role: 'reader', secret: undefined })
    const warningFor = async (url: string): Promise<string> =>
      (await service(['invite', '--url', url], {
        env: { CLUSTER_LISTENMULTIADDRESS: '/ip4/127.0.0.1/tcp/9096,/ip4/127.0.0.1/tcp/9098/ws' }
      })).stderr
    expect(await warningFor('https://localhost.example/')).toMatch(/^warning: the link has only loopback addresses/)
    expect([await warningFor('http://localhost:5173/'), reader.stderr]).toEqual(['', ''])
    expect((await service(['invite', '--role', 'king'])).stderr).toMatch(
      /^error creating the invitation: invalid --role "king"/
    )
    expect((await service(['invite', '--url', 'dash'])).stderr).toMatch(/^error creating the invitation: --url "dash"/)
    const help = (await service(['invite', '--help'])).stdout
    for (const word of ['reader', 'consensus.crdt.trusted_peers', '--phone', 'cluster.join_page_multiaddress']) {
      expect(help).toContain(word)
    }
  })

  test('omits the QR code if there are many trusted peers, and suggests a file if there are hundreds', async () => {
    await service(['init', '--ipfs', 'helia'], {
      env: { CLUSTER_LISTENMULTIADDRESS: '/ip4/10.1.2.3/tcp/9098/ws,/ip4/127.0.0.1/tcp/9096' }
    })
    const before = await config()
    for (const count of [40, 300]) {
      await writeFile(
        join(folder, 'service.json'),
        JSON.stringify({
          ...before,
          consensus: {
            crdt: {
              ...before.consensus.crdt,
              trusted_peers: Array.from(
                { length: count },
                () => '12D3KooWRWTQEAfTUiRJnXDJ3gH6NP7jqgwFYSzrVmwKLMzV4Cay'
              )
            }
          }
        })
      )
      const { code, stdout } = await service(['invite'])
      expect(code).toBe(0)
      expect(stdout).toContain('No QR code: the link lists too many trusted machines.')
      expect(stdout.includes('ipfs-cluster-service join - < invitation.txt')).toBe(count === 300)
      const joined = await service(['join', '-'], {
        stdin: stdout,
        env: { IPFS_CLUSTER_PATH: join(home, String(count)) }
      })
      expect(joined.code, joined.stderr).toBe(0)
      expect(
        (JSON.parse(await readFile(join(home, String(count), 'service.json'), 'utf8')) as {
          consensus: { crdt: { trusted_peers: readonly string[] } }
        }).consensus.crdt.trusted_peers
      ).toHaveLength(count + 1)
    }
  })

  test('explains that a join link for browsers needs a WebSocket listener', async () => {
    await service(['init'], { env: { CLUSTER_LISTENMULTIADDRESS: '/ip4/10.1.2.3/tcp/9096' } })
    expect((await service(['invite'])).stdout).toContain(
      'No join link for browsers. It requires a browser listener, such as /ip4/0.0.0.0/tcp/9098/ws'
    )
  })

  test('fails for a peer without a secret or a fixed address', async () => {
    await service(['init'], { env: { CLUSTER_LISTENMULTIADDRESS: '/ip4/127.0.0.1/tcp/0' } })
    expect((await service(['invite'])).stderr).toMatch(
      /^error creating the invitation: this server has no fixed TCP address/
    )
    const open = await config()
    await writeFile(join(folder, 'service.json'), JSON.stringify({ ...open, cluster: { ...open.cluster, secret: '' } }))
    expect((await service(['invite'])).stderr).toMatch(/^error creating the invitation: cluster\.secret is empty/)
  })
})

describe('state', () => {
  const golden = join(import.meta.dirname, '../../../vectors/wire/state-export.jsonl')
  const exported = async (): Promise<readonly string[]> => lines((await service(['state', 'export'])).stdout)
  /** Returns the pins that are expected after importing the golden file. If a CID appears twice, the later pin wins. */
  const expectedPins = async (): Promise<readonly string[]> => {
    const byCid = new Map(
      (await readFile(golden, 'utf8')).trim().split('\n').map((
        line
      ) => [(JSON.parse(line) as { cid: string }).cid, line])
    )
    return [...byCid.values()].toSorted()
  }

  test('imports an export of the Go implementation and re-exports it byte for byte', async () => {
    await service(['init'])
    expect(await service(['state', 'import', '-f', golden])).toEqual({ code: 0, stdout: '', stderr: '' })
    expect(await exported()).toEqual(await expectedPins())
    const file = join(home, 'out')
    expect(await service(['state', 'export', '-f', file])).toEqual({ code: 0, stdout: '', stderr: '' })
    expect(lines(await readFile(file, 'utf8'))).toEqual(await expectedPins())
    expect(await service(['state', 'cleanup', '-f'])).toEqual(recorded('state', 'cleanup', '-f'))
    expect((await service(['state', 'export'])).stdout).toBe('')
  })

  test('imports pretty-printed JSON from stdin after confirmation', async () => {
    await service(['init'])
    const pretty = (await readFile(golden, 'utf8')).trim().split('\n').map((line) =>
      JSON.stringify(JSON.parse(line), null, 2)
    ).join('')
    const { code, stdout, stderr } = await service(['state', 'import'], { stdin: `y\n${pretty}` })
    expect({ code, stdout, stderr }).toEqual({
      code: 0,
      stdout: 'The pinset (state) of this peer will be replaced. Continue? [y/n]: ',
      stderr: 'reading from stdin, Ctrl-D to finish\n'
    })
    expect(await exported()).toEqual(await expectedPins())
    expect((await service(['state', 'cleanup'], { stdin: 'n\n' })).stdout).toBe(
      'The peer state will be removed.  Existing pins may be lost. Continue? [y/n]: '
    )
    expect(await exported()).toEqual(await expectedPins())
  })

  test('import rejects more than one file', async () => {
    expect(await service(['state', 'import', '-f', 'one.json', 'two.json'])).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('unexpected argument "two.json"') as string
    })
  })

  test('import and cleanup fail and change nothing if they cannot ask the user for confirmation', async () => {
    await service(['init'])
    await service(['state', 'import', '-f', golden])
    expect(await service(['state', 'import', golden])).toMatchObject({
      code: 1,
      stderr: 'error importing state: confirmation required, but stdin is closed. Nothing was imported. Use --force\n'
    })
    expect(await service(['state', 'cleanup'])).toMatchObject({
      code: 1,
      stderr: 'error cleaning the state: confirmation required, but stdin is closed. Nothing was removed. Use --force\n'
    })
    expect(await exported()).toEqual(await expectedPins())
  })

  test("import applies the cluster's default replication factors and allocates pins to this peer", async () => {
    const cids = ['QmP5m4vxj9uUwrEJG53bPw3X2onwoywqevrGZ2Yzfngoay', 'QmdzvHZt6QRJzySuVzURUvKCUzrgGwksvrsnqTryqxD4yn']
    const file = join(home, 'pins')
    await writeFile(file, JSON.stringify([{ cid: cids[0] }, { Cid: cids[1], Name: 'x', Replication_Factor_Min: 1 }]))
    const pins = async (): Promise<unknown> =>
      (await exported()).map((line) => JSON.parse(line) as { cid: string }).toSorted((a, b) => a.cid < b.cid ? -1 : 1)
    await service(['init'])
    const { id } = JSON.parse(await readFile(join(folder, 'identity.json'), 'utf8')) as { id: string }
    expect((await service(['state', 'import', '-f', file])).code).toBe(0)
    expect(await pins()).toMatchObject([
      { replication_factor_min: -1, replication_factor_max: -1, allocations: [] },
      { name: 'x', replication_factor_min: 1, replication_factor_max: 1, allocations: [id] }
    ])
    const { cluster, ...others } = await config()
    await writeFile(
      join(folder, 'service.json'),
      JSON.stringify({ ...others, cluster: { ...cluster, replication_factor_min: 2, replication_factor_max: 3 } })
    )
    expect((await service(['state', 'import', '-f', file])).code).toBe(0)
    expect(await pins()).toMatchObject([
      { replication_factor_min: 2, replication_factor_max: 3, allocations: [id] },
      { replication_factor_min: 1, replication_factor_max: 3, allocations: [id] }
    ])
  })

  test('an invalid import changes nothing', async () => {
    await service(['init'])
    await service(['state', 'import', '-f', golden])
    expect(await service(['state', 'import', '-f', 'nosuch'])).toEqual(recorded('state', 'import', '-f', 'nosuch'))
    const first = (await readFile(golden, 'utf8')).split('\n')[0] ?? ''
    const cases: ReadonlyArray<readonly [string, string]> = [
      [`${first}\nnot json`, 'expected a JSON object, found "n" at line 2 column 1'],
      [`${first}{"cid":"nope"}`, 'pin 2: cid'],
      [`${first}\n{"cid":`, 'unexpected end of input in the object that begins at line 2 column 1'],
      [`${first}\n{"cid":"x}\n${first}`, 'not valid JSON at line 2 column 11'],
      [`${first}\n{"cid":'x'}`, 'pin 2: not valid JSON at line 2 column 8'],
      [`[${first}`, 'unexpected end of input in an array'],
      [first.replace('"recursive"', '5'), 'pin 1: mode: not a string (line 1)'],
      ['[]', 'the input contains no pins, so the existing pins'],
      [first.replace('"my pin"', JSON.stringify('x'.repeat(2 ** 20))), 'exceed the limit of'],
      ['\n', 'the input contains no pins, so the existing pins']
    ]
    for (const [text, message] of cases) {
      const bad = join(home, 'bad')
      await writeFile(bad, text)
      const { code, stderr } = await service(['state', 'import', '-f', bad])
      expect([code, stderr]).toEqual([1, expect.stringContaining('error importing state: ')])
      expect(stderr).toContain(message)
      expect(await exported(), message).toEqual(await expectedPins())
    }
  })

  test('an import does not delete the files of a damaged store', async () => {
    await service(['init'])
    await service(['state', 'import', '-f', golden])
    const store = join(folder, 'leveldb')
    await rm(join(store, 'CURRENT'))
    const before = await readdir(store)
    const { code, stderr } = await service(['state', 'import', '-f', golden])
    expect([code, stderr]).toEqual([1, expect.stringContaining('is damaged: the file CURRENT is missing') as string])
    expect(await readdir(store)).toEqual(before)
  })

  test('import flags override replication factors and allocations', async () => {
    await service(['init'])
    const peer = '12D3KooWK99VoVxNE7XzyBwXEzW7xhK7Gpv85r9F3V3fyKSUKPH5'
    expect((await service(['state', 'import', '-f', '--rmin', '1', '--rmax', '2', '--allocs', peer, golden])).code)
      .toBe(0)
    for (const line of await exported()) {
      expect(JSON.parse(line)).toMatchObject({
        replication_factor_min: 1,
        replication_factor_max: 2,
        allocations: [peer]
      })
    }
    expect((await service(['state', 'import', '-f', '--allocs', 'nobody', golden])).stderr).toBe(
      'error parsing flags: --allocs: "nobody" is not a peer ID\n'
    )
    expect((await service(['state', 'import', '-f', '--rmin', 'x', golden])).stderr).toBe(
      'error parsing flags: --rmin: expected an integer\n'
    )
  })

  test('crdt info, mark-dirty and mark-clean print the same output as the Go implementation', async () => {
    await service(['init'])
    expect(await service(['state', 'crdt', 'info'])).toEqual({
      code: 0,
      stdout: 'Number of heads: 0. Current max-height: 0. Dirty: false\nHeads: []',
      stderr: '\npins: 0, blocks: 0, missing blocks: 0\n'
    })
    await service(['state', 'import', '-f', golden])
    const clean = await service(['state', 'crdt', 'info'])
    expect(clean.stdout).toMatch(
      /^Number of heads: 1\. Current max-height: 1\. Dirty: false\nHeads: \[bafybei[a-z2-7]{52}\]$/
    )
    expect(await service(['state', 'crdt', 'mark-dirty'])).toEqual({
      code: 0,
      stdout: "Datastore marked 'dirty'\n",
      stderr: ''
    })
    expect((await service(['state', 'crdt', 'info'])).stdout).toBe(clean.stdout.replace('false', 'true'))
    expect(await service(['state', 'crdt', 'mark-clean'])).toEqual({
      code: 0,
      stdout: "Datastore marked 'clean'\n",
      stderr: ''
    })
    expect(await service(['state', 'crdt', 'info'])).toEqual(clean)
  })

  test('crdt dot prints the DAG in Graphviz format', async () => {
    await service(['init'])
    await service(['state', 'import', '-f', golden])
    const head = /\[(\w+)\]/.exec((await service(['state', 'crdt', 'info'])).stdout)?.[1] ?? ''
    const graph = `digraph CRDTDAG {\nsubgraph heads {\n${head}\n}\n${head} [label="1 | ${head.slice(-4)}: +${
      (await expectedPins()).length
    } -0"]\n${head} -> {}\nsubgraph sg_${head} {\n}\n}\n`
    expect(await service(['state', 'crdt', 'dot'])).toEqual({ code: 0, stdout: graph, stderr: '' })
    const file = join(home, 'dag.dot')
    expect(await service(['state', 'crdt', 'dot', '-f', file])).toEqual({ code: 0, stdout: '', stderr: '' })
    expect(await readFile(file, 'utf8')).toBe(graph)
    expect((await service(['state', 'crdt', 'dot', '-f', join(home, 'no', 'such')])).stderr).toMatch(
      /^error writing the graph: open .*: no such file/
    )
  })

  test('crdt repair fixes a store that fails to open', async () => {
    await service(['init'])
    await service(['state', 'import', '-f', golden])
    const data = join(folder, 'leveldb')
    for (const name of await readdir(data)) {
      if (name.startsWith('MANIFEST') || name === 'CURRENT') await rm(join(data, name))
    }
    const refused = await service(['state', 'export'])
    expect(refused).toEqual({
      code: 1,
      stdout: '',
      stderr:
        `error opening the datastore: the data folder ${data} is damaged: the file CURRENT is missing; stop pinswarm and run \`pinswarm state crdt repair\`\n`
    })
    const count = (await expectedPins()).length
    expect(await service(['state', 'crdt', 'repair'])).toEqual({
      code: 0,
      stdout: `Datastore repaired. pins: ${count}, blocks: 1, missing blocks: 0\n`,
      stderr: `${refused.stderr.slice('error opening the datastore: '.length)}repairing the store files\n`
    })
    expect(await exported()).toEqual(await expectedPins())
    expect(await service(['state', 'crdt', 'repair'])).toMatchObject({ code: 0, stderr: '' })
    expect(await exported()).toEqual(await expectedPins())
  })

  test('crdt repair also fixes the pin store of the embedded IPFS', async () => {
    await service(['init', '--ipfs', 'helia'])
    const pins = join(folder, 'helia', 'pins')
    await mkdir(pins, { recursive: true })
    const store = await openLevelStore(pins)
    await store.batch([{ type: 'put', key: 'pin/a', value: Buffer.from('-1') }])
    await store.close()
    await rm(join(pins, 'CURRENT'))
    const { code, stdout, stderr } = await service(['state', 'crdt', 'repair'])
    expect([code, stdout, stderr]).toEqual([
      0,
      'Datastore repaired. pins: 0, blocks: 0, missing blocks: 0\n',
      expect.stringContaining(`${pins} is damaged: the file CURRENT is missing`)
    ])
    const again = await openLevelStore(pins)
    expect(await again.has('pin/a')).toBe(true)
    await again.close()
  })

  test('requires the daemon to be stopped', async () => {
    await service(['init'])
    const lock = await lockFolder(folder)
    for (const args of [
      ['export'],
      ['cleanup', '-f'],
      ['import', '-f', golden],
      ['crdt', 'info'],
      ['crdt', 'dot'],
      ['crdt', 'mark-dirty'],
      ['crdt', 'mark-clean'],
      ['crdt', 'repair']
    ]) expect((await service(['state', ...args])).stderr, args[0]).toMatch(/^error obtaining execution lock:/m)
    await lock.release()
    await mkdir(join(home, 'empty'))
    expect((await service(['-c', join(home, 'empty'), 'state', 'export'])).stderr).toMatch(
      /^error loading configurations: open .*empty\/service\.json/
    )
  })
})
