/** Sends every option of each supported call to an offline kubo and to the proxy of an embedded store. */
import * as dagCbor from '@ipld/dag-cbor'
import { create } from 'kubo-rpc-client'
import { execFileSync } from 'node:child_process'
import { gunzipSync } from 'node:zlib'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { toArray } from '../../../src/base/async/to-array.ts'
import { freePort } from '../../ports.ts'
import { has, needs } from '../../prerequisites.ts'
import { createPeerProcess, type PeerProcess } from '../../processes.ts'
import { createKubo, type Kubo, newSecret, runIpfs } from '../programs.ts'

interface Call {
  /** The queries to which each option is added. `D`, `H`, `V` and `N` stand for the CIDs of the stored content. */
  readonly queries: readonly string[]
  readonly body?: () => Uint8Array | string
  /** The values of the options that are not boolean. */
  readonly values?: Readonly<Record<string, readonly string[]>>
  /** Reduces the lines of a response to what both nodes must agree on. */
  readonly essence?: (line: Record<string, unknown>) => unknown
}

/** The client applies these options. */
const ofClient = ['stdin-name', 'ignore', 'ignore-rules-path', 'output', 'silent']
const globals = ['offline=true', 'cid-base=base36', 'upgrade-cidv0-in-output=true', 'encoding=text', 'local-only=true']
const added = ({ Hash, Name, Size }: Record<string, unknown>): unknown => Hash && { Hash, Name, Size }
const withoutEmptyNames = (line: unknown): unknown =>
  JSON.parse(JSON.stringify(line, (key, value: unknown) => key === 'Name' && value === '' ? undefined : value))
let car = new Uint8Array()

const calls: Readonly<Record<string, Call>> = {
  add: {
    queries: ['progress=false'],
    body: () => 'x'.repeat(3000),
    essence: added,
    values: {
      'pin-name': ['a'],
      'to-files': ['/a'],
      'cid-version': ['1'],
      hash: ['sha2-512'],
      chunker: ['size-100', 'size-100&trickle=1'],
      'max-file-links': ['2&chunker=size-100'],
      'max-directory-links': ['1'],
      'max-hamt-fanout': ['8'],
      'inline-limit': ['8'],
      mode: ['420'],
      mtime: ['5'],
      'mtime-nsecs': ['5']
    }
  },
  cat: {
    queries: ['arg=D/a', 'arg=D/a&arg=D/link&arg=D/large', 'arg=D/link&arg=D/a&arg=D/a'],
    values: { offset: ['6'], length: ['0', '7'] }
  },
  ls: { queries: ['arg=D', 'arg=V', 'arg=H', 'arg=D/sub&arg=D/large&arg=D/a&arg=D/link', 'arg=V&size=false'] },
  resolve: { queries: ['arg=/ipfs/D/sub'] },
  get: { queries: ['arg=V/large'], values: { 'compression-level': ['9'] } },
  'files/stat': { queries: ['arg=/ipfs/V', 'arg=/ipfs/D/link'], values: { format: ['<hash>'] } },
  'block/get': { queries: ['arg=N'] },
  'block/stat': { queries: ['arg=N'] },
  'block/put': {
    queries: [''],
    body: () => dagCbor.encode('block'),
    values: { 'cid-codec': ['dag-cbor'], mhtype: ['sha2-512'], mhlen: ['20'], format: ['cbor'] }
  },
  'dag/put': {
    queries: [''],
    body: () => '{"a":[1,2.5]}',
    values: { 'store-codec': ['dag-json', 'json'], 'input-codec': ['json', 'raw'], hash: ['sha2-512'] }
  },
  'dag/get': { queries: ['arg=N', 'arg=N/list', 'arg=V'], values: { 'output-codec': ['dag-cbor', 'json'] } },
  'dag/resolve': { queries: ['arg=N/list/1'] },
  refs: { queries: ['arg=D&arg=N', 'arg=V'], values: { format: ['<linkname>'], 'max-depth': ['1&recursive=true'] } },
  'dag/export': { queries: ['arg=V'] },
  'dag/import': { queries: [''], body: () => car },
  'pin/add': { queries: ['arg=D/sub'], values: { name: ['a'] }, essence: ({ Pins }) => Pins },
  'pin/ls': {
    queries: ['arg=N'],
    values: { type: ['recursive', 'direct'], name: ['none'] },
    essence: withoutEmptyNames
  }
}

