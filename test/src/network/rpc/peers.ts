/** Test helpers for two peers on an in-memory network, and for raw byte streams between them. */
import { generateKeyPairFromSeed } from '@libp2p/crypto/keys'
import { peerIdFromPrivateKey } from '@libp2p/peer-id'
import { fromHex, toHex } from 'multiformats/bytes'
import { onTestFinished } from 'vitest'
import { silentLogger } from '../../../../src/base/component.ts'
import { createRpcClient } from '../../../../src/network/rpc/client.ts'
import type { RpcClient, RpcHandlers } from '../../../../src/network/rpc/rpc.ts'
import { rpcProtocol } from '../../../../src/network/rpc/rpc.ts'
import { type RpcServerOptions, serveRpc } from '../../../../src/network/rpc/server.ts'
import type { ByteStream, Transport } from '../../../../src/network/transport/transport.ts'
import { createMemoryNetwork, type MemoryNetworkOptions } from '../../../doubles/memory-network.ts'

export interface Pair {
  readonly caller: Transport
  readonly callee: Transport
  readonly client: RpcClient
}

const peerOf = async (seed: number) =>
  peerIdFromPrivateKey(await generateKeyPairFromSeed('Ed25519', new Uint8Array(32).fill(seed)))

/** Creates a caller with an RPC client, and a callee without a server. */
export async function openPair (options: MemoryNetworkOptions = {}, local: RpcHandlers = {}): Promise<Pair> {
  const network = createMemoryNetwork(options)
  const [caller, callee] = [network.join(await peerOf(1)), network.join(await peerOf(2))]
  for (const member of [caller, callee]) await member.start()
  onTestFinished(async () => {
    await Promise.all([caller.stop(), callee.stop()])
  })
  return { caller, callee, client: createRpcClient({ transport: caller, local }) }
}

export interface Served extends Pair {
  readonly stop: () => Promise<void>
}

/**
 * Creates two peers: a caller, and a callee that serves `handlers`. If `patient` is set, the callee never gives the
 * caller penalty points.
 */
export async function openServed (
  handlers: RpcHandlers,
  { trusted = true, patient = false, network, ...options }: RpcServerOptions & {
    readonly trusted?: boolean,
    readonly patient?: boolean,
    readonly network?: MemoryNetworkOptions
  } = {}
): Promise<Served> {
  const pair = await openPair(network)
  const { callee } = pair
  const transport = patient
    ? { handle: callee.handle.bind(callee), unhandle: callee.unhandle.bind(callee), penalize: () => {} }
    : callee
  const stop = await serveRpc(
    { transport, handlers, trust: { isTrusted: () => trusted }, logger: silentLogger },
    options
  )
  onTestFinished(stop)
  return { ...pair, stop }
}

/** Reads a stream to its end and returns the bytes as hex. */
export async function readAll (stream: ByteStream): Promise<string> {
  let hex = ''
  for await (const bytes of stream.source) hex += toHex(bytes)
  return hex
}

/** Sends hex-encoded bytes and returns the whole response as hex. */
export async function exchange (
  { caller, callee }: Pair,
  hex: string,
  { halfClose }: { readonly halfClose: boolean }
): Promise<string> {
  const stream = await caller.openStream(callee.peerId, rpcProtocol)
  await stream.write(fromHex(hex))
  if (halfClose) await stream.closeWrite()
  const response = await readAll(stream)
  if (!halfClose) await stream.closeWrite()
  return response
}

export interface Recorded {
  sent: string
  events: string[]
}

/**
 * Makes the callee reply to every call with the hex-encoded `response`, and records what the callee receives. It
 * replies once it has received `length` bytes, or at the end of the stream if `length` is omitted.
 */
export async function replay ({ callee }: Pair, response: string, length?: number): Promise<Recorded> {
  const recorded: Recorded = { sent: '', events: [] }
  const serve = async (stream: ByteStream): Promise<void> => {
    let responded = false
    const respond = async (): Promise<void> => {
      responded = true
      recorded.events.push('answer')
      await stream.write(fromHex(response))
      await stream.closeWrite()
    }
    for await (const bytes of stream.source) {
      recorded.sent += toHex(bytes)
      if (!responded && length !== undefined && recorded.sent.length >= length * 2) await respond()
    }
    recorded.events.push('end')
    if (!responded) await respond()
  }
  await callee.handle(rpcProtocol, (stream) => {
    serve(stream).catch(() => {
      recorded.events.push('reset')
    })
  })
  return recorded
}
