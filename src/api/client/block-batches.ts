/** Combines concurrent requests for single blocks, because a request costs much more than a small block. */
import type { CID } from 'multiformats/cid'
import { Semaphore } from '../../base/async/semaphore.ts'
import { nextTurn } from '../../base/async/turns.ts'
import type { AbortOptions } from '../../base/component.ts'
import { formatCid } from '../../base/encoding/cid-text.ts'
import { readCar } from '../../content/adder/car.ts'
import { inlineBlock, matchesCid } from '../../model/blocks/block.ts'
import type { Block } from '../../model/blocks/connector.ts'
import { maxBlocks } from '../definitions/backup.ts'
import { hasStatus } from '../errors.ts'
import type { ClientResponse } from './requests/transport.ts'

/** Reads a block. With `isQuick`, it rejects instead of searching for a block that a batch does not deliver. */
export type BatchedGet = (cid: CID, options: AbortOptions & { readonly isQuick?: boolean }) => Promise<Uint8Array>

export interface BlockRequests {
  /** Yields those of the blocks that the server can supply at once. They are not verified yet. */
  readonly many: (cids: readonly CID[]) => AsyncIterable<Block>
  /** Searches for a block, and reports why it is not available. */
  readonly one: (cid: CID) => Promise<Uint8Array>
}

interface Wanted extends PromiseWithResolvers<Uint8Array | undefined> {
  readonly cid: CID
  readonly key: string
}

const concurrentBatches = 4

/** Yields the blocks of a response in the CAR format. */
export async function* blocksIn (response: Promise<ClientResponse>): AsyncGenerator<Block> {
  yield* (await readCar((await response).body)).blocks
}

/** Returns a reader that verifies each block. */
export function batchedGet ({ many, one }: BlockRequests): BatchedGet {
  const [permits, waiting] = [new Semaphore(concurrentBatches), [] as Wanted[]]
  /** The blocks that wait for a batch, or are in a running one. */
  const open = new Map<string, Wanted>()
  let [isGathering, hasBatches] = [false, true]

  async function request (batch: readonly Wanted[]): Promise<void> {
    try {
      for await (const { cid, bytes } of many(batch.map((each) => each.cid))) {
        if (await matchesCid(cid, bytes)) open.get(formatCid(cid))?.resolve(bytes)
      }
    } catch (error) {
      // The request for a single block reports any error. Earlier releases lack the routes for batches.
      if (hasStatus(error, 403, 404, 405)) hasBatches = false
    }
    for (const { key, resolve } of batch) {
      open.delete(key)
      resolve(undefined)
    }
  }

  async function gather (): Promise<void> {
    isGathering = true
    while (waiting.length > 0) {
      await nextTurn()
      await permits.acquire()
      void request(waiting.splice(0, maxBlocks)).finally(() => permits.release())
    }
    isGathering = false
  }

  async function fromBatch (cid: CID): Promise<Uint8Array | undefined> {
    const key = formatCid(cid)
    const wanted = open.get(key) ?? { cid, key, ...Promise.withResolvers<Uint8Array | undefined>() }
    if (!open.has(key)) waiting.push(wanted)
    open.set(key, wanted)
    if (!isGathering) void gather()
    return await wanted.promise
  }

  return async (cid, { isQuick }) => {
    const delivered = inlineBlock(cid) ?? (hasBatches ? await fromBatch(cid) : undefined)
    if (delivered !== undefined) return delivered
    if (isQuick === true) throw new Error(`the block ${cid} is not available at once`)
    const bytes = await one(cid)
    if (await matchesCid(cid, bytes)) return bytes
    throw new Error(`the server sent another block than ${cid}`)
  }
}