describe.runIf(has('kubo'))(`the options of kubo's calls${needs('kubo')}`, { timeout: 90_000 }, () => {
  let kubo: Kubo
  let peer: PeerProcess
  let ports: readonly number[]
  const cids: Record<string, string> = {}

  /** Returns the result of a call: undefined for a failure, the parsed lines of JSON, or else the bytes as text. */
  async function send (port: number, command: string, query: string, { body, essence }: Omit<Call, 'queries'>) {
    const form = new FormData()
    form.append('file', new Blob([body?.() as string]), 'file')
    const search = query.replaceAll(/(?<=arg=(?:\/ipfs\/)?)[DHVN]\b/g, (name) => cids[name] ?? '')
    const url = `http://127.0.0.1:${port}/api/v0/${command}?${search}`
    // A streamed body could still be in transit when a refusal closes the connection.
    const encoded = new Response(form)
    const response = await fetch(url, {
      method: 'POST',
      ...body && { headers: encoded.headers, body: await encoded.bytes() }
    })
    const bytes = Buffer.from(await response.arrayBuffer())
    if (!response.ok) return { refusal: bytes.toString() }
    const type = response.headers.get('content-type') ?? ''
    if (command === 'get') return { result: (type.includes('gzip') ? gunzipSync(bytes) : bytes).length > 600_000 }
    if (!type.includes('json') || command === 'dag/get') return { result: bytes.toString('latin1') }
    const lines = bytes.toString().split('\n').filter(Boolean).map((line) =>
      JSON.parse(line) as Record<string, unknown>
    )
    // kubo streams the entries of a sharded folder in any order.
    if (command === 'ls') lines.sort((one, other) => JSON.stringify(one).localeCompare(JSON.stringify(other)))
    return { result: lines.map(essence ?? ((line) => line)).filter(Boolean) }
  }

  /** Returns true if the proxy has given kubo's result. Otherwise, it must have said that it lacks a feature. */
  async function compare (command: string, query: string, call: Omit<Call, 'queries'> = {}): Promise<boolean> {
    const [theirs, ours] = await Promise.all(ports.map(async (port) => await send(port, command, query, call)))
    if (ours?.refusal === undefined) expect.soft(ours, `${command}?${query}`).toEqual(theirs?.refusal ? ours : theirs)
    else if (theirs?.refusal === undefined) expect.soft(ours.refusal, `${command}?${query}`).toMatch(/not supported/)
    return ours?.refusal === undefined
  }

  beforeAll(async () => {
    kubo = await createKubo()
    ports = [kubo.apiPort, await freePort()]
    const env = { CLUSTER_IPFSPROXY_LISTENMULTIADDRESS: `/ip4/127.0.0.1/tcp/${ports[1]}` }
    peer = await createPeerProcess({ name: 'ours', secret: newSecret(), ipfs: 'helia', env })
    await Promise.all([kubo.start(['--offline']), peer.start()])
    const api = `/ip4/127.0.0.1/tcp/${ports[0]}`
    const [theirs, ours] = [create(api), create(`/ip4/127.0.0.1/tcp/${ports[1]}`)]
    const script = `mkdir -p top/sub many; cd top; echo hello > a; echo b > sub/b; ln -s sub/b link
      seq 100000 199999 > large; cd ../many; touch $(seq 1 40) é Z`
    execFileSync('sh', ['-c', script], { cwd: peer.folder })
    const add = async (...args: string[]) =>
      (await runIpfs(api, ['add', '-rQ', ...args], '', peer.folder)).stdout.trim()
    cids['D'] = await add('--cid-version=1', `${peer.folder}/top`)
    cids['V'] = await add('--preserve-mode', '--preserve-mtime', `${peer.folder}/top`)
    cids['H'] = await add('--max-directory-links=4', `${peer.folder}/many`)
    cids['N'] = String(await theirs.dag.put({ list: [1, { deep: 'x' }] }, { pin: true }))
    for (const cid of Object.values(cids)) {
      const response = await fetch(`http://127.0.0.1:${ports[0]}/api/v0/dag/export?arg=${cid}`, { method: 'POST' })
      car = await response.bytes()
      await toArray(ours.dag.import([car]))
    }
  }, 120_000)
  afterAll(async () => {
    await Promise.all([peer.stop(), kubo.stop()])
    await Promise.all([peer.remove(), kubo.remove()])
  })

  test.for(Object.entries(calls))('%s gives the result of kubo, or refuses', async ([command, call]) => {
    const { stdout } = await runIpfs(
      `/ip4/127.0.0.1/tcp/${ports[0]}`,
      [...command.split('/'), '--help'],
      '',
      peer.folder
    )
    const listed = /^OPTIONS$([^]*?)^[A-Z]+$/m.exec(stdout)?.[1]?.matchAll(/^ {2}(?:-(\w), +)?--([\w-]+) +(\w+)/gm)
      ?? []
    const options = Array.from(listed).flatMap(([, short, name = '', type]) => {
      const values = ofClient.includes(name) ? [] : type === 'bool' ? ['true', 'false', '1'] : call.values?.[name]
      expect(values, `a value for ${name}`).toBeDefined()
      return [name, short ?? []].flat().flatMap((each) => (values ?? []).map((value) => `${each}=${value}`))
    })
    for (const query of call.queries) {
      expect(await compare(command, query, call), query).toBe(true)
      for (const option of [...options, ...globals]) await compare(command, `${query}&${option}`, call)
    }
  })

  test('dag-json has the bytes that kubo writes, and no character is dropped', async () => {
    const values = [
      '"\\u2028\\u2029\\b\\f\\\\b<&>\\u007f"',
      '[1e17,1.5e300,1e-7,1.0]',
      '{"😀":1,"b":2,"aa":3}',
      '"\\ufeffa"'
    ]
    for (const value of [...values, '"\ufeffa"', '{"😀":1,"\uff21":2}']) {
      const isWritten = await compare('dag/put', 'store-codec=dag-json', { body: () => value })
      expect(isWritten || !values.includes(value), value).toBe(true)
    }
    for (const value of ['\ufeffa', { '\ufeffa': 1 }, 'a\ufeff']) {
      const { result } = await send(ports[0] ?? 0, 'block/put', 'cid-codec=dag-cbor', {
        body: () => dagCbor.encode(value)
      })
      await compare('block/put', 'cid-codec=dag-cbor', { body: () => dagCbor.encode(value) })
      const isRead = await compare('dag/get', `arg=${(result as [{ Key: string }])[0].Key}`)
      expect(isRead || value !== 'a\ufeff').toBe(true)
    }
  })

  test('the version has only numbers before its first hyphen', async () => {
    const { version } = await create(`/ip4/127.0.0.1/tcp/${ports[1]}`).version()
    expect(version).toMatch(/^\d+\.\d+\.\d+-[\w.]+$/)
  })
})
