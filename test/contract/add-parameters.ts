/**
 * Contract tests for each `POST /add` parameter. Each test uploads a file `a.txt` containing `hello`, compares the
 * response with that of IPFS Cluster 1.1.6 (Go), and checks the resulting pinset.
 */
import { expect, it } from 'vitest'
import type { Peer } from '../../src/cluster/peer.ts'
import type { Pin } from '../../src/model/pin/pin.ts'
import { runningCluster } from '../src/cluster/test-cluster.ts'
import { collect } from './values.ts'

export interface UploadResponse {
  readonly status: number
  readonly text: string
  readonly streamError: string | undefined
}
/** Sends a body with this Content-Type to `/add?<query>` of the peer's API. */
export type Upload = (peer: Peer, query: string, type: string, body: string) => Promise<UploadResponse>

const part = (name: string, body: string, type = 'application/octet-stream'): string =>
  `--B\r\nContent-Disposition: form-data; name="file"; filename="${name}"\r\nContent-Type: ${type}\r\n\r\n${body}\r\n`
const end = '--B--\r\n'
const hello = part('a.txt', 'hello') + end

const v0 = '{"name":"a.txt","cid":"QmWfVY9y3xjsixTgbd9AorQxH7VtMpzfx2HaWtsoUYecaX","size":13}'
const raw = '{"name":"a.txt","cid":"bafkreibm6jg3ux5qumhcn2b3flc3tyu6dmlb4xa7u5bf44yegnrjhc4yeq","size":5}'
const x = 'QmULKig5Fxrs2sC4qt9nNduucXfb92AFYQ6Hi3YRqDmrYC'

/**
 * The query strings that the API accepts with status 200, each with its expected response lines. An optional third
 * element gives the expected fields of the pin, or 'none' if no pin is created.
 */
const accepted: ReadonlyArray<readonly [query: string, lines: readonly string[], pin?: Partial<Pin> | 'none']> = [
  ['', [v0]],
  ['format=unixfs', [v0]],
  ['layout=balanced', [v0]],
  ['chunker=', [v0]],
  ['chunker=rabin', [v0]],
  ['chunker=buzhash', [v0]],
  ['chunker=size-2', ['{"name":"a.txt","cid":"QmePCzGD2XAwU6sL1MJMrVCkxFmnwNwzf7Z34H7Zn7Yw35","size":167}']],
  ['hash=', [v0]],
  ['hash=sha2-256', [v0]],
  ['hash=SHA2-256&cid-version=1', [raw]],
  ['hash=sha2-512&cid-version=1', [
    '{"name":"a.txt","cid":"bafkrgqe3ohjcjplc6n4f3fwunlj6upltggn7xqujbsvnvyw764srszz4u4rshq6ztos4chl4plgg4ffyyxnayrtdi5oc4xb2332g645433aeg","size":5}'
  ]],
  ['hash=blake2b-256&cid-version=1', [
    '{"name":"a.txt","cid":"bafk2bzaceaze3tycpxkkgcutfrcb6ns2exugwfz556slrzmjjasti4nydnzm6","size":5}'
  ]],
  ['hash=sha3-256&cid-version=1', [
    '{"name":"a.txt","cid":"bafkrmibthc7gst2qyxztrakjq3g7a2dekouirocpijgxskxuxeqchghtsi","size":5}'
  ]],
  ['cid-version=1', [raw]],
  ['cid-version=1&raw-leaves=false', [
    '{"name":"a.txt","cid":"bafybeid3weurg3gvyoi7nisadzolomlvoxoppe2sesktnpvdve3256n5tq","size":13}'
  ]],
  ['raw-leaves=true', [raw]],
  ['wrap-with-directory=true', [v0, '{"name":"","cid":"QmeN21vwo3ukxKrHZuVK34YBKuvR8pCJevTCM5WVRVb7qE","size":64}']],
  ['wrap=true', [v0]],
  ['progress=true', ['{"name":"","cid":null,"bytes":5}', v0]],
  ['local=true', [v0]],
  ['no-pin=true', [v0], 'none'],
  ['nocopy=false', [v0]],
  ['no-copy=true', [v0]],
  ['hidden=true&recursive=true', [v0]],
  ['mode=direct', [v0], { mode: 'recursive', maxDepth: -1 }],
  ['user-allocations=x', [v0]],
  ['name=n&meta-k=v&shard-size=7', [v0], { name: 'n', metadata: { k: 'v' } }],
  ['pin-update=QmUNLLsPACCz1vLxQVkXqqLX5R1X345qqfHbsf67hvA3Nn', [v0], { pinUpdate: undefined }],
  ['replication=-1', [v0], { replicationFactorMin: -1, replicationFactorMax: -1 }]
]

