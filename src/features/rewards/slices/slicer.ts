/** Builds Merkle trees for this peer's large pins, one at a time, and submits their roots if this peer is trusted. */
import { CID } from 'multiformats/cid'
import { Backoff } from '../../../base/async/backoff.ts'
import type { AbortOptions } from '../../../base/component.ts'
import { errorText } from '../../../base/component.ts'
import { dagSize } from '../../../content/ipfs/dag/dag-size.ts'
import { trackerStatusBits } from '../../../model/pin/status.ts'
import { belongsToName } from '../../../model/pin/versions.ts'
import type { ClaimIntake } from '../claim-intake.ts'
import type { RewardsContext } from '../context.ts'
import type { Policy } from '../policy.ts'
import { isPlausible, signedTree } from './roots.ts'
import type { TreeStore } from './tree-store.ts'

export interface SlicerComponents extends RewardsContext {
  readonly trees: TreeStore
  readonly intake: ClaimIntake
  /** Returns true if this peer believes that other peers trust it. */
  readonly isSigner: () => boolean
}

export class Slicer {
  readonly #components: SlicerComponents
  /**
   * Backoff for pins whose Merkle tree could not be built. Without it, a pin that lacks only its last block would be
   * read in full again on every pass.
   */
  readonly #failed: Backoff
  /** The size of each pin that this peer held when it last scanned its pins. */
  #sizes = new Map<string, number>()

  constructor (components: SlicerComponents) {
    this.#components = components
    this.#failed = new Backoff(components.clock, 60_000, 7 * 86_400_000)
  }

  async round ({ sliceMinBytes }: Policy, options: AbortOptions): Promise<void> {
    const { self, ledger, tracker, connector, trees, isSigner, log } = this.#components
    const sizes = new Map<string, number>()
    if (sliceMinBytes > 0 && (isSigner() || (await ledger.roster()).admitted.has(self))) {
      for await (const { cid, name } of tracker.statusAll(trackerStatusBits.pinned, options)) {
        // Skip the versions of published names. Building a Merkle tree for each version would make every holder read
        // the whole folder after each edit.
        if (belongsToName({ name })) continue
        const size = this.#sizes.get(cid.toString())
          ?? dagSize(cid, await connector.blockGetLocal(cid, options) ?? new Uint8Array(0))
        sizes.set(cid.toString(), size ?? 0)
      }
    }
    this.#sizes = sizes
    for await (const pin of trees.pins()) if (!await this.#isWanted(pin)) await trees.remove(pin)
    for (const [pin, size] of sizes) {
      if (size < sliceMinBytes || this.#failed.isWaiting(pin)) continue
      await this.#slice(pin, size, options).catch((error: unknown) => {
        options.signal?.throwIfAborted()
        this.#failed.failed(pin)
        log.debug(
          `failed to build or submit the Merkle tree of ${pin}, so it is audited by whole blocks:`,
          errorText(error)
        )
      })
    }
  }

  /**
   * Returns true if a pin's Merkle tree should be kept. Trees of pins that are being fetched or recovered are kept too,
   * because an auditor may still retry a challenge for them.
   */
  async #isWanted (pin: string): Promise<boolean> {
    return this.#sizes.has(pin)
      || !['remote', 'unpinned'].includes((await this.#components.tracker.status(CID.parse(pin))).status)
  }

  async #slice (pin: string, size: number, options: AbortOptions): Promise<void> {
    const { self, ledger, trees, intake, isSigner } = this.#components
    const isSigned = await signedTree(this.#components, pin, size) !== undefined
    if (!isSigned && !isSigner()) return
    const tree = await trees.get(pin) ?? await trees.build(pin, options).catch(async (error: unknown) => {
      await trees.remove(pin)
      throw error
    })
    if (
      isSigned || !isPlausible(tree, size) || (await ledger.list('slice', pin)).some(({ signer }) => signer === self)
    ) return
    await intake.submit(await ledger.sign('slice', { cid: pin, ...tree }), options)
  }
}
