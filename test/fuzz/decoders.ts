/** All decoders that `npm run fuzz` and the tests feed malformed input to. Add new decoders here. */
import { CarWriter } from '@ipld/car'
import * as dagPb from '@ipld/dag-pb'
import { multiaddr } from '@multiformats/multiaddr'
import { UnixFS } from 'ipfs-unixfs'
import { fromHex } from 'multiformats/bytes'
import { CID } from 'multiformats/cid'
import { Readable } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import { gzipSync } from 'node:zlib'
import { readInvitation } from '../../node/commands/service/join/invitation-text.ts'
import { decodeRecovery, encodeRecovery } from '../../node/features/access/recovery/recovery-file.ts'
import { decodeAbsent, encodeAbsent } from '../../node/features/backup/absent-record.ts'
import { decodeIndex } from '../../node/features/backup/car-index.ts'
import { decodeFileCache } from '../../node/folders/record/file-cache.ts'
import { decodeInvitations, encodeInvitations } from '../../node/invitations/invitations-file.ts'
import { decodeCounterName } from '../../node/ipfs/disks/counter.ts'
import { decodeDiskList, decodeDiskReport } from '../../node/ipfs/store/disk-list.ts'
import { isLogDamaged } from '../../node/store/level-log.ts'
import { readManifest } from '../../node/store/level-manifest.ts'
import { readTable as readLevelTable } from '../../node/store/level-table.ts'
import { uncompress } from '../../node/store/snappy.ts'
import { decodeProposal, encodeProposal } from '../../node/transport/data-connections/proposal.ts'
import { decodeTokens, encodeTokens } from '../../src/api/auth/tokens.ts'
import { allRoutes } from '../../src/api/definitions/all.ts'
import type { Definition } from '../../src/api/definitions/definition.ts'
import { editingApi } from '../../src/api/definitions/editing.ts'
import { carRequest } from '../../src/api/gateway/car.ts'
import { parseRange } from '../../src/api/http/range.ts'
import { encodeSentEvent, sentEvents } from '../../src/api/http/sse.ts'
import { entryOf } from '../../src/api/multipart/entries.ts'
import { parseMultipart } from '../../src/api/multipart/parser.ts'
import { multipartChunks } from '../../src/api/multipart/writer.ts'
import { decodeImport, encodeImport } from '../../src/api/pin-import.ts'
import { readPinList } from '../../src/api/pin-lists/pin-list.ts'
import { readPin } from '../../src/api/pinsvc/body.ts'
import { parseCreated } from '../../src/api/pinsvc/created.ts'
import { codecFor, transcode } from '../../src/api/proxy/dag-codecs.ts'
import { parseTarget } from '../../src/api/proxy/target.ts'
import { markRequest } from '../../src/api/sharing/messages.ts'
import { concat } from '../../src/base/encoding/bytes.ts'
import { decodeCid, readContentName } from '../../src/base/encoding/content-name.ts'
import { framesOf } from '../../src/base/encoding/frames.ts'
import { parseDuration } from '../../src/base/encoding/go/duration.ts'
import { parseJson } from '../../src/base/encoding/go/json.ts'
import { formatGoTime, parseGoTime } from '../../src/base/encoding/go/time.ts'
import { canonicalKey } from '../../src/base/encoding/ipns-key.ts'
import type { Codec } from '../../src/base/encoding/json-codec.ts'
import type { Schema } from '../../src/base/encoding/msgpack/msgpack.ts'
import { decode, encode } from '../../src/base/encoding/msgpack/msgpack.ts'
import { ValueScanner } from '../../src/base/encoding/msgpack/scanner.ts'
import { ValueReader } from '../../src/base/encoding/msgpack/value-reader.ts'
import { readPeerId } from '../../src/base/input/peer-id.ts'
import { readRate } from '../../src/base/input/rate.ts'
import { readSize } from '../../src/base/input/size.ts'
import { decodeText, parseJsonText } from '../../src/base/input/text.ts'
import { decodeMember, encodeMember } from '../../src/cluster/members/member-records.ts'
import { defaultConfig } from '../../src/config/config.ts'
import { decodeConfig } from '../../src/config/decode.ts'
import { encodeConfig } from '../../src/config/encode.ts'
import { parseDocument } from '../../src/config/source.ts'
import { readCar } from '../../src/content/adder/car.ts'
import { unixFsNode } from '../../src/content/ipfs/dag/unixfs-node.ts'
import { decodePinValue, encodePinValue } from '../../src/content/ipfs/embedded/pins/pin-value.ts'
import * as kubo from '../../src/content/ipfs/kubo/responses.ts'
import { decodeBinKey, decodeBinTime } from '../../src/content/ipfs/space/bin.ts'
import { applyRedirects, parseRedirects } from '../../src/content/sites/redirects.ts'
import { encodeRecord as encodeVersion, isVersion } from '../../src/content/versions/record.ts'
import { parseTime } from '../../src/content/versions/version-times.ts'
import { decodeRecords as decodeMemberRecords } from '../../src/features/access/records.ts'
import { webhookReason } from '../../src/features/alerts/webhook-reason.ts'
import { decodeFile, encodeFile } from '../../src/features/backup/archive.ts'
import { decodeRemoval, encodeRemoval } from '../../src/features/editing/removal-log.ts'
import { measurementOf } from '../../src/features/repair/reconciler/file-sizes.ts'
import { pinReplicationJson, replicationJson } from '../../src/features/repair/reconciler/report-json.ts'
import { decodeScrubProgress, encodeScrubProgress, newPass } from '../../src/features/repair/scrub/progress.ts'
import {
  decodeAs,
  encodeAs,
  greeting,
  linkRecord,
  position,
  receipt
} from '../../src/features/sharing/private-links/records.ts'
import { linksOf } from '../../src/model/blocks/block.ts'
import { encodePinLine, parseLines, pinFromJson, summaryOfPinJson } from '../../src/model/pin/pin-json.ts'
import { decodePin, encodePin } from '../../src/model/pin/pin-proto.ts'
import { pinWith } from '../../src/model/pin/pin.ts'
import { hasSameOptions, isMarked, withMark } from '../../src/model/pin/reconciled.ts'
import { frameMessage, readMessages } from '../../src/network/exchange/bitswap-frames.ts'
import {
  decodeMessage,
  emptyMessage,
  encodeMessage,
  hashBlock,
  prefixOf
} from '../../src/network/exchange/bitswap-message.ts'
import {
  decodeRequest,
  decodeResponse,
  encodeRequest,
  responseParts
} from '../../src/network/exchange/content-frames.ts'
import { decodeJoinLink, encodeJoinFragment } from '../../src/network/join/join-link.ts'
import { decodeWelcome, encodeWelcome } from '../../src/network/join/welcome.ts'
import { decodeMetric, encodeMetric } from '../../src/network/monitor/metric-codec.ts'
import { decodePingValue, encodePingValue } from '../../src/network/monitor/ping-value.ts'
import { readReport } from '../../src/network/rpc/gc-report.ts'
import { methodSchemas } from '../../src/network/rpc/method-schemas.ts'
import { decodeProofFrame, encodeProofFrame } from '../../src/network/transport/webrtc/member-proof.ts'
import {
  decodeSyncRequest,
  decodeSyncResponse,
  encodeSyncRequest,
  encodeSyncResponse
} from '../../src/pinset/crdt-map/bulk/frames.ts'
import { decodeElement, encodeElement } from '../../src/pinset/crdt-map/store/elements.ts'
import { decodeDelta, encodeBlock, encodeDelta, readBlock } from '../../src/pinset/crdt/block.ts'
import { decodeBroadcast, encodeBroadcast } from '../../src/pinset/crdt/broadcast.ts'
import { decodeRecord, encodeRecord } from '../../src/pinset/records/record.ts'
import { testCid, testMetric, testPeer } from '../contract/values.ts'
import { exampleRecovery } from '../node/features/access/recovery/example.ts'
import { sampleRecord, versionPin } from '../src/content/versions/versions.ts'
import { gitDag, jwe, jws } from '../src/model/blocks/codec-blocks.ts'
import crdt from '../vectors/wire/crdt.json' with { type: 'json' }
import live from '../vectors/wire/live-capture.json' with { type: 'json' }
import values from '../vectors/wire/msgpack.json' with { type: 'json' }
import pins from '../vectors/wire/pin-proto.json' with { type: 'json' }
import pubsub from '../vectors/wire/pubsub.json' with { type: 'json' }
import streams from '../vectors/wire/rpc-streams.json' with { type: 'json' }
import { ageDecoders } from './age.ts'
import type { Decoder } from './decoder.ts'
import { pieces, readAll } from './decoder.ts'
import { dhtDecoders } from './dht.ts'
import { ipnsDecoders } from './ipns.ts'
import { levelFiles, tableAround } from './level-files.ts'
import { nameDecoders } from './names.ts'
import { packDecoders } from './packs.ts'
import { raftDecoders } from './raft.ts'
import { relayDecoders } from './relay.ts'
import { rewardsDecoders } from './rewards.ts'
import { uploadDecoders } from './uploads.ts'

