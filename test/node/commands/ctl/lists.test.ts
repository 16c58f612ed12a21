/** Tests `ipfs-cluster-ctl` with multiple CIDs, pin lists and imports from a remote pinning service. */
import { multiaddr } from '@multiformats/multiaddr'
import { spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { mkdtemp, rm, truncate, writeFile } from 'node:fs/promises'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest'
import { remotePins } from '../../../../node/commands/ctl/lists/remote-pins.ts'
import { runCtl } from '../../../../node/commands/ctl/program.ts'
import { createApi } from '../../../../src/api/api.ts'
import { createPinsvcApi } from '../../../../src/api/pinsvc/pinsvc.ts'
import { testCid, testPeer } from '../../../contract/values.ts'
import { programPath, run, runOnTerminal } from '../../../processes.ts'
import { MemoryCluster } from '../../../src/api/memory-cluster.ts'
import { serveApi } from '../../http/serve-api.ts'
import { runInProcess } from '../run-in-process.ts'

const texts = Array.from({ length: 2500 }, (_, number) => testCid(number).toString())
const [one = '', two = '', three = ''] = texts

let folder = ''
let cluster: MemoryCluster
let host = ''
beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'pinswarm-lists-'))
})
afterAll(async () => {
  await rm(folder, { recursive: true, force: true })
})

beforeEach(async () => {
  cluster = new MemoryCluster()
  host = (await serveApi(createApi(cluster))).host
})

const ctl = (...args: readonly string[]) => runInProcess(runCtl, ['--host', host, ...args])

async function list (name: string, text: string): Promise<string> {
  const file = join(folder, name)
  await writeFile(file, text)
  return file
}

describe('multiple CID arguments', () => {
  it('are all processed, with one output line each', async () => {
    const added = await ctl('pin', 'add', one, two, `https://ipfs.io/ipfs/${three}`)
    expect([added.code, added.stdout.split('\n').map((line) => line.split(' ')[0])]).toEqual([0, [one, two, three, '']])
    expect((await ctl('pin', 'ls', one, three)).stdout.match(/PIN/g)).toHaveLength(2)
    for (const command of ['status', 'recover']) {
      expect((await ctl(command, one, two)).stdout.match(/^baf/gm), command).toHaveLength(2)
    }
    expect((await ctl('pin', 'add', '--wait', one, two)).stdout.match(/PINNED/g)).toHaveLength(4)
    const removed = await ctl('pin', 'rm', one, two, three)
    expect([removed.code, cluster.pinset.size]).toEqual([0, 0])
  })

  it('are processed even if there are 1,500 of them', async () => {
    const many = texts.slice(0, 1500)
    expect((await ctl('pin', 'add', ...many)).stdout.match(/PIN/g)).toHaveLength(1500)
    for (const command of ['status', 'recover', 'pin ls', 'pin rm']) {
      const { code, stdout } = await ctl(...command.split(' '), ...many)
      expect([code, stdout.match(/^baf/gm)?.length], command).toEqual([0, 1500])
    }
  })

  it('are all processed even if one of them fails, and the failure is reported', async () => {
    await ctl('pin', 'add', one)
    const removed = await ctl('pin', 'rm', two, one)
    expect(removed).toEqual({
      code: 1,
      stdout: expect.stringContaining(one) as string,
      stderr: `/ipfs/${two}: pin is not part of the pinset\nerror : 1 of 2 failed\n`
    })
    expect(cluster.pinset.size).toBe(0)
  })

  it('are all rejected if one is not a valid CID', async () => {
    expect(await ctl('pin', 'add', one, 'nonsense!')).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('invalid cid') as string
    })
    expect(cluster.pinset.size).toBe(0)
  })

  it('are rejected by commands that take a fixed number of CIDs, with an error that names the extra argument', async () => {
    expect(await ctl('get', one, two)).toMatchObject({
      code: 1,
      stderr: expect.stringContaining(`unexpected argument "${two}"`) as string
    })
    expect(await ctl('pin', 'update', one, two, three)).toMatchObject({
      code: 1,
      stderr: expect.stringContaining(`unexpected argument "${three}"`) as string
    })
  })
})

