/** Builds the PinStatus objects of the Pinning Service API, from the state that the cluster has for each file. */
import { batches } from '../../base/async/batches.ts'
import type { AbortOptions } from '../../base/component.ts'
import type { JsonObject } from '../../base/encoding/go/json.ts'
import type { InventoryFile, InventorySource } from '../../features/repair/inventory/report.ts'
import { doubtOf } from '../../features/repair/safety.ts'
import { stateTexts } from '../client/account.ts'
import { metadataToJson } from '../json/status.ts'

export const statuses = ['failed', 'queued', 'pinning', 'pinned'] as const
export type Status = typeof statuses[number]

/** Asks the holders of some pins about their copies. */
export type Inventory = Pick<InventorySource, 'check'>

export interface Progress {
  readonly status: Status
  /** The reason why it is not `pinned`. */
  readonly details?: string | undefined
}

/** A pin as the Pinning Service API reports it. */
export interface PinView {
  /** The request ID. */
  readonly key: string
  readonly cid: string
  readonly name: string
  readonly created: string
  readonly origins: readonly string[]
  readonly meta: Readonly<Record<string, string>>
  readonly delegates: () => readonly string[]
  /** The progress if it is known, and otherwise the CID of the pin whose copies decide it. */
  readonly progress: Progress | string
  readonly info: Readonly<Record<string, string>>
}

export type CheckedView = PinView & { readonly progress: Progress }

/**
 * Only a safe file is `pinned`, because clients then delete their own copy. Some also remove `failed` pins, so a file
 * fails only if it has no copy, and every holder has reported that it cannot make one.
 */
export function progressOf ({ state, copies, missing }: Pick<InventoryFile, 'state' | 'copies' | 'missing'>): Progress {
  if (state === 'safe') return { status: 'pinned' }
  const reasons = Object.values(missing)
  const hasFailed = reasons.length > 0 && reasons.every((reason) => reason === 'error' || reason === 'full')
  const status = copies > 0 || reasons.includes('fetching') ? 'pinning' : hasFailed ? 'failed' : 'queued'
  return { status, details: `the content ${stateTexts[state]}` }
}

const checkedTogether = 1000

/** Yields the views with their progress. Omits a pin that has been removed, or has expired. */
export async function* checked (
  views: AsyncIterable<PinView> | Iterable<PinView>,
  inventory: Inventory | undefined,
  { signal }: AbortOptions
): AsyncGenerator<CheckedView> {
  const all = async function* () {
    yield* views
  }
  for await (const batch of batches(all(), () => 1, checkedTogether)) {
    const cids = batch.flatMap(({ progress }) => typeof progress === 'string' ? progress : [])
    const check = cids.length === 0 ? undefined : await inventory?.check({ cids }, { signal })
    const files = new Map(check?.files.map((file) => [file.cid, file]))
    // A server that lacks changes may not know that a pin was moved or removed.
    const isDoubtful = doubtOf(check?.caveats ?? []) !== undefined
    for (const view of batch) {
      const { progress } = view
      if (typeof progress !== 'string') yield { ...view, progress }
      else if (check === undefined) {
        yield { ...view, progress: progressOf({ state: 'unknown', copies: 0, missing: {} }) }
      } else {
        const file = files.get(progress)
        if (file) yield { ...view, progress: progressOf(isDoubtful ? { ...file, state: 'unknown' } : file) }
      }
    }
  }
}

export const statusToJson = (
  { key, cid, name, created, progress: { status, details }, origins, meta, delegates, info }: CheckedView
): JsonObject => ({
  requestid: key,
  status,
  created,
  pin: {
    cid,
    name: name === '' ? undefined : name,
    origins: origins.length === 0 ? undefined : origins,
    meta: metadataToJson(meta) ?? undefined
  },
  delegates: delegates(),
  info: { ...info, status_details: details }
})