const encoder = new TextEncoder()
const textDecoder = new TextDecoder()
const decodeError = ['DecodeError']
const invalidValue = ['InvalidValueError']

const cid = testCid(1)
const first = CID.createV0(testCid(2).multihash as Parameters<typeof CID.createV0>[0])
const peer = testPeer(1)
const bodyOf = (frame: Uint8Array): Uint8Array => frame.subarray(4)
/** A CID with the dag-pb codec. */
const node = CID.createV1(dagPb.code, cid.multihash)
const address = `/ip4/127.0.0.1/tcp/9098/ws/p2p/${peer.toString()}`

const invitation = { key: 'cd'.repeat(32), clusterKey: 'a'.repeat(16), expiresAt: 2e12 }
const link = {
  clusterName: 'ipfs-cluster',
  secret: 'a'.repeat(64),
  addresses: [multiaddr(address)],
  role: 'member',
  trustedPeers: '*',
  allowLightPeers: true
} as const

async function carOf (cids: CID[]): Promise<Uint8Array> {
  const { writer, out } = CarWriter.create(cids.slice(0, 1))
  const parts: Uint8Array[] = []
  const written = (async () => {
    for await (const part of out) parts.push(part.slice())
  })()
  for (const each of cids) await writer.put({ cid: each, bytes: each.bytes })
  await writer.close()
  await written
  return concat(parts)
}

const pinLists: readonly string[] = [
  `${cid}\n${first}\n`,
  `"Datei";"CID"\r\n"a; b";"${cid}"\r\nc;${first}`,
  JSON.stringify({ count: 1, results: [{ requestid: 'r', pin: { cid, name: 'a' } }] }),
  `- cid: ${cid}\n  name: a\n  shards:\n  - ${first}\n`,
  `# a\n[b](https://ipfs.io/ipfs/${cid}/c) ${first}\n${first} recursive d`,
  JSON.stringify({ Keys: { [cid.toString()]: { Type: 'recursive' } } }),
  `${JSON.stringify({ cid, name: 'a' }, undefined, 1)}\n${JSON.stringify({ cid: first })}`
]

