/** Tests the IPFS proxy on an embedded store, with valid and invalid requests. */
import * as fc from 'fast-check'
import { CID } from 'multiformats/cid'
import { describe, expect, test } from 'vitest'
import { embeddedIpfs } from '../../../../src/api/proxy/embedded.ts'
import { multipart, upload } from '../../../contract/rest-api-cases.ts'
import { MemoryConnector } from '../../../doubles/memory-connector.ts'
import { MemoryCluster } from '../memory-cluster.ts'

const file = 'bafkreif2pall7dybz7vecqka3zo24irdwabwdi4wc55jznaq75q7eaavvu'
const folder = 'bafybeiczsscdsbs7ffqz55asqdf3smv6klcw3gofszvwlyarci47bgf354'
const unknown = 'QmX9skq5gAxy9CNxAtR66rw4paPNtTjkb5EmjkSqYPSZke'
const bytes = new TextEncoder().encode('0123456789')

interface Call {
  readonly method?: string
  readonly headers?: Readonly<Record<string, string>>
  readonly body?: string | Uint8Array
}

function setup (isFollower = false) {
  const cluster = new MemoryCluster()
  cluster.contents.set(file, { kind: 'file', bytes })
  cluster.contents.set(folder, {
    kind: 'directory',
    entries: [{ name: 'a.txt', cid: CID.parse(file), size: 10n, kind: 'file' }]
  })
  const connector = new MemoryConnector()
  connector.addBlock({ cid: CID.parse(file), bytes })
  const handler = embeddedIpfs(cluster, connector, isFollower)
  const send = async (path: string, { method = 'POST', headers = {}, body }: Call = {}) => {
    const found = await handler({
      method,
      url: `http://localhost/api/v0/${path}`,
      headers: new Headers(headers),
      body: body === undefined ? null : new Response(body as BodyInit).body,
      signal: new AbortController().signal
    })
    const text = await found.response.text()
    return { status: found.status, text, trailers: await found.trailers ?? [] }
  }
  return { connector, send }
}

const error = (message: string | RegExp): unknown => ({
  Message: typeof message === 'string' ? message : expect.stringMatching(message) as string,
  Code: 0,
  Type: 'error'
})

