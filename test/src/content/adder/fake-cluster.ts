/** An in-memory mock cluster for adder tests. */
import type { PeerId } from '@libp2p/interface'
import { peerIdFromString } from '@libp2p/peer-id'
import { sha256 } from 'multiformats/hashes/sha2'
import { silentLogger } from '../../../../src/base/component.ts'
import type { Added, AddEntry, AddOptions } from '../../../../src/content/adder/adder.ts'
import { createAdder } from '../../../../src/content/adder/unixfs.ts'
import type { Pin, PinOptions } from '../../../../src/model/pin/pin.ts'
import { defaultPinOptions } from '../../../../src/model/pin/pin.ts'
import type { NodeWithMeta } from '../../../../src/network/rpc/methods.ts'
import type { RpcClient } from '../../../../src/network/rpc/rpc.ts'
import { each } from '../../../contract/ipfs-connector.ts'
import { collect } from '../../../contract/values.ts'
import { MemoryConnector } from '../../../doubles/memory-connector.ts'
import rest from '../../../vectors/rest/rest-api.json' with { type: 'json' }

export const alpha = peerIdFromString('12D3KooWFykm5gndKjXgNgAF2shsNfKvoDhEunPQF2XeWSkQrX4H')
export const beta = peerIdFromString('12D3KooWRWTQEAfTUiRJnXDJ3gH6NP7jqgwFYSzrVmwKLMzV4Cay')
export const gamma = peerIdFromString('12D3KooWHdPpr1qqT3ZceJkywMdcra2SnvmZSLtRXcvhPB7RUQUe')

/** Stores each peer's blocks in memory and records the committed pins. */
export class FakeCluster {
  readonly stores = new Map<string, MemoryConnector>()
  readonly pins: Pin[] = []
  readonly allocationRequests: PinOptions[] = []
  readonly received: NodeWithMeta[] = []
  readonly failing = new Map<string, Error>()
  allocations: readonly PeerId[] = [alpha, beta]
  pinError: (pin: Pin) => Error | undefined = () => undefined

  readonly rpc: Pick<RpcClient, 'stream'> = {
    stream: (peer, _method, args) => this.#receive(peer, args as AsyncIterable<NodeWithMeta>) as never
  }

  readonly #adder = createAdder({
    self: alpha,
    rpc: this.rpc,
    logger: silentLogger,
    allocate: (pin) => {
      this.allocationRequests.push(pin)
      return this.allocations
    },
    pin: async (pin, { onCommitted } = {}) => {
      const refusal = this.pinError(pin)
      if (refusal !== undefined) throw refusal
      this.#remove(this.pins.find(({ cid }) => cid.equals(pin.cid)))
      this.pins.push(pin)
      onCommitted?.(pin)
    },
    isPinned: async (cid) => this.pins.some((pin) => pin.cid.equals(cid)),
    unpinPart: async (part) => {
      // Compare the pins by identity instead of with `equals`, because another add may have pinned the same CID in the
      // meantime, and its pin must not be removed.
      this.#remove(this.pins.find(({ cid }) => cid === part.cid))
    }
  })

  #remove (pin: Pin | undefined): void {
    if (pin !== undefined && this.pins.includes(pin)) this.pins.splice(this.pins.indexOf(pin), 1)
  }

  async *#receive (peer: PeerId, args: AsyncIterable<NodeWithMeta>): AsyncGenerator<never> {
    yield* []
    const failure = this.failing.get(peer.toString())
    if (failure !== undefined) throw failure
    const store = this.stores.get(peer.toString()) ?? new MemoryConnector()
    this.stores.set(peer.toString(), store)
    const { received } = this
    const seen = (async function* () {
      for await (const node of args) {
        received.push(node)
        yield node
      }
    })()
    await collect(store.blockPutStream(seen))
  }

  add (
    entries: readonly AddEntry[] | AsyncIterable<AddEntry>,
    options: Partial<AddOptions> = {}
  ): AsyncIterable<Added> {
    return this.#adder.add(Symbol.asyncIterator in entries ? entries : each(entries), {
      pin: defaultPinOptions,
      ...options
    })
  }
}

export const utf8 = new TextEncoder()
export const file = (path: string, ...chunks: ReadonlyArray<string | Uint8Array>): AddEntry => ({
  kind: 'file',
  path,
  content: each(chunks.map((chunk) => typeof chunk === 'string' ? utf8.encode(chunk) : chunk))
})
export const folder = (path: string): AddEntry => ({ kind: 'directory', path })
export const summarize = (objects: readonly Added[]): unknown[] =>
  objects.map(({ name, cid, bytes, size }) => ({
    name,
    cid: cid?.toString() ?? null,
    ...(bytes === undefined ? {} : { bytes }),
    ...(size === undefined ? {} : { size })
  }))

/** Returns the objects of a recorded Go response, without allocations. */
export function recorded (name: string): unknown[] {
  const found = rest.find((exchange) => exchange.name === name)
  if (found === undefined) throw new Error(`no recording ${name}`)
  return found.body.trim().split('\n').flatMap((line) => JSON.parse(line) as unknown).map((object) => {
    const { allocations, ...others } = object as { readonly allocations?: unknown }
    return allocations === null ? object : others
  })
}

/** Returns 2 MiB of deterministic data: the hashes of `pinswarm-0` to `pinswarm-65535`. */
export async function bigFile (): Promise<Uint8Array> {
  const whole = new Uint8Array(65_536 * 32)
  for (let index = 0; index < 65_536; index++) {
    whole.set(await sha256.encode(utf8.encode(`pinswarm-${index}`)), index * 32)
  }
  return whole
}
