/**
 * Requests and expected responses for every REST API endpoint, covering valid input and every kind of invalid input.
 */
import { multiaddr } from '@multiformats/multiaddr'
import { CID } from 'multiformats/cid'
import type { ApiOptions } from '../../src/api/api.ts'
import { statusLineType } from '../../src/api/http/stream.ts'
import type { Candidates } from '../../src/base/errors.ts'
import type { MemoryCluster } from '../src/api/memory-cluster.ts'
import { alpha, beta } from '../src/api/memory-cluster.ts'

/** The CID that is pinned before each case. */
export const cid = 'bafkreibpmsjuqdvcgjat6job2dyepgswvawrnlda6vlolommnivog6v5ky'
export const unknown = 'QmX9skq5gAxy9CNxAtR66rw4paPNtTjkb5EmjkSqYPSZke'

export interface TestRequest {
  readonly method: string
  /** The path, including the query string. */
  readonly path: string
  readonly headers?: Readonly<Record<string, string>> | undefined
  readonly body?: string | Uint8Array | undefined
  /** Whether the response streams forever, in which case only its start is read. */
  readonly isEndless?: boolean | undefined
}

export interface Case extends TestRequest {
  readonly status: number
  /** The expected error message. */
  readonly message?: string | RegExp | undefined
  /** The expected body. */
  readonly text?: string | undefined
  /** Fields that the JSON body must contain; other fields are ignored. */
  readonly value?: unknown
  /** Fields that each line of an NDJSON body must contain, one entry per line. */
  readonly lines?: readonly unknown[] | undefined
  /** The expected X-Stream-Error trailer. */
  readonly trailer?: string | undefined
  /** Expected headers, by lowercase name. Null means that the header must be absent. */
  readonly has?: Readonly<Record<string, string | null>> | undefined
  readonly options?: ApiOptions | undefined
  readonly before?: ((cluster: MemoryCluster) => Promise<void> | void) | undefined
}

const get = (path: string, status: number, more: Partial<Case> = {}): Case => ({ method: 'GET', path, status, ...more })
const post = (path: string, status: number, more: Partial<Case> = {}): Case => ({
  method: 'POST',
  path,
  status,
  ...more
})
const remove = (path: string, status: number, more: Partial<Case> = {}): Case => ({
  method: 'DELETE',
  path,
  status,
  ...more
})

export const multipart = { 'content-type': 'multipart/form-data; boundary=B' }
const part = (name: string, content: string, type = 'application/octet-stream'): string =>
  `--B\r\nContent-Disposition: form-data; name="file"; filename="${
    encodeURIComponent(name)
  }"\r\nContent-Type: ${type}\r\n\r\n${content}\r\n`
export const upload = (...parts: ReadonlyArray<readonly [name: string, content: string, type?: string]>): string =>
  `${parts.map((each) => part(...each)).join('')}--B--\r\n`
const add = (query: string, status: number, more: Partial<Case> = {}): Case =>
  post(`/add${query}`, status, { headers: multipart, body: upload(['a.txt', 'abc']), ...more })

const peerCases: readonly Case[] = [
  get('/id', 200, { value: { id: alpha.toString(), peername: 'alpha', error: '', ipfs: { error: '' } } }),
  get('/version', 200, { text: '{"version":"1.1.6"}\n', has: { 'content-type': 'application/json', vary: 'Origin' } }),
  get('/peers', 200, {
    lines: [{ peername: 'alpha' }, { peername: 'beta' }],
    trailer: '',
    has: { 'content-type': 'application/json' }
  }),
  get('/peers', 200, {
    headers: { accept: statusLineType },
    lines: [{ peername: 'alpha' }, { peername: 'beta' }, { stream_status: 'complete' }],
    has: { 'content-type': statusLineType }
  }),
  get('/peers', 500, {
    before: (cluster) => {
      // eslint-disable-next-line require-yield
      cluster.peers = async function* () {
        throw new Error('nobody')
      }
    },
    message: 'nobody'
  }),
  post('/peers', 200, { body: JSON.stringify({ peer_id: beta.toString() }), value: { id: beta.toString() } }),
  ...['{', '', '[', '\ud800'].map((body) => post('/peers', 400, { body, message: 'error decoding request body' })),
  ...['{}', '[]', '{"peer_id":""}', '{"peer_id":7}', '{"peer_id":"x"}'].map((body) =>
    post('/peers', 400, { body, message: 'error decoding peer_id' })
  ),
  post('/peers', 400, { body: `{"peer_id":"${'x'.repeat(70_000)}"}`, message: 'request body too large' }),
  remove('/peers/x', 400, { message: /^error decoding Peer ID: / }),
  remove(`/peers/${beta.toString()}`, 500, { message: 'crdt consensus component cannot remove peers' })
]

