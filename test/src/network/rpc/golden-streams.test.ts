import type { PeerId } from '@libp2p/interface'
import { fromHex, toHex } from 'multiformats/bytes'
import { CID } from 'multiformats/cid'
import { describe, expect, it } from 'vitest'
import { decode, encode, type Schema } from '../../../../src/base/encoding/msgpack/msgpack.ts'
import { ValueReader } from '../../../../src/base/encoding/msgpack/value-reader.ts'
import { wholeReports } from '../../../../src/network/rpc/gc-report.ts'
import { callHeader, methodSchemas } from '../../../../src/network/rpc/method-schemas.ts'
import type { RpcMethodName } from '../../../../src/network/rpc/methods.ts'
import type { RpcHandlers } from '../../../../src/network/rpc/rpc.ts'
import type { RpcClient } from '../../../../src/network/rpc/rpc.ts'
import { collect } from '../../../contract/values.ts'
import live from '../../../vectors/wire/live-capture.json' with { type: 'json' }
import streams from '../../../vectors/wire/rpc-streams.json' with { type: 'json' }
import { normalizeGolden } from './golden.ts'
import { exchange, openPair, openServed, replay } from './peers.ts'

const cid = CID.parse('bafkreibm6jg3ux5qumhcn2b3flc3tyu6dmlb4xa7u5bf44yegnrjhc4yeq')
const vector = (name: string): { readonly client: string, readonly server: string } => {
  const found = streams.find((stream) => stream.name.startsWith(name))
  if (found === undefined) throw new Error(`no vector ${name}`)
  return { client: found.client_to_server_hex, server: normalizeGolden(found.server_to_client_hex) }
}

/** A stream handler that consumes all arguments and yields no replies. */
async function* sink<T> (values: AsyncIterable<T>, take: (value: T) => void): AsyncGenerator<Record<string, never>> {
  for await (const value of values) take(value)
  yield* []
}

async function* once (bytes: Uint8Array): AsyncGenerator<Uint8Array> {
  yield bytes
}

/** Decodes the replies in a golden response. */
async function repliesOf<T> (hex: string, schema: Schema<T>): Promise<T[]> {
  const reader = new ValueReader(once(fromHex(hex)))
  const replies: T[] = []
  while (await reader.next(1 << 20) !== undefined) {
    const reply = await reader.next(1 << 20)
    if (reply !== undefined) replies.push(decode(schema, reply))
  }
  return replies
}

async function handlersOf (): Promise<RpcHandlers> {
  const [id] = await repliesOf(vector('Cluster.ID unary').server, methodSchemas['Cluster.ID'].reply)
  const infos = await repliesOf(vector('PinTracker.StatusAll').server, methodSchemas['PinTracker.StatusAll'].reply)
  const [info] = infos
  if (id === undefined || info === undefined) throw new Error('no vectors')
  return {
    'Cluster.ID': async () => id,
    'Cluster.IDStream': async function* () {
      yield id
    },
    'Cluster.PeerAdd': async () => id,
    'Cluster.Version': async () => '1.1.6',
    'PinTracker.StatusAll': async function* () {
      yield* infos
    },
    'PinTracker.Status': async () => info,
    'IPFSConnector.RepoStat': async () => ({ repoSize: 1000n, storageMax: 10_000_000_000n }),
    'IPFSConnector.SwarmPeers': async () => [],
    'IPFSConnector.BlockStream': (nodes) => sink(nodes, (node) => {
      expect(
        toHex(callHeader('IPFSConnector.BlockStream'))
          + toHex(encode(methodSchemas['IPFSConnector.BlockStream'].argument, node))
      ).toBe(vector('IPFSConnector.BlockStream').client)
    })
  }
}

describe('RPC server against golden vectors', () => {
  for (const chunkSize of [1, 13, 65_536]) {
    for (const { name, client_to_server_hex: request, server_to_client_hex: response } of streams) {
      it(`responds to ${name} as Go does, in chunks of ${chunkSize} bytes`, async () => {
        const served = await openServed(await handlersOf(), {
          trusted: !name.startsWith('auth error'),
          network: { chunkSize }
        })
        expect(await exchange(served, request, { halfClose: name.endsWith('streaming') })).toBe(
          normalizeGolden(response)
        )
      })
    }
  }

  for (const { call, request_hex: request, response_hex: response } of live.calls_probe_to_go) {
    const refused = response.includes('a745727254797065')
    const fixed = /RepoStat|SwarmPeers|Version/.test(call)
    if (!refused && !fixed) continue
    it(`responds to the recorded call ${call} as the Go peer did`, async () => {
      expect(await exchange(await openServed(await handlersOf()), request, { halfClose: false })).toBe(response)
    })
  }

  it('responds without an error to the calls recorded from a Go peer', async () => {
    const served = await openServed({
      ...await handlersOf(),
      'PinTracker.Recover': (await handlersOf())['PinTracker.Status'] as never,
      'Cluster.RecoverAllLocal': async function* () {},
      'Cluster.Peers': async function* () {}
    })
    for (const { call, request_hex: request } of live.calls_go_to_probe) {
      if (call === 'Cluster.RepoGCLocal') continue
      const response = await exchange(served, request, { halfClose: /IDStream|StatusAll|RecoverAll|Peers/.test(call) })
      expect(response, call).not.toContain('a54572726f72')
    }
  })
})

