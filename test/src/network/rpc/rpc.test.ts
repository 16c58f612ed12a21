import { fromHex, toHex } from 'multiformats/bytes'
import { CID } from 'multiformats/cid'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { Channel } from '../../../../src/base/async/bounded-queue.ts'
import { silentLogger } from '../../../../src/base/component.ts'
import type { PinInfo } from '../../../../src/model/pin/pin-info.ts'
import { createRpcClient } from '../../../../src/network/rpc/client.ts'
import { callHeader } from '../../../../src/network/rpc/method-schemas.ts'
import { type NodeWithMeta, type RpcMethodName, rpcPolicy } from '../../../../src/network/rpc/methods.ts'
import type { RpcHandlers } from '../../../../src/network/rpc/rpc.ts'
import { rpcProtocol } from '../../../../src/network/rpc/rpc.ts'
import { serveRpc } from '../../../../src/network/rpc/server.ts'
import type { ByteStream } from '../../../../src/network/transport/transport.ts'
import { collect, ManualClock, testPeer } from '../../../contract/values.ts'
import { sleep, untilAborted } from '../../../contract/waiting.ts'
import { exchange, openPair, openServed, readAll } from './peers.ts'

const cid = CID.parse('bafkreibm6jg3ux5qumhcn2b3flc3tyu6dmlb4xa7u5bf44yegnrjhc4yeq')

const infoOf = (peer: PinInfo['peer'], attemptCount: number): PinInfo => ({
  cid,
  name: 'n',
  allocations: [],
  origins: [],
  created: 1_700_000_000_000,
  metadata: {},
  peer,
  peerName: 'p',
  ipfsId: undefined,
  ipfsAddresses: [],
  status: 'pinned',
  timestamp: 1_700_000_000_000,
  error: '',
  attemptCount,
  priorityPin: false
})

describe('unary calls', () => {
  it("pass the argument, the reply and the caller's ID", async () => {
    const served = await openServed({
      'PinTracker.Status': async (requested, { caller }) => ({ ...infoOf(caller, 3), cid: requested })
    })
    const info = await served.client.call(served.callee.peerId, 'PinTracker.Status', cid)
    expect(info).toEqual(infoOf(served.caller.peerId, 3))
  })

  it("bypass the network when addressed to the local peer, and throw the handler's original error", async () => {
    const failure = new TypeError('mine')
    const pair = await openPair(
      {},
      {
        'Cluster.Version': async () => 'v',
        'PinTracker.Status': async () => {
          throw failure
        }
      }
    )
    const open = vi.spyOn(pair.caller, 'openStream')
    expect(await pair.client.call(pair.caller.peerId, 'Cluster.Version', {})).toBe('v')
    await expect(pair.client.call(pair.caller.peerId, 'PinTracker.Status', cid)).rejects.toBe(failure)
    await expect(pair.client.call(pair.caller.peerId, 'Cluster.ID', {})).rejects.toMatchObject({
      name: 'RpcError',
      kind: 'server',
      message: "rpc: can't find method ID"
    })
    expect(open).not.toHaveBeenCalled()
  })

  it("propagate the handler's error", async () => {
    const served = await openServed({
      'Cluster.Version': async () => {
        throw new Error('boom')
      }
    })
    await expect(served.client.call(served.callee.peerId, 'Cluster.Version', {})).rejects.toMatchObject({
      name: 'RpcError',
      kind: 'application',
      message: 'boom'
    })
  })

  it('replace an empty error message with "unknown error"', async () => {
    const served = await openServed({
      'Cluster.Version': async () => {
        throw new Error('')
      }
    })
    await expect(served.client.call(served.callee.peerId, 'Cluster.Version', {})).rejects.toMatchObject({
      name: 'RpcError',
      message: 'unknown error'
    })
  })

  it('reject with the abort reason and cancel the handler', async () => {
    const cancelled = Promise.withResolvers<unknown>()
    const called = Promise.withResolvers<void>()
    const served = await openServed({
      'Cluster.Version': async (_argument, context) => {
        called.resolve()
        return await untilAborted(context).catch((error: unknown) => {
          cancelled.resolve(error)
          throw error
        })
      }
    })
    const abort = new AbortController()
    const call = served.client.call(served.callee.peerId, 'Cluster.Version', {}, { signal: abort.signal })
    await called.promise
    const reason = new Error('enough')
    abort.abort(reason)
    await expect(call).rejects.toBe(reason)
    expect(await cancelled.promise).toMatchObject({ name: 'RpcError' })
    await expect(served.client.call(served.callee.peerId, 'Cluster.Version', {}, { signal: abort.signal })).rejects
      .toBe(reason)
  })

  it('still get a reply if the caller half-closes the stream early', async () => {
    const served = await openServed({ 'Cluster.Version': async () => '1' })
    expect(await exchange(served, toHex(callHeader('Cluster.Version')) + '80', { halfClose: true })).toContain('a131')
  })

  it('reject if the stream is closed or reset without a reply', async () => {
    const pair = await openPair()
    await pair.callee.handle(rpcProtocol, (stream) => {
      stream.closeWrite().catch(() => {})
    })
    await expect(pair.client.call(pair.callee.peerId, 'Cluster.Version', {})).rejects.toMatchObject({
      name: 'RpcError',
      kind: 'client'
    })
    await pair.callee.unhandle(rpcProtocol)
    await pair.callee.handle(rpcProtocol, (stream) => {
      stream.abort(new Error('no'))
    })
    await expect(pair.client.call(pair.callee.peerId, 'Cluster.Version', {})).rejects.toMatchObject({
      name: 'StreamResetError'
    })
  })

  it('reject malformed, truncated or oversized replies', async () => {
    const pair = await openPair()
    for (const response of ['c1', '80' + '81a176', '80' + '81a17601', 'dbffffffff', '80' + 'c6ffffffff', '80']) {
      await pair.callee.unhandle(rpcProtocol)
      await pair.callee.handle(rpcProtocol, (stream) => {
        stream.write(fromHex(response)).then(async () => {
          await stream.closeWrite()
        }).catch(() => {})
      })
      await expect(pair.client.call(pair.callee.peerId, 'Cluster.Version', {}), response).rejects.toMatchObject({
        name: 'DecodeError'
      })
    }
  })
})