describe('kubo RPC API of the embedded store', () => {
  test('serves the read commands', async () => {
    const { send } = setup()
    const good: ReadonlyArray<readonly [path: string, text: string | RegExp]> = [
      [`cat?arg=${file}`, '0123456789'],
      [`cat?arg=/ipfs/${folder}/a.txt`, '0123456789'],
      [`cat?arg=${file}&offset=3&length=2`, '34'],
      [`cat?arg=${file}&offset=99`, ''],
      [`cat?arg=${file}&length=0`, ''],
      [`ls?arg=${file}`, `{"Objects":[{"Hash":"${file}","Links":[]}]}`],
      [`cat?arg=${file}&arg=${file}&o=8&l=4`, '8901'],
      [`block/get?arg=${file}`, '0123456789'],
      [`block/stat?arg=${file}`, `{"Key":"${file}","Size":10}`],
      [`resolve?arg=${file}`, `{"Path":"/ipfs/${file}"}`],
      ['version', /^{"Version":"1\.1\.6/]
    ]
    for (const [path, text] of good) {
      expect([path, await send(path)]).toEqual([path, {
        status: 200,
        text: typeof text === 'string' ? text : expect.stringMatching(text) as string,
        trailers: []
      }])
    }
  })

  test('rejects invalid requests with kubo-style errors', async () => {
    const { send } = setup()
    const bad: ReadonlyArray<readonly [path: string, status: number, message: string | RegExp]> = [
      ...['cat', 'ls', 'resolve', 'block/get', 'block/stat', 'get', 'dag/get', 'dag/resolve', 'dag/export'].flatMap((
        command
      ) =>
        [
          [command, 400, 'argument "ipfs-path" is required'],
          [`${command}?arg=x`, 500, /^invalid path "x"/],
          [`${command}?arg=${unknown}/a`, 500, /not found|no link/]
        ] as const
      ),
      [`cat?arg=${folder}`, 500, 'this dag node is a directory'],
      [`cat?arg=${file}&offset=x`, 400, /^could not convert value "x"/],
      [`cat?arg=${file}&length=-1`, 500, 'cannot specify negative length'],
      [`cat?arg=${folder}/nope`, 500, /nope/],
      [`cat?arg=${file}&timeout=soon`, 400, 'invalid timeout "soon"'],
      [`block/get?arg=${unknown}&offline=true`, 500, /not found/],
      ['id?arg=x', 501, /^id of other peers/],
      ['files/ls', 501, /^command "files\/ls" is not supported/],
      ['name/publish', 501, /Use `pinswarm publish`$/],
      ['files/stat?arg=/notes', 501, /`pinswarm name put`/],
      [`files/stat?arg=/ipfs/${file}&with-local=true`, 501, /^option "with-local" .*`pinswarm status`$/],
      [`get?arg=${file}&compress=true&compression-level=9`, 501, /^option "compression-level"/],
      [`refs?arg=${file}&cid-base=base36`, 501, /^option "cid-base"/],
      [`refs?arg=${file}&encoding=text`, 501, /^option "encoding"/],
      [`refs?arg=${file}&recursive=maybe`, 400, /^could not convert value "maybe"/],
      ['dag/import?fast-provide-wait=true', 501, /^option "fast-provide-wait"/],
      ['dag/put?store-codec=dag-jose', 501, /`block put`/],
      ['__proto__', 501, /not supported/],
      [`${'x'.repeat(5000)}`, 501, /not supported/]
    ]
    for (const [path, status, message] of bad) {
      const result = await send(path)
      expect([path, result.status, JSON.parse(result.text)]).toEqual([path, status, error(message)])
    }
    for (const method of ['GET', 'PUT', 'DELETE', 'HEAD']) {
      expect((await send('version', { method })).status, method).toBe(405)
    }
    for (const headers of [
      { origin: 'http://evil.example' },
      { referer: 'http://evil.example/' },
      { 'user-agent': 'Mozilla/5.0' }
    ] as Array<Record<string, string>>) expect((await send('version', { headers })).status).toBe(403)
  })

  test('block/put stores a valid block, and stores nothing if the request is invalid', async () => {
    const { connector, send } = setup()
    const before = connector.blockCount
    const put = async (query: string, call: Call = { headers: multipart, body: upload(['data', 'a block']) }) =>
      await send(`block/put${query}`, call)
    for (
      const [query, status] of [
        ['?cid-codec=git-raw', 501],
        ['?mhtype=md5', 501],
        ['?mhlen=19', 500],
        ['?mhlen=33', 500],
        ['?mhlen=x', 500],
        ['?format=v0&mhtype=sha2-512', 500],
        ['?format=v0&mhlen=20', 500]
      ] as const
    ) expect([query, (await put(query)).status]).toEqual([query, status])
    for (const wrong of [
      {},
      { body: 'x' },
      { headers: multipart },
      { headers: { 'content-type': 'multipart/form-data' }, body: 'x' }
    ]) {
      expect(await put('', wrong)).toMatchObject({
        status: 400,
        text: JSON.stringify(error('file argument "data" is required'))
      })
    }
    expect(await put('', { headers: multipart, body: upload(['data', 'cut']).slice(0, -10) })).toEqual({
      status: 200,
      text: '',
      trailers: [['X-Stream-Error', 'multipart: unexpected EOF']]
    })
    expect(await put('', { headers: multipart, body: upload(['data', 'x'.repeat(5 * 2 ** 20)]) })).toEqual({
      status: 200,
      text: '',
      trailers: [['X-Stream-Error', expect.stringMatching(/^produced block is over/)]]
    })
    expect(connector.blockCount).toBe(before)
    expect((await put('')).text).toBe(
      '{"Key":"bafkreieszcozqu5c6vyw2krdmm7ina227ks5iijvqdn64cce6u3wpuutza","Size":7}\n'
    )
    expect(connector.blockCount).toBe(before + 1)
  })

  test('dag/put refuses a value whose CID would differ from that in kubo, and stores nothing', async () => {
    const { connector, send } = setup()
    const before = connector.blockCount
    for (
      const [query, text] of [
        ['', '{"a":2.0}'],
        ['', '[1e3]'],
        ['?input-codec=json', `{"/":"${file}"}`],
        ['?store-codec=json', '1']
      ] as const
    ) {
      expect((await send(`dag/put${query}`, { headers: multipart, body: upload(['data', text]) })).status, text).toBe(
        501
      )
    }
    expect(connector.blockCount).toBe(before)
  })

  test('a follower refuses dag/import, as it refuses add', async () => {
    const { status, text } = await setup(true).send('dag/import', { headers: multipart, body: upload(['data', 'x']) })
    expect([status, JSON.parse(text)]).toEqual([500, error(/follower/)])
  })

  // The expected CIDs come from kubo 0.44.
  test.each([
    ['?cid-codec=0x71&mhtype=sha1', 'bafyrcfeehjfyltarb6fh7fqmu3y6ihoawwlvj2y'],
    ['?cid-codec=cbor&mhtype=dbl-sha2-256', 'bafivmiho7zwm6ajf3qbmmpdtuklabcmmbfnakbh3gwv6fme7rnpfbbvsc4'],
    [
      '?format=cbor&mhtype=sha3-384',
      'bafyrkmgqd4oek3pyfzxetg3ngqx6pumt5hdcbqhfvkymgydl4q6k3hlmeeqdstc4h6rukvmmq2as4oqqml2a'
    ],
    ['?format=protobuf&mhlen=20', 'bafybefeszcozqu5c6vyw2krdmm7ina227ks5iii'],
    ['?mhtype=blake2b-160', 'bafkzjzacctxy6frnopoy4yyrb6dog3my3ivwwbvfm4'],
    [
      '?mhtype=blake3&mhlen=64',
      'bafkr4qfoouydgppliol7ogym5kjdkmozjbhonytpmjvrtbinxd323ctzzo2gl3bamyojrk6otrkver65hahd23jkdltvvdgmcqufm2g2tfmfy'
    ],
    ['?format=v0', 'QmYDdfAgzy6Bk5YekpVLQxogjrL83NWX6HK3tMq5SqsTaw']
  ])('computes the same CID as kubo for block/put%s', async (query, cid) => {
    expect((await setup().send(`block/put${query}`, { headers: multipart, body: upload(['data', 'a block']) })).text)
      .toBe(`{"Key":"${cid}","Size":7}\n`)
  })

  test('returns a well-formed response to arbitrary requests', async () => {
    const { connector, send } = setup()
    const before = connector.blockCount
    const command = fc.oneof(
      fc.constantFrom(
        'cat',
        'ls',
        'resolve',
        'block/get',
        'block/stat',
        'id',
        'version',
        'cat/',
        '//cat',
        'get',
        'files/stat',
        'refs',
        'dag/get',
        'dag/resolve',
        'dag/export',
        'dag/put',
        'dag/import'
      ),
      fc.string().map((text) => encodeURIComponent(text.toWellFormed()))
    )
    const value = fc.oneof(
      fc.string({ unit: 'binary' }),
      fc.constantFrom(file, folder, `/ipfs/${folder}/a.txt`, '/ipns/x.example', '-1', '1s', 'true')
    )
    await fc.assert(
      fc.property(
        command,
        fc.array(
          fc.tuple(fc.constantFrom('arg', 'offset', 'length', 'timeout', 'offline', 'stream', 'encoding'), value),
          { maxLength: 4 }
        ),
        async (name, pairs) => {
          const { status, text } = await send(
            `${name}?${pairs.map(([key, each]) => `${key}=${encodeURIComponent(each.toWellFormed())}`).join('&')}`
          )
          expect([200, 400, 500, 501]).toContain(status)
          if (status !== 200) expect(JSON.parse(text)).toEqual(error(/./))
        }
      ),
      { numRuns: 100 }
    )
    expect(connector.blockCount).toBe(before)
  })
})