/** Defines a decoder that takes a string. */
const ofText = <T>(
  name: string,
  errors: readonly string[],
  texts: readonly string[] | (() => readonly string[] | Promise<readonly string[]>),
  decodeIt: (text: string) => T,
  encodeIt?: (value: T) => string
): Decoder => ({
  name,
  errors,
  seeds: async () => (typeof texts === 'function' ? await texts() : texts).map((text) => encoder.encode(text)),
  decode: (bytes) => decodeIt(textDecoder.decode(bytes)),
  ...encodeIt === undefined ? {} : { encode: (value: T) => encoder.encode(encodeIt(value)) }
})

/** The schemas of all requests and responses in the route definitions. */
const routeSchemas = new Set(
  Object.values(allRoutes).filter((route) => 'doc' in route).flatMap((
    { query = {}, body, response, lines }: Definition
  ) => [...Object.values(query), body ?? [], response ?? lines ?? []].flat())
)

/** Splits one direction of an RPC stream into msgpack values. */
function valuesIn (bytes: Uint8Array): readonly Uint8Array[] {
  const values: Uint8Array[] = []
  for (let at = 0; at < bytes.length;) {
    const end = new ValueScanner().scan(bytes, at)
    if (end < 0) break
    values.push(bytes.subarray(at, end))
    at = end
  }
  return values
}

const schemas = Object.values(methodSchemas).flatMap(({ argument, reply }) => [argument, reply]) as ReadonlyArray<
  Schema<unknown>
>
/** Decodes any RPC argument or reply. The first byte selects the schema. */
const rpc: Decoder = {
  name: 'rpc',
  errors: decodeError,
  seeds: () => {
    // The fuzzer starts from recorded messages to and from Go peers. Each message is paired with every schema that can
    // decode it.
    const bodies = [
      ...streams.flatMap((each) => [each.client_to_server_hex, each.server_to_client_hex]),
      ...live.calls_probe_to_go.map((each) => each.response_hex),
      ...values.map(({ hex }) => hex)
    ].map(fromHex).flatMap((bytes) => valuesIn(bytes))
    return bodies.flatMap((body) =>
      schemas.flatMap((schema, index) => {
        try {
          decode(schema, body)
          return [Uint8Array.of(index, ...body)]
        } catch {
          return []
        }
      })
    )
  },
  decode: ([index = 0, ...body]) => {
    const schema = schemas[index % schemas.length] as Schema<unknown>
    return { index, schema, value: decode(schema, Uint8Array.from(body)) }
  },
  encode: ({ index, schema, value }: { index: number, schema: Schema<unknown>, value: unknown }) =>
    Uint8Array.of(index, ...encode(schema, value))
}