const broken = (after: number) => async (cluster: MemoryCluster): Promise<void> => {
  await cluster.pin(CID.parse(unknown))
  cluster.breakAfter = after
}

/** Adds a second pin, which sorts after the default pin in listings. */
const second = async (cluster: MemoryCluster): Promise<void> => {
  await cluster.pin(CID.parse(unknown), { name: 'here too', metadata: { owner: 'ana', k: '' } })
}
/** Filter queries, each with the CIDs of the test pins that it matches. */
const selections: ReadonlyArray<readonly [query: string, found: readonly string[]]> = [
  ['name=here', [cid]],
  ['name=her', []],
  ['name-prefix=here', [cid, unknown]],
  ['name-prefix=here%20', [unknown]],
  ['name=here&name-prefix=x', []],
  ['owner=ana', [unknown]],
  ['meta-owner=ana&owner=ana&meta-k=', [unknown]],
  ['meta-k=v', []],
  ['limit=1', [cid]],
  [`limit=1&after=${cid}`, [unknown]],
  [`after=${cid}&name=here`, []],
  [`after=${unknown}`, []],
  ['name=&name-prefix=&owner=&after=&limit=', [cid, unknown]]
]
const badSelections: ReadonlyArray<readonly [query: string, message: string | RegExp]> = [
  ['limit=0', 'parameter limit invalid'],
  ['limit=x', 'parameter limit invalid'],
  ['after=x', 'parameter after invalid: invalid cid: cid too short'],
  ['meta-=x', 'parameter meta- is missing a key'],
  ['owner=ana&meta-owner=bob', /^parameters owner and meta-owner /]
]