/**
 * Query strings for which the API responds with 200 and reports the error in a trailer. With `stream-channels=false`,
 * it responds with an error status instead.
 */
const failing: ReadonlyArray<readonly [query: string, error: string]> = [
  ['chunker=nope', 'unrecognized chunker option: nope'],
  ['chunker=size-0', 'chunker size must be greater than 0'],
  ['hash=nope', 'hash function name not known'],
  ['hash=sha2-512', 'invalid cid: invalid v0 prefix'],
  // This case differs from the Go implementation, which accepts md5.
  [
    'hash=md5&cid-version=1',
    'hash: IPFS does not accept md5 blocks. Use sha2-256, sha2-512, sha3-256, blake2b-256 or blake3'
  ],
  ['shard=true&shard-size=3', "block doesn't fit in empty shard: shard size too small?"],
  ['replication-min=2&replication-max=1', 'cluster.replication_factor_min is larger than max'],
  [
    'replication-min=9&replication-max=9',
    'not enough peers to allocate CID. Needed at least: 9. Wanted at most: 9. Available candidates: 1. See logs for more info.'
  ],
  ['format=car&wrap-with-directory=true', 'cannot wrap a CAR file upload']
]

/** Query strings that the API rejects with status 400, without adding anything. */
const rejected: ReadonlyArray<readonly [query: string, message: string]> = [
  ['format=zip', 'format parameter is invalid'],
  ['layout=flat', 'layout parameter is invalid'],
  ['cid-version=x', 'parameter cid-version invalid'],
  // The next two cases differ from the Go implementation, which reports them in the trailer.
  ['cid-version=7', 'bad CID Version: unknown CID version: 7'],
  ['nocopy=true', 'nocopy is not supported: blocks that reference local files cannot be sent to other machines'],
  ...[
    'raw-leaves',
    'wrap-with-directory',
    'progress',
    'local',
    'no-pin',
    'nocopy',
    'stream-channels',
    'hidden',
    'recursive',
    'shard',
    'replication-min',
    'replication-max'
  ].map((name) => [`${name}=x`, `parameter ${name} invalid`] as const),
  ['shard=true&no-pin=true', 'no-pin cannot be combined with shard, because shards must be pinned'],
  ['shard=true&shard-size=-1', 'parameter shard_size is invalid'],
  ['expire-in=1ms', 'expire-in duration too short'],
  ['pin-update=x', 'error decoding update option parameter: invalid cid: cid too short']
]