/** Decoders for the wire and storage formats of pinswarm and Go peers. */
const wire: readonly Decoder[] = [
  {
    name: 'pin',
    errors: decodeError,
    seeds: () => pins.map(({ hex }) => fromHex(hex)),
    decode: (bytes) => decodePin(bytes),
    encode: encodePin
  },
  {
    name: 'pin-mark',
    errors: [],
    seeds: () => pins.map(({ hex }) => withMark(fromHex(hex))),
    decode: (bytes) => isMarked(bytes) && hasSameOptions(bytes, bytes)
  },
  {
    name: 'scrub-progress',
    errors: decodeError,
    seeds: () => [encodeScrubProgress({ ...newPass(1000), pin: node, stack: [{ cid, depth: 1 }] })],
    decode: decodeScrubProgress,
    encode: encodeScrubProgress
  },
  {
    // Runs a pin through all its conversions: protobuf to stored JSON line, then to a parsed pin with its status
    // summary, then back to protobuf.
    name: 'pin-line',
    errors: decodeError,
    seeds: () => pins.map(({ hex }) => fromHex(hex)),
    decode: (bytes) => {
      for (const json of parseLines([encodePinLine(decodePin(bytes), { fromState: true })])) {
        encodePin({ ...pinFromJson(json), ...summaryOfPinJson(json, 0) })
      }
    }
  },
  {
    name: 'delta',
    errors: decodeError,
    seeds: () => crdt.concurrent.blocks_in_order.map((block) => fromHex(block.delta_hex)),
    decode: decodeDelta,
    encode: encodeDelta
  },
  {
    name: 'block',
    errors: decodeError,
    seeds: () => crdt.concurrent.blocks_in_order.map((block) => fromHex(block.block_hex)),
    decode: readBlock,
    encode: ({ delta, links }: ReturnType<typeof readBlock>) => encodeBlock(delta, links).bytes
  },
  {
    name: 'member list',
    errors: decodeError,
    seeds: () => [new TextEncoder().encode(JSON.stringify([
      { id: 'mode', name: '', number: 1, value: 'closed', signature: 'A'.repeat(86) },
      { id: address.split('/').at(-1), name: 'ana', number: 0, value: 'member', signature: 'A'.repeat(86) }
    ]))],
    decode: (bytes) => decodeMemberRecords(new TextDecoder().decode(bytes))
  },
  {
    name: 'broadcast',
    errors: decodeError,
    seeds: () => [...crdt.concurrent.broadcasts_hex.map(fromHex), encodeBroadcast([cid, first]), first.bytes],
    decode: decodeBroadcast,
    encode: encodeBroadcast
  },
  {
    name: 'bitswap',
    errors: decodeError,
    seeds: () => [
      encodeMessage({
        full: true,
        wants: [{ cid, want: 'have', sendDontHave: true }, { cid: first, want: 'cancel' }],
        blocks: [{ prefix: prefixOf(cid), data: Uint8Array.of(1, 2, 3) }],
        haves: [first],
        dontHaves: [cid]
      }),
      encodeMessage({ ...emptyMessage, blocks: [{ prefix: prefixOf(first), data: Uint8Array.of(1) }] }, '/ipfs/bitswap')
    ],
    decode: decodeMessage,
    encode: encodeMessage
  },
  {
    name: 'bitswap-stream',
    errors: decodeError,
    seeds: () => [concat([frameMessage(new Uint8Array(200)), frameMessage(new Uint8Array()), frameMessage(cid.bytes)])],
    decode: (bytes) => readAll(readMessages(pieces(bytes), 1000))
  },
  {
    name: 'bitswap-prefix',
    errors: [],
    seeds: () => [prefixOf(cid), prefixOf(first)],
    decode: (prefix) => hashBlock({ prefix, data: cid.bytes })
  },
  rpc,
  {
    name: 'rpc-values',
    errors: decodeError,
    seeds: () => streams.flatMap((each) => [each.client_to_server_hex, each.server_to_client_hex]).map(fromHex),
    decode: async (bytes) => {
      const reader = new ValueReader(pieces(bytes))
      while (await reader.next(500) !== undefined) { /* discard the values */ }
    }
  },
  {
    name: 'rpc-gc-report',
    errors: decodeError,
    seeds: () => {
      const { reply } = methodSchemas['Cluster.RepoGCLocal']
      const keys = [{ key: cid, error: '' }, { key: undefined, error: 'no' }]
      return [encode(reply, { peer, peerName: 'alpha', keys, error: 'one' })]
    },
    decode: (bytes) => readAll(readReport(new ValueReader(pieces(bytes))))
  },
  {
    name: 'metric',
    errors: decodeError,
    seeds: () => [
      fromHex(pubsub.metric.data_hex),
      ...live.pubsub_from_go.filter(({ topic }) => topic === 'monitor.metrics').map((each) => fromHex(each.data_hex)),
      encodeMetric(testMetric('freespace', peer, { value: '12', weight: -1n }))
    ],
    decode: decodeMetric,
    encode: encodeMetric
  },
  ofText(
    'ping',
    decodeError,
    [
      pubsub.ping_value_json,
      pubsub.ping_value_empty,
      '{"light":true,"instance":"a","life":30000}',
      `{"position":{"log":"a","applied":1,"heads":["${cid.toString()}"]},"lag":"behind","lag_cause":"disk_full"}`
    ],
    decodePingValue,
    encodePingValue
  ),
  {
    name: 'frames',
    errors: decodeError,
    seeds: () => [concat([...responseParts({ here: true, bytes: cid.bytes }), ...responseParts({ here: false })])],
    decode: (bytes) => readAll(framesOf(pieces(bytes), 1000))
  },
  {
    name: 'content-request',
    errors: decodeError,
    seeds: () => [bodyOf(encodeRequest({ want: 'have', cids: [cid, first] }))],
    decode: decodeRequest,
    encode: (value: ReturnType<typeof decodeRequest>) => bodyOf(encodeRequest(value))
  },
  {
    name: 'content-response',
    errors: decodeError,
    seeds: () =>
      [{ here: true, bytes: cid.bytes }, { here: true }, { here: false }].map((each) =>
        bodyOf(concat(responseParts(each as ReturnType<typeof decodeResponse>)))
      ),
    decode: decodeResponse,
    encode: (value: ReturnType<typeof decodeResponse>) => bodyOf(concat(responseParts(value)))
  },
  {
    name: 'sync-request',
    errors: decodeError,
    seeds: () => [
      bodyOf(
        encodeSyncRequest([1, 5, 900].map((upTo) => ({ upTo, blocks: upTo, hash: new Uint8Array(32).fill(upTo) })))
      )
    ],
    decode: decodeSyncRequest,
    encode: (value: ReturnType<typeof decodeSyncRequest>) => bodyOf(encodeSyncRequest(value))
  },
  {
    name: 'sync-response',
    errors: decodeError,
    seeds: () => [
      bodyOf(encodeSyncResponse({ kind: 'plan', blocks: 70_000 })),
      bodyOf(encodeSyncResponse({ kind: 'blocks', blocks: [cid.bytes, first.bytes] })),
      bodyOf(encodeSyncResponse({ kind: 'end' }))
    ],
    decode: decodeSyncResponse,
    encode: (value: ReturnType<typeof decodeSyncResponse>) => bodyOf(encodeSyncResponse(value))
  },
  {
    name: 'member-proof',
    errors: ['MemberProofError'],
    seeds: () => [encodeProofFrame({ kind: 'nonce', body: new Uint8Array(32) }), encodeProofFrame({ kind: 'refusal' })],
    decode: decodeProofFrame,
    encode: encodeProofFrame
  },
  {
    name: 'unixfs',
    errors: decodeError,
    seeds: () => [
      dagPb.encode({ Data: new UnixFS({ type: 'file', data: Uint8Array.of(1, 2, 3) }).marshal(), Links: [] }),
      dagPb.encode({
        Data: new UnixFS({ type: 'file', blockSizes: [5n, 6n] }).marshal(),
        Links: [{ Name: '', Tsize: 5, Hash: cid }, { Name: '', Tsize: 6, Hash: first }]
      }),
      dagPb.encode({
        Data: new UnixFS({ type: 'hamt-sharded-directory', fanout: 256n, hashType: 0x22n }).marshal(),
        Links: [{ Name: '0Aa', Tsize: 5, Hash: cid }]
      })
    ],
    decode: (bytes) => unixFsNode(node, bytes)
  }
]