const pinsetCases: readonly Case[] = [
  ...['/allocations', '/pins', '/pins?local=true'].flatMap((path) => {
    const at = (query: string): string => `${path}${path.includes('?') ? '&' : '?'}${query}`
    return [
      ...selections.map(([query, found]) =>
        get(at(query), found.length === 0 ? 204 : 200, {
          before: second,
          lines: found.length === 0 ? undefined : found.map((each) => ({ cid: each }))
        })
      ),
      ...badSelections.map(([query, message]) => get(at(query), 400, { message }))
    ]
  }),
  get(`/pins?cids=${cid}&name=here`, 400, { message: /^parameter cids cannot be combined with name/ }),
  ...['', '?filter=', '?filter=all', '?filter=pin', '?filter=nope,pin'].map((query) =>
    get(`/allocations${query}`, 200, {
      lines: [{ cid, type: 'pin', name: 'here', allocations: [], user_allocations: null }],
      trailer: ''
    })
  ),
  get('/allocations?filter=shard-pin', 204, { text: '', has: { 'content-type': 'application/json' } }),
  get('/allocations?filter=nope', 400, { message: 'invalid filter value' }),
  get('/allocations', 500, { before: broken(0), message: 'the listing broke' }),
  get('/allocations', 200, { before: broken(1), lines: [{ cid }], trailer: 'the listing broke' }),
  get('/allocations', 200, {
    before: broken(1),
    headers: { accept: statusLineType },
    lines: [{ cid }, { stream_status: 'failed', code: 500, message: 'the listing broke' }]
  }),
  get(`/allocations/${cid}`, 200, { value: { cid, name: 'here', replication_factor_min: -1, origins: [] } }),
  get(`/allocations/${unknown}`, 404, {
    text: '{"code":404,"message":"pin is not part of the pinset"}\n'
  }),
  get('/allocations/x', 400, { message: 'error decoding Cid: invalid cid: cid too short' }),
  get('/allocations/%ff', 400, { message: /^invalid URL escape/ }),
  get('/pins', 200, {
    lines: [{
      cid,
      name: 'here',
      peer_map: { [alpha.toString()]: { status: 'pinned' }, [beta.toString()]: { status: 'pinned' } }
    }],
    trailer: ''
  }),
  get('/pins?filter=pinned', 200, { lines: [{ cid }] }),
  get('/pins?local=false&filter=&cids=', 200, { lines: [{ cid }] }),
  get('/pins?filter=nope,pinned', 200, { lines: [{ cid }] }),
  get('/pins?filter=error,queued', 204, { text: '' }),
  get('/pins?filter=nope', 400, { message: 'invalid filter value' }),
  get('/pins?local=true', 200, { lines: [{ peer_map: { [alpha.toString()]: { status: 'pinned' } } }] }),
  get(`/pins?cids=${cid}&filter=nope`, 200, { lines: [{ cid }] }),
  get(`/pins?cids=${unknown}`, 200, {
    lines: [{ cid: unknown, peer_map: { [alpha.toString()]: { status: 'unpinned' } } }]
  }),
  get(`/pins?cids=${cid},x`, 400, { message: 'error decoding Cid: invalid cid: cid too short' }),
  get(`/pins?cids=${cid}`, 500, {
    before: (cluster) => {
      cluster.status = async () => {
        throw new Error('no answer')
      }
    },
    message: 'no answer'
  }),
  get('/pins', 500, { before: broken(0), message: 'the listing broke' }),
  get(`/pins/${cid}`, 200, {
    value: {
      cid,
      peer_map: { [beta.toString()]: { status: 'pinned', error: '', attempt_count: 0, priority_pin: false } }
    }
  }),
  get(`/pins/${unknown}`, 200, {
    value: {
      cid: unknown,
      peer_map: { [alpha.toString()]: { status: 'unpinned' }, [beta.toString()]: { status: 'unpinned' } }
    }
  }),
  get('/pins/x', 400, { message: /^error decoding Cid: / }),
  get(`/pins/${cid}`, 500, {
    before: (cluster) => {
      cluster.status = async () => {
        throw new Error('no answer')
      }
    },
    message: 'no answer'
  }),
  post(`/pins/${cid}/recover`, 200, { value: { cid } }),
  post(`/pins/${unknown}/recover`, 200, { value: { peer_map: { [alpha.toString()]: { status: 'unpinned' } } } }),
  post(`/pins/${unknown}/recover?local=true`, 404, { message: 'pin is not part of the pinset' }),
  post('/pins/x/recover', 400, { message: /^error decoding Cid: / }),
  post('/pins/recover', 204, { text: '' }),
  post('/pins/recover?local=true', 200, {
    before: (cluster) => {
      cluster.statusOfPins = 'pin_error'
    },
    lines: [{ cid, peer_map: { [alpha.toString()]: { status: 'pin_error', error: 'it went wrong' } } }],
    trailer: ''
  })
]

/** Invalid pin options and their error messages. */
const badOptions: ReadonlyArray<readonly [string, string | RegExp]> = [
  ['replication=x', 'parameter replication invalid'],
  ['replication-min=1.5', 'parameter replication-min invalid'],
  ['replication-max=9999999999', 'parameter replication-max invalid'],
  ['shard-size=-1', 'parameter shard_size is invalid'],
  ['expire-at=tomorrow', /^expire-at cannot be parsed: /],
  ['expire-in=soon', /^expire-in cannot be parsed/],
  ['expire-in=10ms', 'expire-in duration too short'],
  ['pin-update=x', /^error decoding update option parameter: /],
  ['origins=x', /^error decoding multiaddress: /],
  ['origins=/ip4/127.0.0.1/tcp/4001', /^multiaddress does not contain peer ID: /]
]
/**
 * An example of the `candidates` field of a "not enough peers" error. It groups the peers by the reason why they were
 * or were not chosen.
 */
export const candidates: readonly Candidates[] = [
  { reason: 'holds it already', count: 1, peers: [{ id: alpha.toString(), peername: 'alpha' }] },
  { reason: 'no free space, or its IPFS does not answer', count: 300, peers: [{ id: beta.toString(), peername: '' }] }
]
/** Well-formed pin options that the cluster rejects. */
const rejectedOptions: ReadonlyArray<readonly [string, number, string | RegExp]> = [
  ['replication-min=2&replication-max=1', 500, 'cluster.replication_factor_min is larger than max'],
  ['expire-at=2001-01-01T00:00:00Z', 500, 'pin.ExpireAt set before current time'],
  [
    'replication=7',
    500,
    /^not enough peers to allocate CID\. Needed at least: 7\. Wanted at most: 7\. Available candidates: 2\./
  ],
  [`pin-update=${unknown}`, 404, 'pin is not part of the pinset']
]
const withCandidates: Pick<Case, 'before'> = {
  before: (cluster) => {
    cluster.candidates = candidates
  }
}
const goodOptions =
  `name=n%C3%A9&mode=direct&replication-min=1&replication-max=1&shard-size=7&user-allocations=${alpha.toString()},x&expire-in=72h&meta-a=b&meta-=no&origins=/ip4/127.0.0.1/tcp/4001/p2p/${beta.toString()}`
