/**
 * Generates a challenge for one pin: either the block at a random offset, or a random piece of the pin's Merkle tree.
 */
import { CID } from 'multiformats/cid'
import { within } from '../../../base/async/signals.ts'
import { LruMap } from '../../../base/collections/bounded-map.ts'
import type { AbortOptions } from '../../../base/component.ts'
import { timeSince } from '../../../base/component.ts'
import type { RewardsContext } from '../context.ts'
import { RewardsError } from '../errors.ts'
import type { Finding } from '../ledger/records.ts'
import type { Policy } from '../policy.ts'
import { isProvenInTree, type SignedTree, signedTree } from '../slices/roots.ts'
import { isInTree } from '../slices/tree.ts'
import type { PaidPin } from './catalog.ts'
import type { Prover } from './provers.ts'
import { type Reached, walkTo } from './walk.ts'

/** Interval in ms between spot checks, which verify that a pin's Merkle tree includes one of the pin's real blocks. */
const spotInterval = 3_600_000

export interface Challenge {
  readonly text: string
  /**
   * Sends the challenge. Rejects unless the peer responds correctly and in time. If the response reveals a problem with
   * the pin itself, resolves with that finding.
   */
  readonly send: (options: AbortOptions) => Promise<Finding | undefined>
}

export interface Subject {
  readonly peer: string
  readonly prover: Prover
  readonly pin: PaidPin
  readonly policy: Policy
}

/** Returns the CID of the pin that an audit challenged. The text of every challenge ends with it. */
export const challengedPin = ({ question }: { readonly question: string }): string =>
  question.slice(question.lastIndexOf(' ') + 1)

export class ChallengeGenerator {
  readonly #context: RewardsContext
  /**
   * Maps a pin and block to the byte offset at which a challenge last found the block. Used to detect repeated content.
   */
  readonly #offsets = new LruMap<string, number>(10_000)
  #spottedAt = -Infinity

  constructor (context: RewardsContext) {
    this.#context = context
  }

  async draw (subject: Subject, options: AbortOptions): Promise<Challenge> {
    const { clock, random } = this.#context
    const tree = await this.#treeOf(subject, options)
    if (tree === undefined) return this.#forBlock(subject, undefined)
    // The Merkle tree may cover fewer bytes than the pin's declared size. If the random offset lies beyond the tree,
    // ask for a whole block instead. Only a block can show whether the extra bytes are duplicated content or do not
    // exist.
    if (random() * (subject.pin.size ?? 0) >= tree.bytes) return this.#forBlock(subject, undefined)
    if (timeSince(clock, this.#spottedAt) < spotInterval) return this.#forPiece(subject, tree)
    this.#spottedAt = clock.now()
    return this.#forBlock(subject, tree)
  }

  /**
   * Returns the pin's signed Merkle tree if the audited peer confirms that it has the tree. The peer must answer before
   * a piece is chosen. Otherwise it could dodge a challenge for a lost piece by claiming not to have the tree.
   */
  async #treeOf ({ peer, prover, pin, policy }: Subject, options: AbortOptions): Promise<SignedTree | undefined> {
    const { client, clock } = this.#context
    const size = pin.size ?? 0
    if (!prover.hasTrees || pin.isRootFalse || policy.sliceMinBytes === 0 || size < policy.sliceMinBytes) {
      return undefined
    }
    const tree = await signedTree(this.#context, pin.cid, size)
    if (tree === undefined) return undefined
    const root = await within(
      clock,
      policy.deadlineMs,
      options,
      async (limited) => await client.call(peer, 'TreeRoot', pin.cid, limited)
    ).catch(() => null)
    return root === tree.root ? tree : undefined
  }

  #forPiece ({ peer, pin: { cid }, policy }: Subject, tree: SignedTree): Challenge {
    const { client, clock, random } = this.#context
    const index = Math.floor(random() * tree.pieces)
    return {
      text: `piece ${index} of ${cid}`,
      send: async (options) => {
        const proof = await within(
          clock,
          policy.deadlineMs,
          options,
          async (limited) => await client.call(peer, 'Piece', { cid, index }, limited)
        )
        if (!isInTree(tree, index, proof)) throw new RewardsError('the peer returned a piece that fails verification')
        return undefined
      }
    }
  }

  /** Creates a block challenge. If a tree is given, also checks that the tree includes the block. */
  #forBlock ({ peer, prover, pin: { cid, size }, policy }: Subject, tree: SignedTree | undefined): Challenge {
    const { transport, clock, random } = this.#context
    const bytes = size ?? 0
    const offset = Math.floor(random() * bytes)
    return {
      text: `byte ${offset} of ${cid}`,
      send: async (options) => {
        const reached = await within(
          clock,
          policy.deadlineMs,
          options,
          async (limited) =>
            await prover.withBlocks(limited, async (fetch) => await walkTo(CID.parse(cid), bytes, offset, fetch))
        )
        if (reached === undefined) return { kind: 'false size', cid, bytes, peers: [] }
        // Request the inclusion proof from the signers of the Merkle root as well as from the audited peer. Otherwise
        // the audited peer could discredit the signers by withholding the proof.
        if (
          tree !== undefined
          && !await isProvenInTree(
            this.#context,
            { pin: cid, tree, block: reached.block },
            [peer, ...tree.signers],
            options
          )
        ) {
          // Blame only connected signers: an offline signer had no chance to provide the proof.
          const connected = new Set(transport.connectedPeers().map(String))
          const peers = tree.signers.filter((signer) => connected.has(signer)).slice(0, 10)
          return { kind: 'false slice root', cid, bytes, peers }
        }
        return this.#isRepeated(cid, reached) ? { kind: 'repeated content', cid, bytes, peers: [] } : undefined
      }
    }
  }

  #isRepeated (pin: string, { block, start, isRepeated }: Reached): boolean {
    const name = `${pin} ${block.cid.toString()}`
    const before = this.#offsets.get(name) ?? start
    this.#offsets.set(name, start)
    return isRepeated || before !== start
  }
}