describe('access control', () => {
  const methods = Object.entries(rpcPolicy)

  it('enforces rpcPolicy for every method before reading any argument', async () => {
    const reached: string[] = []
    const handlers = Object.fromEntries(methods.map(([name]) => [name, () => {
      reached.push(name)
      throw new Error('reached')
    }])) as RpcHandlers
    for (const trusted of [false, true]) {
      const served = await openServed(handlers, { trusted })
      for (const [name, access] of methods) {
        const [service = '', method = ''] = name.split('.')
        const text = (value: string): string =>
          toHex(Uint8Array.of(0xa0 | value.length, ...new TextEncoder().encode(value)))
        const stream = await served.caller.openStream(served.callee.peerId, rpcProtocol)
        await stream.write(fromHex('82a44e616d65' + text(service) + 'a64d6574686f64' + text(method)))
        const refused = access === 'closed' || (access === 'trusted' && !trusted)
        if (!refused) {
          await stream.write(fromHex('c0')).then(async () => {
            await stream.closeWrite()
          })
        }
        const response = await readAll(stream)
        expect(
          response.includes(toHex(new TextEncoder().encode(`client does not have permissions to call ${name}`))),
          `${name}, trusted: ${trusted}`
        ).toBe(refused)
        await stream.closeWrite()
      }
    }
    expect(
      reached.filter((name) =>
        rpcPolicy[name as RpcMethodName] !== 'open' && rpcPolicy[name as RpcMethodName] !== 'trusted'
      )
    ).toEqual([])
    expect(reached).toContain('Cluster.IDStream')
  })

  it('refuses a stream call whose caller loses its trust while the call waits for the member list', async () => {
    const { callee, client } = await openPair()
    const collectGarbage = vi.fn(async function* () {})
    let isTrusted = true
    const trust = { isTrusted: () => isTrusted, policy: { released: async () => void (isTrusted = false) } }
    const handlers = { 'Cluster.RepoGCLocal': collectGarbage }
    onTestFinished(await serveRpc({ transport: callee, handlers, trust, logger: silentLogger }))
    await expect(collect(client.stream(callee.peerId, 'Cluster.RepoGCLocal', [{}]))).rejects
      .toMatchObject({ kind: 'authorization' })
    expect(collectGarbage).not.toHaveBeenCalled()
  })

  it('refuses additional methods listed in the `closed` option', async () => {
    const served = await openServed(
      {
        'Cluster.RepoGCLocal': async function* (_requests, { caller }) {
          yield { peer: caller, peerName: '', keys: [], error: '' }
        }
      },
      { closed: ['Cluster.RepoGCLocal'] }
    )
    await expect(collect(served.client.stream(served.callee.peerId, 'Cluster.RepoGCLocal', [{}]))).rejects
      .toMatchObject({
        kind: 'authorization',
        message: 'client does not have permissions to call Cluster.RepoGCLocal'
      })
  })

  it('reports an authorization error to a streaming caller that is still sending', async () => {
    const served = await openServed(
      {
        'IPFSConnector.BlockStream': async function* () {
          yield {}
        }
      },
      { trusted: false, network: { window: 4096 } }
    )
    let taken = 0
    let isClosed = false
    function* endless (): Generator<NodeWithMeta> {
      try {
        for (;;) {
          taken++
          yield { cid, bytes: new Uint8Array(65_536), cumulativeSize: 1n }
        }
      } finally {
        isClosed = true
      }
    }
    await expect(collect(served.client.stream(served.callee.peerId, 'IPFSConnector.BlockStream', endless()))).rejects
      .toMatchObject({ name: 'RpcError', kind: 'authorization' })
    await vi.waitFor(() => {
      expect(isClosed).toBe(true)
    })
    expect(taken).toBeLessThan(100)
  })

  it('reports a known method without a handler as not found', async () => {
    const served = await openServed({})
    await expect(served.client.call(served.callee.peerId, 'Consensus.AddPeer', served.caller.peerId)).rejects
      .toMatchObject({ kind: 'server', message: "rpc: can't find method AddPeer" })
    await expect(collect(served.client.stream(served.callee.peerId, 'Cluster.Peers', []))).rejects.toMatchObject({
      kind: 'server',
      message: "rpc: can't find method Peers"
    })
  })
})