describe('a pin list given with --from', () => {
  it('is previewed by --dry-run and pinned with its names, skipping existing pins', async () => {
    const file = await list(
      'pins.csv',
      `\uFEFFname;cid\r\n${texts.slice(0, 300).map((cid, number) => `photo ${number};${cid}`).join('\r\n')}\r\nbad;${
        one.slice(0, -4)
      }\r\n`
    )
    const shown = await ctl('pin', 'add', '--from', file, '--dry-run')
    expect(shown).toEqual({
      code: 1,
      stdout: '',
      stderr: expect.stringMatching(
        /^line 302: invalid cid.*\n.*: 300 CIDs from column 2 \(cid\) with names from column 1 \(name\), 1 line rejected\n(?: {2}baf\w+ \| photo \d\n){5} {2}and 295 more\nerror : not everything would be pinned: 1 rejected\n$/
      ) as string
    })
    expect(cluster.pinset.size).toBe(0)
    await ctl('pin', 'add', '--name', 'mine', one)
    const added = await ctl('pin', 'add', '--from', file, '--replication', '1')
    expect(added).toMatchObject({
      code: 1,
      stdout: '299 pinned, 1 already pinned\n',
      stderr: expect.stringContaining('not everything was pinned: 1 rejected') as string
    })
    expect([cluster.pinset.get(one)?.name, cluster.pinset.get(two)]).toEqual([
      'mine',
      expect.objectContaining({ name: 'photo 1', replicationFactorMin: 1 })
    ])
  })

  it.skipIf(spawnSync('script', ['--version']).status !== 0)(
    'is not unpinned if the user presses Ctrl-C at the confirmation prompt',
    async () => {
      const file = await list('old.txt', one)
      await ctl('pin', 'add', one)
      const { code } = await runOnTerminal(programPath('ipfs-cluster-ctl'), `--host ${host} pin rm --from '${file}'`, {
        typed: '\u0003',
        prompt: /\[y\/N\]/
      })
      expect([code, cluster.pinset.size]).toEqual([125, 1])
    }
  )

  it('can be read from stdin, with the results printed as JSON', async () => {
    const { code, stdout, stderr } = await run('ipfs-cluster-ctl', [
      '--host',
      host,
      '--enc',
      'json',
      'pin',
      'add',
      '--from',
      '-'
    ], { stdin: Buffer.from(`${one}\n${two}\n`) })
    expect([code, stderr]).toEqual([0, 'standard input: 2 CIDs\n'])
    expect(JSON.parse(`[${stdout.toString().replaceAll('}\n{', '},{')}]`)).toEqual([
      expect.objectContaining({ cid: one }),
      expect.objectContaining({ cid: two })
    ])
  })

  it('is unpinned only after confirmation', async () => {
    const file = await list('old.txt', `${one}\n${two}\n${three}\n`)
    await ctl('pin', 'add', one, two)
    expect(await ctl('pin', 'rm', '--from', file)).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('Use --yes') as string
    })
    expect(await ctl('pin', 'rm', '--from', file, '--yes')).toMatchObject({
      code: 0,
      stdout: '2 unpinned, 1 not in the pinset\n'
    })
    expect(cluster.pinset.size).toBe(0)
  })

  it('must be given with --dry-run, or the command fails without changing any pins', async () => {
    await ctl('pin', 'add', one)
    for (const command of ['add', 'rm']) {
      expect(await ctl('pin', command, '--dry-run', one), command).toMatchObject({
        code: 1,
        stderr: expect.stringContaining('--dry-run requires --from') as string
      })
    }
    expect(cluster.pinset.size).toBe(1)
  })

  const samples = join(import.meta.dirname, '../../../src/api/pin-lists/samples')
  const expected = JSON.parse(readFileSync(join(samples, 'expected.json'), 'utf8')) as Record<
    string,
    { readonly cids: readonly string[], readonly names?: Record<string, readonly string[]>, readonly may_refuse?: true }
  >
  it.each(Object.entries(expected))(
    'pins or reports every CID of the sample %s, and pins no others',
    async (file, { cids, names, may_refuse }) => {
      const dry = await ctl('pin', 'add', '--from', join(samples, file), '--dry-run')
      const { code, stderr } = await ctl('pin', 'add', '--from', join(samples, file))
      const reported = may_refuse === true ? cids.filter((cid) => stderr.includes(cid)) : []
      expect([...cluster.pinset.keys(), ...reported].sort()).toEqual(cids.toSorted())
      expect([code, dry.code]).toEqual(reported.length === 0 ? [0, 0] : [1, 1])
      for (const [cid, allowed] of Object.entries(names ?? {})) expect(allowed).toContain(cluster.pinset.get(cid)?.name)
    }
  )

  it('cannot be unpinned without --field if it has two columns of CIDs', async () => {
    const file = await list('two.csv', `image,thumb\n${one},${two}\n`)
    expect((await ctl('pin', 'add', '--from', file, '--field', 'image', '--field', '2')).stdout).toBe('2 pinned\n')
    for (const flags of [['--yes'], ['--dry-run'], ['-y', '--field', '1', '--field', '2'], ['-y', '--field', 'x']]) {
      expect([(await ctl('pin', 'rm', '--from', file, ...flags)).code, cluster.pinset.size]).toEqual([1, 2])
    }
    expect((await ctl('pin', 'rm', '--from', file, '--yes')).stderr).toContain(`--field 'column 1' --field 'column 2'`)
    expect((await ctl('pin', 'rm', '--from', file, '--yes', '--field', 'column 2')).code).toBe(0)
    expect([...cluster.pinset.keys()]).toEqual([one])
  })

  it('can be the text output of `pin ls`, and CIDs that appear inside pin names are ignored', async () => {
    await ctl('pin', 'add', two)
    for (const name of [two, `old\n${two}`, `a | ${two}`, `a\r${two} recursive`]) {
      await ctl('pin', 'add', '--name', name, one)
      const file = await list('ls.txt', (await ctl('pin', 'ls', one)).stdout)
      expect([(await ctl('pin', 'rm', '--from', file, '--yes')).code, ...cluster.pinset.keys()]).toEqual([0, two])
    }
  })

  it('can be the JSON output of `pin ls`, and its pin options apply unless flags override them', async () => {
    await cluster.pin(testCid(0), {
      name: ` "${two}"\n`,
      mode: 'direct',
      replicationFactorMin: 1,
      replicationFactorMax: 2,
      shardSize: 1000,
      expireAt: Date.parse('2100-01-01T00:00:00Z'),
      metadata: { from: three, empty: '' },
      origins: [multiaddr(`/dnsaddr/pins.example/p2p/${testPeer(3).toString()}`)]
    })
    const listing = async (): Promise<string> =>
      (await ctl('--enc', 'json', 'pin', 'ls')).stdout.replace(/"timestamp": ".*"/, '"timestamp": null')
    const before = await listing()
    const file = await list('pins.json', before)
    expect((await ctl('pin', 'rm', '--from', file, '--yes')).stdout).toBe('1 unpinned\n')
    expect((await ctl('pin', 'add', '--from', file)).code).toBe(0)
    expect(await listing()).toBe(before)
    await ctl('pin', 'rm', one)
    await ctl('pin', 'add', '--from', file, '--mode', 'recursive', '-r', '-1', '--metadata', 'a=b')
    expect(cluster.pinset.get(one)).toMatchObject({
      mode: 'recursive',
      replicationFactorMax: -1,
      metadata: { a: 'b', from: three }
    })
  })

  it('causes an error with the position of the syntax error if it is invalid JSON', async () => {
    const { code, stderr } = await ctl('pin', 'add', '--from', await list('cut.json', `[\n"${one}"\n"${two}"]`))
    expect([code, cluster.pinset.size]).toEqual([1, 0])
    expect(stderr).toContain('cut.json is not valid JSON: syntax error at line 3 column 1')
  })

  it('is rejected as soon as it exceeds the size limit', async () => {
    // A sparse file that is too large to be read whole.
    const file = await list('large.txt', '')
    await truncate(file, 2 ** 33)
    expect((await ctl('pin', 'add', '--from', file)).stderr).toContain('exceeds the limit of 128 MiB')
  })

  it('is rejected with a specific error if it is missing, has no CIDs or is combined with arguments', async () => {
    expect((await ctl('pin', 'add', '--from', join(folder, 'none'))).stderr).toContain('no such file')
    expect((await ctl('pin', 'add', '--from', await list('empty.txt', 'nothing here\n'))).stderr).toContain(
      'no CID found in'
    )
    expect((await ctl('pin', 'add', '--from', await list('a.txt', one), two)).stderr).toContain(
      'CID arguments cannot be used with --from'
    )
  })

  it('stops being processed immediately if the API is unreachable', async () => {
    host = '/ip4/127.0.0.1/tcp/1'
    const { code, stderr } = await ctl('pin', 'add', '--from', await list('all.txt', texts.join('\n')))
    expect([code, stderr]).toEqual([
      1,
      expect.stringContaining('0 pinned, out of 2,500. Run the same command again to resume.') as string
    ])
  })
})