const goodPin = {
  name: 'né',
  mode: 'direct',
  max_depth: 0,
  replication_factor_min: 1,
  replication_factor_max: 1,
  shard_size: 7,
  metadata: { a: 'b' },
  allocations: [alpha.toString()],
  type: 'pin'
}

const pinCases: readonly Case[] = [
  ...[`/pins/${unknown}`, `/pins/ipfs/${unknown}`, `/pins/ipld/${unknown}`].flatMap((path) => [
    post(path, 200, {
      value: {
        cid: unknown,
        mode: 'recursive',
        max_depth: -1,
        replication_factor_min: -1,
        user_allocations: null,
        origins: null,
        pin_update: null
      }
    }),
    post(`${path}?${goodOptions}`, 200, { value: { ...goodPin, cid: unknown } }),
    post(
      `${path}?meta-k=v&mode=recursive&name=&replication-max=0&replication-min=0&shard-size=0&user-allocations=`,
      200,
      { value: { metadata: { k: 'v' } } }
    ),
    post(`${path}?pin-update=${cid}`, 200, { value: { pin_update: cid } }),
    ...badOptions.map(([query, message]) => post(`${path}?${query}`, 400, { message })),
    ...rejectedOptions.map(([query, status, message]) => post(`${path}?${query}`, status, { message }))
  ]),
  post(`/pins/${unknown}?replication=7`, 500, { ...withCandidates, value: { code: 500, candidates } }),
  post('/pins/x', 400, { message: /^error decoding Cid: / }),
  post('/pins/ipfs/x', 400, { message: /^error parsing path: / }),
  post('/pins/ipfs/x/y', 400, { message: /^error parsing path: / }),
  post(`/pins/ipfs/${cid}/nope`, 500, { message: /nope|not found/ }),
  ...[`/pins/${cid}`, `/pins/ipfs/${cid}`].map((path) => remove(path, 200, { value: { cid, name: 'here' } })),
  ...[`/pins/${unknown}`, `/pins/ipfs/${unknown}`].map((path) =>
    remove(path, 404, { message: 'pin is not part of the pinset' })
  ),
  remove('/pins/x', 400, { message: /^error decoding Cid: / }),
  remove('/pins/ipfs/x', 400, { message: /^error parsing path: / }),
  remove(`/pins/ipfs/${cid}/nope`, 500, { message: /nope|not found/ })
]

export const invitation = (secret: string) => () => ({
  secret,
  clusterName: 'zoo',
  addresses: [multiaddr(`/ip4/127.0.0.1/tcp/9098/ws/p2p/${alpha.toString()}`)],
  trustedPeers: '*' as const,
  allowLightPeers: false
})