const kuboDecoders: ReadonlyArray<(value: unknown) => unknown> = [
  kubo.decodeId,
  kubo.decodeRepoStat,
  kubo.decodeSystem,
  kubo.decodeBlocksFolder,
  kubo.decodePinLine,
  kubo.decodePinKey,
  kubo.decodePinProgress,
  kubo.decodeExchange,
  kubo.decodeGcLine,
  kubo.decodeSwarmPeers,
  kubo.decodeResolved,
  kubo.decodeDagStat,
  kubo.decodeBlockPut,
  kubo.decodeVerifyLine,
  kubo.decodeRoutingValue,
  kubo.decodePinName,
  kubo.decodeFilesStat,
  kubo.decodeKeyList,
  kubo.decodeNamePath,
  kubo.decodeRef,
  kubo.decodeBlockSize,
  (value) => kubo.decodeCorruptBlock(kubo.decodeVerifyLine(value))
]
/** Decodes any kubo response. The first byte selects the decoder. */
const kuboResponse: Decoder = {
  name: 'kubo-response',
  errors: [...decodeError, ...invalidValue],
  seeds: () =>
    [
      { ID: peer.toString(), Addresses: [address] },
      { RepoSize: 5, StorageMax: 7e9 },
      { diskinfo: { free_space: 5, total_space: 6 }, environment: { IPFS_PATH: '/x' } },
      { Value: { mounts: [{ mountpoint: '/blocks', child: { path: 'blocks' } }] } },
      { Cid: cid.toString(), Type: 'recursive' },
      { Cid: first.toString(), Type: 'recursive' },
      { Progress: 5, Bytes: 7, Pins: [] },
      { BlocksReceived: 5, Wantlist: [{ '/': cid.toString() }] },
      { Key: { '/': cid.toString() }, Error: 'no' },
      { Peers: [{ Peer: peer.toString() }] },
      { Path: `/ipfs/${cid.toString()}` },
      { UniqueBlocks: 1, DagStats: [{ Size: 5 }] },
      { Key: cid.toString() },
      { Msg: 'block was corrupt' },
      { Extra: 'AQI=' },
      { Name: 'photos' },
      { Hash: cid.toString() },
      { Keys: [{ Name: 'self', Id: peer.toString() }] },
      { Path: `/ipfs/${cid.toString()}` },
      { Ref: cid.toString(), Err: '' },
      { Size: 5 }
    ].map((response, index) => Uint8Array.of(index, ...encoder.encode(JSON.stringify(response)))),
  decode: (bytes) => {
    const value: unknown = parseJson(textDecoder.decode(bytes.subarray(1)))
    return kuboDecoders[(bytes[0] ?? 0) % kuboDecoders.length]?.(value)
  }
}