describe('stream calls', () => {
  it('stream many values in both directions', async () => {
    const served = await openServed(
      {
        'PinTracker.StatusAll': async function* (filters, { caller }) {
          for await (const filter of filters) for (let i = 0; i < filter; i++) yield infoOf(caller, i)
        }
      },
      { network: { chunkSize: [1, 3000], window: 10_000 } }
    )
    const infos = await collect(served.client.stream(served.callee.peerId, 'PinTracker.StatusAll', [1000, 0, 2000]))
    expect(infos.map(({ attemptCount }) => attemptCount)).toEqual([...Array(1000).keys(), ...Array(2000).keys()])
  })

  it('yield replies while arguments are still being sent', async () => {
    const served = await openServed({
      'PinTracker.StatusAll': async function* (filters, { caller }) {
        for await (const filter of filters) yield infoOf(caller, filter)
      }
    })
    let replied = Promise.withResolvers<void>()
    async function* filters (): AsyncGenerator<number> {
      for (let i = 0; i < 3; i++) {
        replied = Promise.withResolvers<void>()
        yield i
        await replied.promise
      }
    }
    const counts: number[] = []
    for await (
      const { attemptCount } of served.client.stream(served.callee.peerId, 'PinTracker.StatusAll', filters())
    ) {
      counts.push(attemptCount)
      replied.resolve()
    }
    expect(counts).toEqual([0, 1, 2])
  })

  it('yield the earlier replies before throwing an error', async () => {
    const served = await openServed({
      'PinTracker.StatusAll': async function* (_filters, { caller }) {
        yield infoOf(caller, 1)
        throw new Error('half-way')
      }
    })
    const seen: number[] = []
    await expect((async () => {
      for await (const { attemptCount } of served.client.stream(served.callee.peerId, 'PinTracker.StatusAll', [0])) {
        seen.push(attemptCount)
      }
    })()).rejects.toMatchObject({ name: 'RpcError', kind: 'application', message: 'half-way' })
    expect(seen).toEqual([1])
  })

  it('reset the stream and cancel the handler when the caller stops iterating', async () => {
    const cancelled = Promise.withResolvers<void>()
    const served = await openServed({
      'PinTracker.StatusAll': async function* (_filters, { caller, signal }) {
        signal.addEventListener('abort', () => {
          cancelled.resolve()
        }, { once: true })
        for (let i = 0;; i++) yield infoOf(caller, i)
      }
    })
    for await (const { attemptCount } of served.client.stream(served.callee.peerId, 'PinTracker.StatusAll', [0])) {
      if (attemptCount === 10) break
    }
    await cancelled.promise
  })

  it('reject with the abort reason', async () => {
    const served = await openServed({
      'PinTracker.StatusAll': async function* (_filters, context) {
        yield infoOf(context.caller, 0)
        await untilAborted(context)
      }
    })
    const abort = new AbortController()
    const reason = new Error('enough')
    await expect((async () => {
      for await (
        const _info of served.client.stream(served.callee.peerId, 'PinTracker.StatusAll', [0], { signal: abort.signal })
      ) abort.abort(reason)
    })()).rejects.toBe(reason)
    await expect(
      collect(served.client.stream(served.callee.peerId, 'PinTracker.StatusAll', [0], { signal: abort.signal }))
    )
      .rejects.toBe(reason)
  })

  it('reject and reset the stream if the argument source throws', async () => {
    const ended = Promise.withResolvers<unknown>()
    const taken = Promise.withResolvers<void>()
    const served = await openServed({
      'IPFSConnector.BlockStream': async function* (nodes) {
        try {
          for await (const node of nodes) if (node.bytes.length === 3) taken.resolve()
        } catch (error) {
          ended.resolve(error)
        }
        yield* []
      }
    })
    const failure = new Error('disk gone')
    async function* nodes (): AsyncGenerator<NodeWithMeta> {
      yield { cid, bytes: Uint8Array.of(1, 2, 3), cumulativeSize: 3n }
      await taken.promise
      throw failure
    }
    await expect(collect(served.client.stream(served.callee.peerId, 'IPFSConnector.BlockStream', nodes()))).rejects
      .toBe(
        failure
      )
    expect(await ended.promise).toBeInstanceOf(Error)
  })

  it('deliver batched arguments of any size intact and in order', async () => {
    const received: number[] = []
    const served = await openServed({
      'IPFSConnector.BlockStream': async function* (nodes) {
        for await (const { bytes } of nodes) received.push(bytes.length)
        yield* []
      }
    })
    const sizes = Array.from({ length: 3000 }, (_, index) => index % 500 === 0 ? 100_000 + index : index % 50)
    const nodes = new Channel<NodeWithMeta>(Infinity)
    for (const size of sizes) void nodes.add({ cid, bytes: new Uint8Array(size), cumulativeSize: 1n })
    nodes.end()
    await collect(served.client.stream(served.callee.peerId, 'IPFSConnector.BlockStream', nodes))
    expect(received).toEqual(sizes)
  })

  it('read blocks from their source only as fast as they can be sent', async () => {
    const size = 100_000
    const window = 300_000
    let [sent, stored, furthestAhead] = [0, 0, 0]
    const served = await openServed(
      {
        'IPFSConnector.BlockStream': async function* (nodes) {
          for await (const node of nodes) {
            await sleep(0)
            stored += node.bytes.length
          }
          yield* []
        }
      },
      { network: { window } }
    )
    function* nodes (): Generator<NodeWithMeta> {
      for (; sent < 50 * size; sent += size) {
        furthestAhead = Math.max(furthestAhead, sent - stored)
        yield { cid, bytes: new Uint8Array(size).fill(sent), cumulativeSize: BigInt(size) }
      }
    }
    expect(await collect(served.client.stream(served.callee.peerId, 'IPFSConnector.BlockStream', nodes()))).toEqual([])
    expect(furthestAhead).toBeLessThanOrEqual(window + 3 * size)
    expect(stored).toBe(50 * size)
  })

  it('send a large block over a slow link without timing out', async () => {
    const clock = new ManualClock()
    const closed = new AbortController()
    let sent = 0
    const stream: ByteStream = {
      remotePeer: testPeer(2),
      closed: closed.signal,
      source: (async function* () {
        await new Promise((resolve) => {
          closed.signal.addEventListener('abort', resolve)
        })
        yield* []
      })(),
      closeWrite: async () => {
        closed.abort()
      },
      abort: (reason) => {
        closed.abort(reason)
      },
      write: async (part) => {
        await clock.sleep(part.byteLength / 2, { signal: closed.signal }) // Simulate a link with a speed of 2 kB/s.
        sent += part.byteLength
      }
    }
    const client = createRpcClient({
      transport: { peerId: testPeer(1), openStream: async () => stream },
      local: {},
      clock
    })
    const block = { cid, bytes: new Uint8Array(2_000_000), cumulativeSize: 1n }
    const sending = collect(client.stream(testPeer(2), 'IPFSConnector.BlockStream', [block]))
    sending.catch(() => {})
    await clock.advance(1_100_000)
    expect(await sending).toEqual([])
    expect(sent).toBeGreaterThan(2_000_000)
  })

  it('bypass the network when addressed to the local peer, and stop the handler if the caller stops reading', async () => {
    let isClosed = false
    const pair = await openPair(
      {},
      {
        'PinTracker.StatusAll': async function* (filters, { caller }) {
          try {
            for await (const filter of filters) yield infoOf(caller, filter)
          } finally {
            isClosed = true
          }
        }
      }
    )
    const open = vi.spyOn(pair.caller, 'openStream')
    const counts = (await collect(pair.client.stream(pair.caller.peerId, 'PinTracker.StatusAll', [4, 5]))).map((
      { attemptCount }
    ) => attemptCount)
    expect([counts, isClosed]).toEqual([[4, 5], true])
    isClosed = false
    for await (const _info of pair.client.stream(pair.caller.peerId, 'PinTracker.StatusAll', [4, 5])) break
    expect(isClosed).toBe(true)
    await expect(collect(pair.client.stream(pair.caller.peerId, 'Cluster.IDStream', []))).rejects.toMatchObject({
      name: 'RpcError',
      kind: 'server'
    })
    expect(open).not.toHaveBeenCalled()
  })

  it('reject malformed arguments and replies', async () => {
    const served = await openServed({
      'PinTracker.StatusAll': async function* (filters, { caller }) {
        for await (const filter of filters) yield infoOf(caller, filter)
      }
    })
    const response = await exchange(served, toHex(callHeader('PinTracker.StatusAll')) + '05' + 'a178', {
      halfClose: true
    })
    expect(response).toContain('a745727254797065' + '01' + 'c0')
    const pair = await openPair()
    await pair.callee.handle(rpcProtocol, (stream) => {
      stream.write(fromHex('8080')).then(async () => {
        await stream.closeWrite()
      }).catch(() => {})
    })
    await expect(collect(pair.client.stream(pair.callee.peerId, 'Cluster.Peers', []))).rejects.toMatchObject({
      name: 'DecodeError'
    })
  })
})

