/** How an auditor asks one peer, and nobody else: ours by the protocols of the cluster, Go's by RPC and at their kubo. */
import { CODE_P2P as p2pCode, type Multiaddr } from '@multiformats/multiaddr'
import { CID } from 'multiformats/cid'
import * as raw from 'multiformats/codecs/raw'
import { sha256 } from 'multiformats/hashes/sha2'
import { within } from '../../async/signals.ts'
import type { AbortOptions } from '../../component.ts'
import { errorText, timeSince } from '../../component.ts'
import { peerIdOfText } from '../../encoding/parse-address.ts'
import { ContentSession } from '../../exchange/content-session.ts'
import type { ContentLink } from '../../ipfs/embedded/source-network.ts'
import { trackerStatusBits as bits } from '../../pin/status.ts'
import { withPeer } from '../../transport/addresses.ts'
import type { RewardsContext } from '../context.ts'
import { RewardsError } from '../errors.ts'
import type { Policy } from '../policy.ts'

type Limited = { readonly signal: AbortSignal }
export type Fetch = (cid: CID) => Promise<Uint8Array>

export interface Prover {
  readonly hasTrees: boolean
  /** `fetch` gives bytes that hash to the CID, or rejects. */
  readonly withBlocks: <T>(options: Limited, use: (fetch: Fetch) => Promise<T>) => Promise<T>
}

/** A new node outside the private network, which is connected to nobody. */
export type OpenLink = () => Promise<Pick<ContentLink, 'dial' | 'get' | 'stop'>>

/** Every status but those of a pin that is held, or is none of this peer's business. */
export const troubledBits = Object.values(bits).reduce<number>((all, bit) => all | bit, 0)
  & ~(bits.pinned | bits.remote | bits.sharded)
const maxAddresses = 32

export class Provers {
  readonly #context: RewardsContext
  readonly #openLink: OpenLink
  /** The kubo that each Go member has shown to be its own, and when. */
  readonly #kubos = new Map<string, { readonly id: string, readonly at: number }>()

  constructor (context: RewardsContext, openLink: OpenLink) {
    this.#context = context
    this.#openLink = openLink
  }

  /** Tells `notHeld` each pin that the peer says it lacks. Rejects where the peer is absent. */
  async reach (peer: string, policy: Policy, notHeld: (cid: string) => void, options: Limited): Promise<Prover> {
    const { client, rpc } = this.#context
    try {
      for await (const cids of client.stream(peer, 'NotHeld', null, options)) cids.forEach(notHeld)
      return this.#member(peer, policy)
    } catch (error) {
      if (!(error instanceof Error) || error.name !== 'UnsupportedProtocolError') throw error
    }
    for await (const { cid } of rpc.stream(peerIdOfText(peer), 'PinTracker.StatusAll', [troubledBits], options)) {
      notHeld(cid.toString())
    }
    return await this.#goMember(peer, policy, options)
  }

  #member (peer: string, { deadlineMs }: Policy): Prover {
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
            const answer = await session.ask(cid, 'block', options)
            if (!answer.here || answer.bytes === undefined) {
              throw new RewardsError(`it does not have block ${cid.toString()}`)
            }
            return answer.bytes
          })
        } finally {
          await session.stop()
        }
      }
    }
  }

  async #goMember (peer: string, { slots, slotSeconds, deadlineMs }: Policy, options: Limited): Promise<Prover> {
    const { rpc, clock } = this.#context
    const { id: kubo, addresses = [] } = (await rpc.call(peerIdOfText(peer), 'Cluster.ID', {}, options)).ipfs ?? {}
    if (kubo === undefined || addresses.length === 0) {
      throw new RewardsError('it runs no rewards, and announces no kubo')
    }
    const id = kubo.toString()
    const prover = this.#kubo(
      addresses.slice(0, maxAddresses).map((address) => withPeer(address.decapsulateCode(p2pCode), kubo))
    )
    const hasShown = (member: string, epochs: number): boolean => {
      const shown = this.#kubos.get(member)
      return shown?.id === id && timeSince(clock, shown.at) < epochs * slots * slotSeconds * 1000
    }
    // It is dialled each time, since a kubo that is down makes its peer absent, and is no miss.
    await within(clock, deadlineMs, options, async (limited) =>
      await prover.withBlocks(limited, async (fetch) => {
        if (hasShown(peer, 1)) return
        await fetch(await this.#plant(peer, limited))
        this.#kubos.set(peer, { id, at: clock.now() })
      })).catch((cause: unknown) => {
        throw new RewardsError(`the kubo that it announces cannot be dialled, or is not its own: ${errorText(cause)}`, {
          cause
        })
      })
    const first = [...this.#kubos.keys()].find((other) => other < peer && hasShown(other, 2))
    if (first !== undefined) throw new RewardsError(`its kubo counts for ${first}`)
    return prover
  }

  /** Gives the member a block that nobody else has. It is not pinned, so the next collection removes it. */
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

  /** Bitswap asks everybody who is connected. So each question has a node of its own. */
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