type Calls = Readonly<Record<string, (client: RpcClient, peer: PeerId) => Promise<unknown>>>
const calls: Calls = {
  'Cluster.ID': async (client, peer) => await client.call(peer, 'Cluster.ID', {}),
  'Cluster.IDStream': async (client, peer) => await collect(client.stream(peer, 'Cluster.IDStream', [])),
  'Cluster.Version': async (client, peer) => await client.call(peer, 'Cluster.Version', {}),
  'Cluster.PeerAdd': async (client, peer) => await client.call(peer, 'Cluster.PeerAdd', peer),
  'Cluster.Peers': async (client, peer) => await collect(client.stream(peer, 'Cluster.Peers', [])),
  'Cluster.RecoverAllLocal': async (client, peer) => await collect(client.stream(peer, 'Cluster.RecoverAllLocal', [])),
  'Cluster.RepoGCLocal': async (client, peer) =>
    (await wholeReports(client.stream(peer, 'Cluster.RepoGCLocal', [{}]))).values().next().value,
  'PinTracker.Status': async (client, peer) => await client.call(peer, 'PinTracker.Status', cid),
  'PinTracker.Recover': async (client, peer) => await client.call(peer, 'PinTracker.Recover', cid),
  'PinTracker.StatusAll': async (client, peer) => await collect(client.stream(peer, 'PinTracker.StatusAll', [0])),
  'IPFSConnector.RepoStat': async (client, peer) => await client.call(peer, 'IPFSConnector.RepoStat', {}),
  'IPFSConnector.SwarmPeers': async (client, peer) => await client.call(peer, 'IPFSConnector.SwarmPeers', {})
}

describe('RPC client against golden vectors', () => {
  const unary = [
    ...streams.filter(({ name }) => name.endsWith(' unary') && !name.startsWith('auth')).map((stream) => ({
      call: stream.name,
      request: stream.client_to_server_hex,
      response: stream.server_to_client_hex
    })),
    ...live.calls_probe_to_go.filter(({ call, request_hex: hex }) =>
      calls[call.split(' ')[0] ?? ''] !== undefined && !hex.endsWith('c0') && !/Stream|All/.test(call)
    ).map((stream) => ({ call: stream.call, request: stream.request_hex, response: stream.response_hex }))
  ]
  for (const { call, request, response } of unary) {
    it(`${call}: sends the same request as Go, waits for the reply without closing the stream, and decodes it`, async () => {
      const method = call.split(' ')[0] as RpcMethodName
      const pair = await openPair({ chunkSize: 17 })
      const recorded = await replay(pair, response, request.length / 2)
      const argument = request.slice(toHex(callHeader(method)).length)
      const reply = method === 'Cluster.PeerAdd'
        ? await pair.client.call(pair.callee.peerId, method, decode(methodSchemas[method].argument, fromHex(argument)))
        : await calls[method]?.(pair.client, pair.callee.peerId)
      expect(recorded).toEqual({ sent: request, events: ['answer', 'end'] })
      const [expected] = await repliesOf(response, methodSchemas[method].reply as Schema<unknown>)
      expect(reply).toEqual(expected)
    })
  }

  for (const name of ['Cluster.IDStream', 'PinTracker.StatusAll'] as const) {
    it(`${name}: sends the same request as Go, half-closes the stream, and decodes the replies`, async () => {
      const { client: request, server: response } = vector(name)
      const pair = await openPair({ chunkSize: 17 })
      const recorded = await replay(pair, response)
      expect(await calls[name]?.(pair.client, pair.callee.peerId)).toEqual(
        await repliesOf(response, methodSchemas[name].reply as Schema<unknown>)
      )
      expect(recorded).toEqual({ sent: request, events: ['end', 'answer'] })
    })
  }

  it('BlockStream: encodes blocks as Go does', async () => {
    const { client: request, server: response } = vector('IPFSConnector.BlockStream')
    const pair = await openPair()
    const recorded = await replay(pair, response)
    const node = decode(
      methodSchemas['IPFSConnector.BlockStream'].argument,
      fromHex(request.slice(toHex(callHeader('IPFSConnector.BlockStream')).length))
    )
    expect(await collect(pair.client.stream(pair.callee.peerId, 'IPFSConnector.BlockStream', [node]))).toEqual([])
    expect(recorded.sent).toBe(request)
  })

  it('sends the same request bytes as a recorded Go peer', async () => {
    for (const { call, request_hex: request } of live.calls_go_to_probe) {
      const pair = await openPair()
      const recorded = await replay(pair, 'c0', request.length / 2)
      await calls[call]?.(pair.client, pair.callee.peerId).catch(() => {})
      expect(recorded.sent.slice(0, request.length), call).toBe(request)
    }
  })

  it('reports the kind of an RPC error and ignores the body that follows the error header', async () => {
    const refusals = live.calls_probe_to_go.filter(({ response_hex: hex }) => hex.includes('a745727254797065')).map((
      { response_hex: hex }
    ) => hex)
    expect(refusals).toHaveLength(3)
    for (const [index, response] of [vector('auth error').server, ...refusals].entries()) {
      const pair = await openPair()
      await replay(pair, response, 1)
      const wanted = {
        name: 'RpcError',
        kind: index < 2 ? 'authorization' : 'server',
        message: expect.stringMatching(
          /^client does not have permissions to call PinTracker\.|^rpc: can't find /
        ) as string
      }
      await expect(calls['PinTracker.Status']?.(pair.client, pair.callee.peerId)).rejects.toMatchObject(wanted)
      await expect(calls['Cluster.IDStream']?.(pair.client, pair.callee.peerId)).rejects.toMatchObject(wanted)
    }
  })
})