const otherCases: readonly Case[] = [
  post('/ipfs/gc', 200, {
    value: { peer_map: { [alpha.toString()]: { peername: 'alpha' }, [beta.toString()]: { peername: 'beta' } } }
  }),
  post('/ipfs/gc?local=true', 200, { value: { peer_map: { [alpha.toString()]: { keys: [] } } } }),
  get('/health', 204, { text: '', has: { 'content-type': 'application/json' } }),
  get('/health/ready', 200, { value: { ready: true, missing: [] } }),
  get('/health/ready', 503, {
    before: (cluster) => {
      cluster.unmetConditions = ['ipfs']
    },
    value: { ready: false, missing: ['ipfs'] }
  }),
  get('/health/graph', 200, {
    value: { cluster_id: alpha.toString(), cluster_links: { [alpha.toString()]: [beta.toString()] } }
  }),
  get('/health/alerts', 200, { text: '[]\n' }),
  get('/health/alerts', 200, {
    before: (cluster) => {
      cluster.raised = [cluster.alert()]
    },
    value: [{ name: 'ping', peer: beta.toString() }]
  }),
  get('/health/bandwidth', 200, { value: { '': { total_in: 238 } } }),
  get('/sync', 200, { value: { heads: 1, dirty: true } }),
  get('/storage', 200, { value: { kind: 'helia', repo_size: 1000 } }),
  get('/monitor/metrics', 200, { value: ['tag:group', 'pinqueue', 'freespace', 'ping'] }),
  get('/monitor/metrics/freespace', 200, { value: [{ name: 'freespace', weight: 4999978492 }, { name: 'freespace' }] }),
  get('/monitor/metrics/nope', 200, { text: '[]\n' }),
  get('/monitor/metrics/%e0%a4', 400, { message: /^invalid URL escape/ }),
  get('/events', 200, { isEndless: true, has: { 'content-type': 'text/event-stream' } }),
  get(`/events?types=&cids=${cid},%20${unknown}&peers=${alpha.toString()}`, 200, {
    isEndless: true,
    has: { 'content-type': 'text/event-stream' }
  }),
  get(`/events?cids=${cid},x`, 400, { message: 'cids: "x": invalid cid: cid too short' }),
  get('/events?peers=,', 400, { message: /^peers: "": / }),
  get('/events?types=pin:added,nope', 400, { message: /^types: "nope" is not an event type/ }),
  get('/openapi.json', 200, { value: { openapi: '3.1.1' }, has: { 'content-type': 'application/json' } }),
  get('/openapi.json', 404, {
    options: { describe: undefined },
    message: 'this machine does not serve an OpenAPI document'
  }),
  post('/token', 401, { text: '{"code":401,"message":"unauthorized"}\n' }),
  get('/invite', 404, { message: 'this machine does not create join links' }),
  get('/invite?role=king', 400, { options: { invitation: invitation('ab'.repeat(32)) }, message: /^role: / }),
  get('/invite?secret=maybe', 400, { options: { invitation: invitation('ab'.repeat(32)) }, message: /^secret: / }),
  get('/invite', 409, { options: { invitation: invitation('') }, message: /^cluster\.secret is empty/ }),
  get('/invite?secret=false', 200, {
    options: { invitation: invitation('ab'.repeat(32)) },
    value: { has_secret: false, role: 'member', cluster_name: 'zoo' }
  }),
  get('/invite', 200, {
    options: { invitation: () => ({ ...invitation('ab'.repeat(32))(), payer: beta.toString() }) },
    value: { role: 'reader' }
  })
]

const uploadCases: readonly Case[] = [
  add('', 200, {
    lines: [{ name: 'a.txt', size: 3 }],
    has: { 'cache-control': 'no-cache', connection: 'close', 'x-chunked-output': '1' }
  }),
  add('?stream-channels=false', 200, {
    value: [{ name: 'a.txt', size: 3 }],
    has: { 'cache-control': 'no-cache', connection: 'close', 'x-chunked-output': null }
  }),
  add('?progress=true', 200, { lines: [{ name: '', cid: null, bytes: 3 }, { name: 'a.txt' }] }),
  add('?wrap-with-directory=t', 200, {
    body: upload(['d/a.txt', 'x'], ['d/l', 'a.txt', 'application/symlink'], ['e', '', 'application/x-directory']),
    lines: [{ name: 'd/a.txt' }, { name: 'd/l' }, { name: 'd' }, { name: 'e' }, { name: '' }]
  }),
  add('', 200, {
    headers: { ...multipart, accept: statusLineType },
    lines: [{ name: 'a.txt' }, { stream_status: 'complete' }]
  }),
  ...[
    'raw-leaves',
    'wrap-with-directory',
    'hidden',
    'recursive',
    'progress',
    'local',
    'shard',
    'stream-channels',
    'nocopy',
    'no-pin'
  ].map((name) => add(`?${name}=yes`, 400, { message: `parameter ${name} invalid` })),
  ...badOptions.map(([query, message]) => add(`?${query}`, 400, { message })),
  add('?format=zip', 400, { message: 'format parameter is invalid' }),
  add('?layout=zigzag', 400, { message: 'layout parameter is invalid' }),
  add('?cid-version=7', 400, { message: 'bad CID Version: unknown CID version: 7' }),
  add('?nocopy=true', 400, { message: /^nocopy is not supported/ }),
  add('?shard=true&no-pin=true', 400, { message: /^no-pin cannot be combined/ }),
  post('/add', 400, { message: "request Content-Type isn't multipart/form-data" }),
  add('', 400, {
    headers: { 'content-type': 'text/plain' },
    message: "request Content-Type isn't multipart/form-data"
  }),
  add('', 400, {
    headers: { 'content-type': 'multipart/form-data' },
    message: 'no multipart boundary param in Content-Type'
  }),
  add('', 400, { body: '--B--\r\n', message: 'multipart: the body has no parts' }),
  add('', 400, { body: 'nothing', message: 'multipart: unexpected EOF' }),
  add('', 400, { body: `--B\r\nX: ${'y'.repeat(20_000)}\r\n\r\n`, message: /^multipart: / }),
  add('', 200, { body: `${part('a', 'cut').slice(0, -4)}`, text: '', trailer: 'multipart: unexpected EOF' }),
  add('?stream-channels=false', 400, { body: part('a', 'cut').slice(0, -4), message: 'multipart: unexpected EOF' }),
  add('?chunker=nope', 200, { text: '', trailer: 'unrecognized chunker option: nope' }),
  add('?chunker=nope&stream-channels=false', 500, {
    message: 'unrecognized chunker option: nope',
    has: { connection: 'close' }
  }),
  add('?hash=nope&stream-channels=false', 500, { message: 'hash function name not known' }),
  add('?no-pin=true', 200, { lines: [{ name: 'a.txt' }] })
]