describe('stopping the RPC server', () => {
  it('resets running calls and refuses new ones', async () => {
    const called = Promise.withResolvers<void>()
    const served = await openServed({
      'Cluster.Version': async (_argument, context) => {
        called.resolve()
        return await untilAborted(context)
      }
    })
    const call = served.client.call(served.callee.peerId, 'Cluster.Version', {})
    const failed = expect(call).rejects.toMatchObject({ name: 'StreamResetError' })
    await called.promise
    await served.stop()
    await failed
    await expect(served.client.call(served.callee.peerId, 'Cluster.Version', {})).rejects.toMatchObject({
      name: 'UnsupportedProtocolError'
    })
  })
})

describe('a caller that sends nothing', () => {
  it('has its stream reset after the timeout', async () => {
    const pair = await openPair()
    const sleeps: Array<() => void> = []
    const stop = await serveRpc({
      transport: pair.callee,
      handlers: {},
      trust: { isTrusted: () => true },
      logger: silentLogger,
      clock: {
        now: () => 0,
        sleep: async (_ms, { signal } = {}) => {
          const { promise, resolve, reject } = Promise.withResolvers<void>()
          signal?.addEventListener('abort', () => {
            reject(new Error('aborted'))
          }, { once: true })
          sleeps.push(resolve)
          await promise
        }
      }
    })
    const stream = await pair.caller.openStream(pair.callee.peerId, rpcProtocol)
    await vi.waitFor(() => {
      expect(sleeps).toHaveLength(1)
    })
    sleeps[0]?.()
    await expect(readAll(stream)).rejects.toMatchObject({ name: 'StreamResetError' })
    await stop()
  })
})