/** Decoders for file formats and API request bodies. */
const files: readonly Decoder[] = [
  {
    name: 'disk-list',
    errors: ['SyntaxError', ...decodeError, ...invalidValue],
    seeds: () => [encoder.encode('[{"folder":"blocks/packs","emptying":true},{"folder":"/b","added_by":"/a"}]')],
    decode: (bytes) => decodeDiskList(new TextDecoder().decode(bytes))
  },
  {
    name: 'disk-report',
    errors: ['SyntaxError', ...decodeError, ...invalidValue],
    seeds: () => [encoder.encode('{"version":"1 2 3 4","problems":["full"]}')],
    decode: (bytes) => decodeDiskReport(new TextDecoder().decode(bytes))
  },
  {
    name: 'car',
    errors: decodeError,
    seeds: async () => [await carOf([cid, first])],
    decode: async (bytes) => {
      await readAll((await readCar(pieces(bytes))).blocks)
    }
  },
  {
    name: 'pin-import',
    errors: [...decodeError, ...invalidValue],
    seeds: async () => [await buffer(encodeImport({ pin: pinWith(cid), size: 1, blocks: Readable.from([]) }))],
    decode: async (bytes) => {
      await readAll((await decodeImport(pieces(bytes))).blocks)
    }
  },
  ofText('backup-absent', [], ['bafkqaaa accepted\nQmT78z found\n'], decodeAbsent, encodeAbsent),
  // The input is compressed after it is mutated, because gzip's checksum would reject every mutation.
  ofText('backup-index', [], ['01550000 12 0 1\n01550000 3 1 0\n'], (text) => decodeIndex(gzipSync(text))),
  ofText(
    'backup-file',
    [...decodeError, ...invalidValue],
    [encodeFile({ pin: pinWith(cid), parts: [pinWith(cid)] })],
    decodeFile,
    encodeFile
  ),
  {
    name: 'git-raw',
    errors: decodeError,
    seeds: async () => (await gitDag('fuzz')).blocks.map(({ bytes }) => bytes),
    decode: (bytes) => linksOf(CID.createV1(0x78, cid.multihash), bytes)
  },
  {
    name: 'dag-jose',
    errors: decodeError,
    seeds: async () => [(await jws(cid.bytes)).bytes, (await jwe()).bytes],
    decode: (bytes) => linksOf(CID.createV1(0x85, cid.multihash), bytes)
  },
  {
    name: 'multipart',
    errors: decodeError,
    seeds: async () => {
      const parts: Uint8Array[] = []
      for await (
        const part of multipartChunks([
          { kind: 'directory', path: 'd', mode: 0o755, mtimeNs: -1_500_000_000n },
          { kind: 'file', path: 'd/a "quoted" name', content: Uint8Array.of(13, 10, 45, 45, 65) },
          { kind: 'symlink', path: 'd/link', target: 'a' },
          { kind: 'file', path: 'ü', content: new Uint8Array(100) }
        ], 'B')
      ) parts.push(part.slice())
      return [concat(parts)]
    },
    decode: async (bytes) => {
      for await (const part of parseMultipart(pieces(bytes), 'B')) {
        const entry = await entryOf(part)
        if (entry.kind === 'file') await readAll(entry.content)
      }
    }
  },
  {
    name: 'level-table',
    errors: decodeError,
    seeds: async () => [(await levelFiles()).table],
    decode: (bytes) => [...readLevelTable(bytes).entries()].length
  },
  ...(['block', 'index'] as const).map((kind): Decoder => ({
    name: `level-${kind}`,
    errors: decodeError,
    // The seed is a LevelDB block with two entries and one restart point at offset 0. Both values are valid block
    // handles, so the block can also be read as an index block.
    seeds: () => [fromHex('000902610100000000000000000001090262010000000000000000050000000001000000')],
    decode: (bytes) => [...readLevelTable(tableAround(bytes, kind)).entries()].length
  })),
  {
    name: 'level-manifest',
    errors: ['RangeError'],
    seeds: async () => [(await levelFiles()).manifest],
    decode: readManifest
  },
  {
    name: 'level-log',
    errors: [],
    // A manifest has the format of a write-ahead log.
    seeds: async () => [(await levelFiles()).manifest],
    decode: isLogDamaged
  },
  {
    name: 'snappy',
    errors: decodeError,
    seeds: () => [fromHex('0a0c616261620902'), fromHex('05106162636465')],
    decode: (bytes) => uncompress(bytes, 1 << 20)
  },
  {
    name: 'record',
    errors: decodeError,
    seeds: () => {
      const value = fromHex(pins[0]?.hex ?? '')
      const winner = { id: '/CIQ', priority: 300, value }
      return [
        encodeRecord({ winner, others: 0, part: undefined }),
        encodeRecord({
          winner: { ...winner, greatest: value },
          others: 2,
          part: { tag: 0, bytes: encodePinLine(decodePin(value)) }
        })
      ]
    },
    decode: decodeRecord,
    encode: encodeRecord
  },
  {
    name: 'element',
    errors: decodeError,
    seeds: () => [encodeElement({ id: '', priority: 300, value: cid.bytes })],
    decode: (bytes) => decodeElement('', bytes),
    encode: encodeElement
  },
  {
    name: 'member-record',
    errors: [],
    seeds: () => [encodeMember({ name: 'alpha', lastSeen: 5, isHolder: true, isRemoved: true })],
    decode: decodeMember,
    encode: (value: ReturnType<typeof decodeMember>) => value === undefined ? new Uint8Array() : encodeMember(value)
  },
  ofText(
    'tokens',
    [...decodeError, ...invalidValue],
    [encodeTokens([{
      id: '0'.repeat(16),
      hash: '0'.repeat(64),
      owner: 'ana',
      scopes: ['pin', 'read'],
      namePrefix: 'ana/',
      maxPins: 5,
      createdAt: 1_700_000_000_000,
      expiresAt: 1_800_000_000_000
    }, {
      id: '1'.repeat(16),
      hash: '0'.repeat(64),
      owner: 'ben',
      scopes: ['publish'],
      maxBytes: 1_000_000,
      requiresEncryption: true,
      createdAt: 1_700_000_000_000
    }])],
    decodeTokens,
    encodeTokens
  ),
  ofText(
    'join-link',
    ['InvalidJoinLinkError'],
    () => [
      encodeJoinFragment(link),
      `see http://x/#${encodeJoinFragment({ ...link, secret: undefined, trustedPeers: [peer] })}`
    ],
    (text) => decodeJoinLink(text),
    (
      found
    ) => found === undefined ? '' : encodeJoinFragment(found)
  ),
  ofText(
    'invitation',
    ['InvalidJoinLinkError', 'InvalidConfigError'],
    () => [encodeJoinFragment(link).slice('join='.length), encodeJoinFragment({ ...link, invitation }), address],
    readInvitation
  ),
  {
    name: 'welcome',
    errors: ['InvalidJoinLinkError', 'InvitationError'],
    seeds: () => [encodeWelcome({ link: { ...link, secret: invitation.key }, members: '[]' })],
    decode: decodeWelcome
  },
  ofText(
    'invitations.json',
    ['InvalidValueError', 'DecodeError'],
    () => [
      encodeInvitations({
        invitations: [{ ...invitation, id: '01', role: 'member', uses: 1, joined: [] }],
        revoked: []
      })
    ],
    decodeInvitations
  ),
  {
    name: 'config',
    errors: ['InvalidConfigError'],
    seeds: () =>
      (['ipfshttp', 'helia'] as const).map((ipfs) =>
        encoder.encode(JSON.stringify(encodeConfig(defaultConfig({ peername: 'alpha', secret: 'a'.repeat(64), ipfs }))))
      ),
    decode: (bytes) => decodeConfig(parseDocument(bytes, 'service.json'), { peername: 'alpha', warn: () => {} }),
    encode: (config: ReturnType<typeof decodeConfig>) => encoder.encode(JSON.stringify(encodeConfig(config)))
  }
]