const file = 'bafkreif2pall7dybz7vecqka3zo24irdwabwdi4wc55jznaq75q7eaavvu'
const stored = (cluster: MemoryCluster): void => {
  cluster.contents.set(file, { kind: 'file', bytes: new TextEncoder().encode('0123456789') })
  cluster.contents.set(cid, {
    kind: 'directory',
    entries: [{ name: 'a.txt', cid: CID.parse(file), size: 10n, kind: 'file' }]
  })
  cluster.contents.set(unknown, { kind: 'symlink', target: 'a.txt' })
}
const read = (path: string, status: number, more: Partial<Case> = {}): Case =>
  get(`/ipfs/${path}`, status, { before: stored, ...more })

const contentCases: readonly Case[] = [
  read(file, 200, { text: '0123456789', has: { 'content-length': '10', etag: `"${file}"`, 'accept-ranges': 'bytes' } }),
  read(`${cid}/a.txt`, 200, { text: '0123456789', has: { 'content-type': 'text/plain; charset=utf-8' } }),
  read(`${file}?filename=Gr%C3%BC%C3%9Fe%20%22(1)%22.pdf`, 200, {
    text: '0123456789',
    has: {
      'content-type': 'application/pdf',
      'content-security-policy': null,
      'content-disposition': `inline; filename="Gr__e _(1)_.pdf"; filename*=UTF-8''Gr%C3%BC%C3%9Fe%20%22%281%29%22.pdf`
    }
  }),
  read(`${file}?filename=a.js&download=true`, 200, {
    has: {
      'content-type': 'text/plain; charset=utf-8',
      'content-security-policy':
        "sandbox; default-src 'none'; img-src 'self' data:; media-src 'self'; style-src 'unsafe-inline'",
      'content-disposition': `attachment; filename="a.js"; filename*=UTF-8''a.js`
    }
  }),
  read(file, 206, { headers: { range: 'bytes=3-5' }, text: '345', has: { 'content-range': 'bytes 3-5/10' } }),
  read(file, 416, { headers: { range: 'bytes=10-' }, text: '', has: { 'content-range': 'bytes */10' } }),
  read(file, 304, { headers: { 'if-none-match': `"${file}"` }, text: '' }),
  read(cid, 200, { lines: [{ name: 'a.txt', cid: file, size: 10, type: 'file' }], trailer: '' }),
  read(cid, 200, { headers: { accept: statusLineType }, lines: [{ name: 'a.txt' }, { stream_status: 'complete' }] }),
  read(unknown, 200, { text: 'a.txt', has: { 'content-type': 'inode/symlink' } }),
  read(`${cid}/nope`, 404, { message: /^no link named "nope"/ }),
  read('nope', 400, { message: /^invalid path "\/ipfs\/nope"/ }),
  get(`/ipfs/${file}`, 500, { message: /not found$/ }),
  read(`${cid}//a.txt`, 301, { has: { location: `/ipfs/${cid}/a.txt` } }),
  read(`${cid}/`, 307, { has: { location: `/ipfs/${cid}` } })
]

/** All cases, grouped by topic. */
export const cases: Readonly<Record<string, readonly Case[]>> = {
  peers: peerCases,
  'the pinset and its status': pinsetCases,
  'pin and unpin': pinCases,
  uploads: uploadCases,
  content: contentCases,
  'other endpoints': otherCases
}
