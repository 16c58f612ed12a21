/**
 * Lets an auditor request data from one specific peer. A pinswarm peer is queried over the cluster protocols. A Go peer
 * is queried over RPC and through its kubo node.
 */
import { CODE_P2P as p2pCode, type Multiaddr } from '@multiformats/multiaddr'
import { CID } from 'multiformats/cid'
import * as raw from 'multiformats/codecs/raw'
import { sha256 } from 'multiformats/hashes/sha2'
import { within } from '../../../base/async/signals.ts'
import type { AbortOptions } from '../../../base/component.ts'
import { errorText, timeSince } from '../../../base/component.ts'
import { peerIdOfText } from '../../../base/encoding/parse-address.ts'
import type { ContentLink } from '../../../model/blocks/block-sources.ts'
import { trackerStatusBits as bits } from '../../../model/pin/status.ts'
import { ContentSession } from '../../../network/exchange/content-session.ts'
import { withPeer } from '../../../network/transport/addresses.ts'
import type { RewardsContext } from '../context.ts'
import { RewardsError } from '../errors.ts'
import type { Policy } from '../policy.ts'

type Limited = { readonly signal: AbortSignal }
export type Fetch = (cid: CID) => Promise<Uint8Array>

export interface Prover {
  readonly hasTrees: boolean
  /** Calls `use` with a `fetch` function that returns a verified block or rejects. */
  readonly withBlocks: <T>(options: Limited, use: (fetch: Fetch) => Promise<T>) => Promise<T>
}

/** Opens a new, unconnected libp2p node outside the private network. */
export type OpenLink = () => Promise<Pick<ContentLink, 'dial' | 'get' | 'stop'>>

/** Bitmask of all tracker statuses except `pinned`, `remote` and `sharded`. */
export const troubledBits = Object.values(bits).reduce<number>((all, bit) => all | bit, 0)
  & ~(bits.pinned | bits.remote | bits.sharded)
const maxAddresses = 32

export class Provers {
  readonly #context: RewardsContext
  readonly #openLink: OpenLink
  /** Maps each Go peer to the kubo node that it has proven to control, and to the time of that proof. */
  readonly #kubos = new Map<string, { readonly id: string, readonly at: number }>()

  constructor (context: RewardsContext, openLink: OpenLink) {
    this.#context = context
    this.#openLink = openLink
  }

  /**
   * Contacts a peer and calls `notHeld` for each pin that the peer reports as missing. Rejects if the peer is absent.
   */
  async reach (peer: string, policy: Policy, notHeld: (cid: string) => void, options: Limited): Promise<Prover> {
    const { client, rpc } = this.#context
    try {
      for await (const cids of client.stream(peer, 'NotHeld', null, options)) cids.forEach(notHeld)
      return this.#pinswarmProver(peer, policy)
    } catch (error) {
      if (!(error instanceof Error) || error.name !== 'UnsupportedProtocolError') throw error
    }
    for await (const { cid } of rpc.stream(peerIdOfText(peer), 'PinTracker.StatusAll', [troubledBits], options)) {
      notHeld(cid.toString())
    }
    return await this.#goProver(peer, policy, options)
  }

  #pinswarmProver (peer: string, { deadlineMs }: Policy): Prover {
    const { transport, clock } = this.#context
    return {
      hasTrees: true,
      withBlocks: async (options, use) => {
        const session = new ContentSession(transport, peerIdOfText(peer), clock, {
          answerTimeout: deadlineMs,
          idleTimeout: deadlineMs,
          refusalTime: deadlineMs
        })
        try {
          return await use(async (cid) => {
            const response = await session.request(cid, 'block', options)
            if (!response.here || response.bytes === undefined) {
              throw new RewardsError(`the peer does not have block ${cid.toString()}`)
            }
            return response.bytes
          })
        } finally {
          await session.stop()
        }
      }
    }
  }

  async #goProver (peer: string, { slots, slotSeconds, deadlineMs }: Policy, options: Limited): Promise<Prover> {
    const { rpc, clock } = this.#context
    const { id: kubo, addresses = [] } = (await rpc.call(peerIdOfText(peer), 'Cluster.ID', {}, options)).ipfs ?? {}
    if (kubo === undefined || addresses.length === 0) {
      throw new RewardsError('the peer does not support audits and announces no kubo node')
    }
    const id = kubo.toString()
    const prover = this.#kubo(
      addresses.slice(0, maxAddresses).map((address) => withPeer(address.decapsulateCode(p2pCode), kubo))
    )
    const hasProven = (member: string, epochs: number): boolean => {
      const proven = this.#kubos.get(member)
      return proven?.id === id && timeSince(clock, proven.at) < epochs * slots * slotSeconds * 1000
    }
    // Dial kubo before every audit. If kubo is down, the peer then counts as absent rather than as having missed a
    // challenge.
    await within(clock, deadlineMs, options, async (limited) =>
      await prover.withBlocks(limited, async (fetch) => {
        if (hasProven(peer, 1)) return
        await fetch(await this.#plant(peer, limited))
        this.#kubos.set(peer, { id, at: clock.now() })
      })).catch((cause: unknown) => {
        throw new RewardsError(
          `the announced kubo node is unreachable or belongs to another peer: ${errorText(cause)}`,
          {
            cause
          }
        )
      })
    const first = [...this.#kubos.keys()].find((other) => other < peer && hasProven(other, 2))
    if (first !== undefined) throw new RewardsError(`the peer's kubo node is already credited to ${first}`)
    return prover
  }

  /**
   * Uploads a newly generated random block to the peer. No other node has this block, so a kubo node that serves it
   * must belong to the peer. The block is not pinned, so the next garbage collection removes it.
   */
  async #plant (peer: string, options: AbortOptions): Promise<CID> {
    const bytes = crypto.getRandomValues(new Uint8Array(32))
    const block = {
      cid: CID.createV1(raw.code, await sha256.digest(bytes)),
      bytes,
      cumulativeSize: BigInt(bytes.length)
    }
    for await (const _ of this.#context.rpc.stream(peerIdOfText(peer), 'IPFSConnector.BlockStream', [block], options));
    return block.cid
  }

  /**
   * Returns an object that sends audit challenges to a kubo node. Each challenge uses a new libp2p node, because
   * bitswap would otherwise also ask other connected peers.
   */
  #kubo (addresses: readonly Multiaddr[]): Prover {
    return {
      hasTrees: false,
      withBlocks: async (options, use) => {
        const link = await this.#openLink()
        try {
          await link.dial(addresses, options)
          return await use(async (cid) => await link.get(cid, options))
        } finally {
          await link.stop()
        }
      }
    }
  }
}