/** Multipart bodies, each with a description and the expected output. */
const bodies: ReadonlyArray<readonly [what: string, body: string, lines: readonly string[]]> = [
  ['a symbolic link', part('l', 'target', 'application/symlink') + end, [
    '{"name":"l","cid":"QmbqcXVc1m3ptTWpceoVYfkn1gD6MRvjEFbVeMsBjSKQgT","size":12}'
  ]],
  ['a directory', part('d', '', 'application/x-directory') + part('d%2Fx', 'x') + end, [
    `{"name":"d/x","cid":"${x}","size":9}`,
    '{"name":"d","cid":"Qmd31Yc93bam5GR22agu3rexdv9rNHQucXf5epxEp1DHBp","size":56}'
  ]],
  ['a directory that is only implied', part('d/x', 'x') + end, [
    `{"name":"d/x","cid":"${x}","size":9}`,
    '{"name":"d","cid":"Qmd31Yc93bam5GR22agu3rexdv9rNHQucXf5epxEp1DHBp","size":56}'
  ]],
  ['two files', part('a', 'x') + part('b', 'y') + end, [
    `{"name":"a","cid":"${x}","size":9}`,
    '{"name":"b","cid":"QmTwEE2eSyzcvUctxP2negypGDtj7DQDKVy8s3Rvp6y6Pc","size":9}'
  ]],
  ['a file without a name', `--B\r\nContent-Disposition: form-data; name="file"\r\n\r\nx\r\n${end}`, [
    `{"name":"","cid":"${x}","size":9}`
  ]]
]

const multipart = 'multipart/form-data; boundary=B'
const linesOf = (text: string): readonly string[] =>
  text.trim().split('\n').filter((line) => line !== '').map((line) => line.replace(/,"allocations":\[[^\]]*\]/, ''))
const message = (text: string): unknown => (JSON.parse(text) as { readonly message: string }).message

/** Runs the `POST /add` contract tests, using `upload` to send the requests. */
export function addContract (upload: Upload): void {
  const peerAlone = async (): Promise<Peer> => (await runningCluster(1)).at(0).peer
  const pinsOf = async (peer: Peer): Promise<readonly Pin[]> => await collect(peer.pins())

  it.each(accepted.map(([query, lines, pin]) => ({ query, lines, pin })))(
    'accepts $query',
    async ({ query, lines, pin }) => {
      const peer = await peerAlone()
      const response = await upload(peer, query, multipart, hello)
      expect([response.status, linesOf(response.text), response.streamError]).toEqual([200, lines, undefined])
      const pins = await pinsOf(peer)
      expect(pins).toHaveLength(pin === 'none' ? 0 : 1)
      if (typeof pin === 'object') expect(pins[0]).toMatchObject(pin)
      const buffered = await upload(await peerAlone(), `${query}&stream-channels=false`, multipart, hello)
      expect([buffered.status, buffered.text.replaceAll(/,"allocations":\[[^\]]*\]/g, '')]).toEqual([
        200,
        `[${lines.join(',')}]\n`
      ])
    }
  )

  it.each(failing)('reports a stream error for %s', async (query, error) => {
    const peer = await peerAlone()
    expect(await upload(peer, query, multipart, hello)).toEqual({
      status: 200,
      text: expect.not.stringContaining('"cid":"Qm') as string,
      streamError: error
    })
    const buffered = await upload(peer, `${query}&stream-channels=false`, multipart, hello)
    expect([buffered.status >= 400, message(buffered.text)]).toEqual([true, error])
    expect(await pinsOf(peer)).toEqual([])
  })

  it.each(rejected)('rejects %s', async (query, text) => {
    const peer = await peerAlone()
    const response = await upload(peer, query, multipart, hello)
    expect([response.status, message(response.text)]).toEqual([400, text])
    expect(await pinsOf(peer)).toEqual([])
  })

  it.each(bodies)('adds %s', async (_what, body, lines) => {
    expect(linesOf((await upload(await peerAlone(), '', multipart, body)).text)).toEqual(lines)
  })

  it.each([
    ['text/plain', "request Content-Type isn't multipart/form-data"],
    ['multipart/form-data', 'no multipart boundary param in Content-Type'],
    [multipart, 'multipart: the body has no parts']
  ])('rejects a %s request that contains no upload', async (type, text) => {
    const response = await upload(await peerAlone(), '', type, end)
    expect([response.status, message(response.text)]).toEqual([400, text])
  })
}
