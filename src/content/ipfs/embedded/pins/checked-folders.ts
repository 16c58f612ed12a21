/**
 * Remembers the folders and large files that a pin has found complete, so that the next version of a name need not look
 * up all of their blocks again. That evidence ends with any deletion or damage, and after a day.
 */
import * as dagPb from '@ipld/dag-pb'
import type { CID } from 'multiformats/cid'
import { type Clock, monotonicTime } from '../../../../base/component.ts'
import { nodeOf, type WalkOptions } from '../../dag/dag-walk.ts'
import { FinishedNodes } from '../../dag/finished-nodes.ts'
import type { GcGuard } from '../gc-guard.ts'
import { type Protection } from '../gc-guard.ts'
import type { PinCheck } from './pin-check.ts'

const lifetime = 86_400_000
/** A smaller DAG is walked quickly enough. */
const minBlocks = 1000
/** The size in bytes of the smallest node that is remembered. It has about ten links. */
const minNodeBytes = 512

export interface CheckedWalk extends Required<Pick<WalkOptions, 'skips' | 'onFinished'>> {
  /** Receives each block that the walk reads. */
  readonly onRead: (cid: CID, bytes: Uint8Array) => void
  readonly hasSkipped: () => boolean
}

interface Components {
  readonly guard: GcGuard
  readonly check: Pick<PinCheck, 'requests'>
  readonly clock: Clock
}

export class CheckedFolders {
  readonly #components: Components
  #nodes = new FinishedNodes()
  #losses = -1
  #since = 0

  constructor (components: Components) {
    this.#components = components
  }

  /** Returns the hooks for one walk of unlimited depth. `blocks` returns the number of blocks that it has visited. */
  walk (root: CID, protection: Protection, blocks: () => number): CheckedWalk {
    const [large, { check }] = [new Set<string>(), this.#components]
    const checks = check.requests
    let hasSkipped = false
    return {
      onRead: (cid, { length }) => void (length >= minNodeBytes && cid.code === dagPb.code && large.add(nodeOf(cid))),
      skips: (cid, node) => {
        const isSkipped = cid.code === dagPb.code && this.#nodes.has(node) && this.#current().has(node)
          && !cid.equals(root) && protection.coversDag(cid)
        hasSkipped ||= isSkipped
        return isSkipped
      },
      onFinished: (nodes) => {
        if (checks !== check.requests || (!hasSkipped && blocks() < minBlocks)) return
        // A skipped folder must not stay trusted for longer through the one above it.
        const before = this.#nodes
        if (this.#current() === before || !hasSkipped) this.#nodes.add(nodes.filter((node) => large.has(node)))
      },
      hasSkipped: () => hasSkipped
    }
  }

  #current (): FinishedNodes {
    const { guard, check, clock } = this.#components
    const [losses, now] = [guard.removals + check.requests, monotonicTime(clock)]
    if (losses !== this.#losses || now - this.#since >= lifetime) {
      this.#nodes = new FinishedNodes()
      this.#losses = losses
      this.#since = now
    }
    return this.#nodes
  }
}