describe('pin import', () => {
  it('imports all pages of pins with their names and metadata', async () => {
    const remote = new MemoryCluster()
    let created = Date.parse('2026-01-01T00:00:00Z')
    // Create several pins per second, so that they share a timestamp: the service reports only whole seconds.
    remote.now = () => created += 100
    for (const [number, cid] of texts.entries()) {
      await remote.pin(testCid(number), { name: `pin ${number}`, metadata: { cid } })
    }
    const service = (await serveApi(createPinsvcApi(remote))).base
    expect(await ctl('pin', 'import', '--service', service, '--token', 'x', '--dry-run')).toMatchObject({
      code: 0,
      stderr: `${service}: 2,500 CIDs\n`
    })
    expect(cluster.pinset.size).toBe(0)
    expect(await ctl('pin', 'import', '--service', `${service}/pins/`, '--token', 'x')).toMatchObject({
      code: 0,
      stdout: '2,500 pinned\n'
    })
    expect(cluster.pinset.get(two)).toMatchObject({ name: 'pin 1', metadata: { cid: two } })
  })

  it('imports the valid pins and exits with 1 if some are invalid or missing', async () => {
    const results = [one, 'nonsense'].map((cid) => ({ requestid: cid, pin: { cid }, delegates: ['/ip4/x/p2p/y'] }))
    const server = createServer((_, response) => response.end(JSON.stringify({ count: 5, results })))
    await once(server.listen(0, '127.0.0.1'), 'listening')
    onTestFinished(() => {
      server.close()
    })
    const service = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
    for (const flags of [['--dry-run'], []]) {
      expect(await ctl('pin', 'import', '--service', service, '--token', 'x', ...flags)).toMatchObject({
        code: 1,
        stderr: expect.stringContaining('1 invalid, the service reports 5 pins but listed 2') as string
      })
    }
    expect([...cluster.pinset.keys()]).toEqual([one])
  })

  it('lists the CIDs that no peer could fetch', async () => {
    const remote = new MemoryCluster()
    await remote.pin(testCid(0), { name: 'gone' })
    const service = (await serveApi(createPinsvcApi(remote))).base
    cluster.statusOfPins = 'pin_error'
    expect(await ctl('pin', 'import', '--service', service, '--token', 'x')).toMatchObject({
      code: 1,
      stdout: expect.stringContaining(`${one} | gone: `) as string,
      stderr: expect.stringContaining('failed to fetch 1 CID') as string
    })
  })

  it('retries after rate limits and server errors, but not after a rejected token', async () => {
    const responses: ReadonlyArray<readonly [status: number, headers: Readonly<Record<string, string>>, body: string]> =
      [
        [429, { 'Retry-After': '3' }, ''],
        [503, {}, 'busy'],
        [
          200,
          {},
          JSON.stringify({
            count: 1,
            results: [{
              requestid: 'a',
              created: '2026-01-01T00:00:00Z',
              pin: { cid: one, meta: null },
              delegates: ['/dns4/node/tcp/4001']
            }]
          })
        ],
        [401, {}, '']
      ]
    let requestCount = 0
    const server = createServer((request, response) => {
      expect(request.headers.authorization).toBe('Bearer secret')
      const [status, headers, body] = responses[requestCount++] ?? [500, {}, '']
      response.writeHead(status, headers).end(body)
    })
    await new Promise<void>((resolve) => {
      server.listen(0, '127.0.0.1', resolve)
    })
    onTestFinished(() => {
      server.close()
    })
    const delays: number[] = []
    const options = {
      service: `http://127.0.0.1:${(server.address() as AddressInfo).port}/psa`,
      token: 'secret',
      signal: new AbortController().signal,
      fetch,
      onPause: (_: string, ms: number) => {
        delays.push(ms)
      },
      clock: { now: Date.now, sleep: async () => {} }
    }
    expect((await remotePins(options)).pins).toEqual([{ cid: one, name: '', metadata: {}, origins: [] }])
    expect(delays).toEqual([3000, 2000])
    await expect(remotePins(options)).rejects.toThrow('rejected the access token')
    const withCredentials = { ...options, service: 'http://ana:s3cret@127.0.0.1:1' }
    await expect(remotePins(withCredentials)).rejects.toThrow('--service must not contain a user name or password')
  })
})