/** Parsers for user input and JSON, from `src/base/input` and related modules. */
const texts: readonly Decoder[] = [
  {
    name: 'text',
    errors: invalidValue,
    seeds: () => [
      encoder.encode('\uFEFFGrüße\r\n'),
      Uint8Array.of(0xff, 0xfe, 65, 0, 66, 0),
      Uint8Array.of(0xfe, 0xff, 0, 65)
    ],
    decode: (bytes) => decodeText(bytes)
  },
  ofText('json', invalidValue, ['{"a":[1,2.5e3,"x\\n",null,true]}'], (text) => parseJsonText(text)),
  ofText('api-json', decodeError, ['{"a":12345678901234567890,"b":[-1.5,"\\u00e4"]}'], parseJson),
  ofText('cid', decodeError, [cid.toString(), first.toString(), `/ipfs/${first}`], decodeCid, String),
  ofText('content-name', decodeError, [
    `/ipfs/${cid}/a/b`,
    `https://${cid}.ipfs.dweb.link/a%20b?x#y`,
    'ipns://en-wikipedia--on--ipfs-org.ipns.dweb.link/wiki',
    `<https://ipfs.io/ipfs/${first}>`
  ], readContentName),
  ofText('proxy-target', ['KuboApiError'], [`/ipfs/${cid}/a`, first.toString(), '/ipns/example.org'], parseTarget),
  ...['dag-json', 'dag-cbor'].map((codec): Decoder => ({
    name: `proxy-${codec}`,
    errors: ['KuboApiError'],
    seeds: async () => [
      transcode(encoder.encode(`{"a":[1,2.5,"x",{"/":"${cid}"}]}`), codecFor('dag-json'), codecFor(codec))
    ],
    decode: (bytes) => transcode(bytes, codecFor(codec), codecFor('dag-cbor'))
  })),
  kuboResponse,
  ofText('peer-id', decodeError, [peer.toString(), peer.toCID().toString(), address], readPeerId, String),
  ofText('pin-list', [], pinLists, readPinList),
  ofText('pin-list-removal', [], pinLists, (text) => readPinList(text, { purpose: 'remove' })),
  ofText('bin-key', [], ['bin/removed/000000000000042/-1/bafkqaaa'], decodeBinKey),
  ofText('file-cache', [], ['{}\nbafkqaaa 0 0 1 1 7 "a/b"'], (text) => decodeFileCache(text, '{}')),
  ofText('bin-time', [], ['42', '42 #2279835011'], decodeBinTime),
  ofText('counter-name', [], ['counter-0123456789abcdef-42'], decodeCounterName),
  {
    name: 'pin-value',
    errors: [],
    seeds: () => [encodePinValue(cid, -1), encodePinValue(cid, 0), encoder.encode('2')],
    decode: (bytes) => decodePinValue(`pin/${cid}`, bytes)
  },
  ofText('rate', [], ['1MB/s', '8 Mbit/s', 'off'], readRate),
  ofText('size', [], ['10GB', '1,5 TiB', '75 g'], readSize),
  ofText('duration', invalidValue, ['1h30m', '-1.5s', '3d4µs'], parseDuration),
  ofText(
    'version time',
    invalidValue,
    ['2027-01-06', '2027-01-06 18:30', '2027-01-06T18:30:07.5+01:00', '1d12h'],
    (text) => parseTime(text, 0)
  ),
  ofText(
    'time',
    invalidValue,
    ['2026-11-25T12:00:00.123456789Z', '0001-01-01T00:00:00+01:00'],
    parseGoTime,
    formatGoTime
  ),
  ofText('created', invalidValue, ['2026-11-25T12:00:00.123456789Z'], parseCreated, String),
  ofText(
    'replication-report',
    [...decodeError, ...invalidValue],
    ['{"scanned_at":"2026-11-25T12:00:00Z","pins":2,"counts":{"under_replicated":1,"unavailable":0,"blocked":1,"unverified":0,"reappeared":0},"blocked":{"no source":1,"no eligible peer":0,"too many failed replicas":0},"reconciler":{"id":"a","peername":"b"},"basis":"statuses","transfers":[{"id":"a","peername":"","pins":1}],"queued":0,"draining":[],"overdue":1,"grace_period_seconds":0.5,"repair":"on","caveats":["syncing"],"offline":[{"id":"a","peername":"b","last_seen":null,"pins":1}]}'],
    (text) => replicationJson.decode(parseJson(text), 'report')
  ),
  ofText('file-size', [], ['file 1024', 'folder 99', 'data'], measurementOf),
  ofText(
    'replication-pin',
    [...decodeError, ...invalidValue],
    ['{"cid":"a","name":"b","healthy":1,"minimum":2,"allocations":["c"],"offline":["c"],"reason":"no source"}'],
    (text) => pinReplicationJson.decode(parseJson(text), 'pin')
  ),
  ofText(
    'route-schemas',
    [...decodeError, ...invalidValue],
    [
      '{"owner":"a","scopes":["read"],"peers":[{"id":"a"}],"voters":[{"term":1}]}',
      '[{"id":1,"kind":"tab"}]',
      '"2027-01-02"'
    ],
    (text) => {
      const value = parseJson(text)
      for (const { decode } of routeSchemas) {
        for (const isStrict of [false, true]) {
          try {
            decode(value, 'value', isStrict)
          } catch (error) {
            if (![...decodeError, ...invalidValue].includes((error as Error).name)) throw error
          }
        }
      }
    }
  ),
  ofText(
    'pin-edit',
    [...decodeError, ...invalidValue],
    ['{"name":"a","replication_factor_min":2,"expire_at":"2030-01-01T00:00:00Z","metadata":{"a":"b","c":null}}'],
    (text) => editingApi.pinSet.body.decode({ set: parseJson(text) }, 'body', true)
  ),
  ofText(
    'restore-result',
    [...decodeError, ...invalidValue],
    pins.map(({ pin }) => JSON.stringify({ cid: cid.toString(), outcome: 'restored', pin, expiry_cleared: true })),
    (text) => editingApi.pinRestore.lines.decode(parseJson(text), 'line')
  ),
  ofText(
    'erase-result',
    [...decodeError, ...invalidValue],
    [JSON.stringify({ cid: cid.toString(), outcome: 'incomplete', remaining: [{ name: 'a', reason: 'kubo' }] })],
    (text) => editingApi.pinErase.lines.decode(parseJson(text), 'line')
  ),
  ofText(
    'removed-pin',
    [...decodeError, ...invalidValue],
    pins.map(({ pin }) => JSON.stringify({ ...pin, removed_at: '2030-01-01T00:00:00Z' })),
    (text) => editingApi.removedPins.lines.decode(parseJson(text), 'line')
  ),
  {
    name: 'removal-record',
    errors: [],
    seeds: () => pins.map(({ hex }) => encodeRemoval({ pin: decodePin(fromHex(hex)), removedAt: 1 })),
    decode: (bytes) => decodeRemoval('/AFKQAAA', bytes)
  },
  {
    name: 'redirects',
    errors: decodeError,
    seeds: () => [
      encoder.encode(
        '# a\n/a/:b /c/:b?d=:b 302\n/e/* https://example.com/:splat\nhttp://example.com/* /index.html 200!\n'
      )
    ],
    decode: (bytes) => applyRedirects(parseRedirects(bytes), { host: 'example.com', segments: ['a', 'b'] })
  },
  ofText(
    'car-request',
    ['ApiError'],
    ['dag-scope=entity&entity-bytes=-5:*&car-dups=y'],
    (text) => carRequest(new URLSearchParams(text), new URLSearchParams())
  ),
  ofText('ipns-key', [], ['12D3KooWRBy97UB99e3J6hiPesre1MZeuNQvfan4gBziswrRJsNK', first.toString()], canonicalKey),
  ofText('range', [], ['bytes=0-5', 'bytes=-7', 'bytes=3-'], (text) => parseRange(text, 100n)),
  ofText(
    'pin-json',
    [...decodeError, ...invalidValue],
    pins.map(({ pin }) => JSON.stringify(pin)),
    (text) => pinFromJson(parseJson(text)),
    (pin) => textDecoder.decode(encodePinLine(pin))
  ),
  {
    name: 'pinsvc-pin',
    errors: ['ApiError'],
    seeds: () => [
      encoder.encode(JSON.stringify({ cid: cid.toString(), name: 'a', origins: [address], meta: { a: 'b' } }))
    ],
    decode: async (bytes) => {
      await readPin({ body: pieces(bytes) } as unknown as Parameters<typeof readPin>[0])
    }
  },
  {
    name: 'events',
    errors: decodeError,
    seeds: () => [
      concat([encodeSentEvent({ type: 'pin:added', data: '{"a":1}' }), encoder.encode(': here\r\ndata\n\n')])
    ],
    decode: (bytes) => readAll(sentEvents(pieces(bytes)))
  }
]

const ofLinks = <T>(name: string, codec: Codec<T>, seed: T): Decoder => ({
  name: `private-link-${name}`,
  errors: decodeError,
  seeds: () => [encodeAs(codec, seed)],
  decode: (bytes) => decodeAs(codec, bytes)
})
const linkDecoders = [
  ofLinks('record', linkRecord, {
    id: 'ab'.repeat(32),
    link: { pin: cid, path: 'a/b', content: cid, label: 'c', createdAt: 1, expiresAt: 2 }
  }),
  ofLinks('greeting', greeting, { isTrusted: true, servesAll: false, kubo: false, digests: ['0', 'ff'] }),
  ofLinks('position', position, { heads: [cid] }),
  ofLinks('mark', markRequest, { cid: cid.toString(), shared: true }),
  ofLinks('receipt', receipt, { hasLinks: true })
]

export const decoders: readonly Decoder[] = [
  ...wire,
  ...dhtDecoders,
  ...ipnsDecoders,
  {
    name: 'recovery-file',
    errors: decodeError,
    seeds: async () => [
      encodeRecovery(
        await exampleRecovery({
          consensus: { crdt: {} },
          datastore: { leveldb: {} },
          informer: { disk: { metric_ttl: '30s', metric_type: 'freespace' } }
        })
      )
    ],
    decode: decodeRecovery
  },
  {
    name: 'webhook-reason',
    errors: [],
    seeds: () => [encoder.encode('{"error":{"message":"no access to %2Fsecret"}}')],
    decode: (bytes) => webhookReason(new TextDecoder().decode(bytes), new URL('https://hooks.invalid/secret'))
  },
  {
    name: 'data-connection-proposal',
    errors: decodeError,
    seeds: () => [encodeProposal({ key: new Uint8Array(32).fill(7), offset: 2 ** 40, stream: '17' })],
    decode: decodeProposal,
    encode: encodeProposal
  },
  {
    name: 'name-record',
    errors: [],
    seeds: () =>
      [{}, { keepDaily: 30 }, { recipientsHash: '0'.repeat(64), nameKey: { id: '0'.repeat(32), sealed: 'YWdl' } }].map((
        fields
      ) => encoder.encode(encodeVersion({ ...sampleRecord, ...fields }))),
    decode: (bytes) => isVersion(versionPin({}, () => new TextDecoder().decode(bytes)))
  },
  ...ageDecoders,
  ...uploadDecoders,
  ...linkDecoders,
  ...nameDecoders,
  ...packDecoders,
  ...raftDecoders,
  ...relayDecoders,
  ...rewardsDecoders,
  ...files,
  ...texts
]
