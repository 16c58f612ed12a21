/** A pass over the pin records of the embedded store that can resume after a restart. */
import type { Logger } from '../../../../base/component.ts'
import { errorText } from '../../../../base/component.ts'
import type { Store } from '../../../../base/store/store.ts'
import type { PinRecord, PinRecords } from './pin-records.ts'

export interface PinPassComponents {
  readonly store: Store
  readonly records: PinRecords
  readonly log: Logger
  readonly signal: AbortSignal
}

export interface PinPass {
  /** Returns the saved position, or an empty string if there is none. */
  readonly position: () => Promise<string>
  /** Saves a position. Write errors are only logged, so that a pass can run on a full disk. */
  readonly save: (position: string, sync?: boolean) => Promise<void>
  /** Visits the pins after a position, `groupSize` at a time, and yields the position after each full group. */
  readonly run: (after: string, groupSize: number, visit: (record: PinRecord) => Promise<void>) => AsyncIterable<string>
}

/** Creates a pass whose position, the CID of the last visited pin, is stored under `key`. */
export const pinPass = ({ store, records, log, signal }: PinPassComponents, key: string): PinPass => ({
  position: async () => new TextDecoder().decode(await store.get(key)),
  save: async (position, sync = false) => {
    try {
      await store.batch([{ type: 'put', key, value: new TextEncoder().encode(position) }], { sync })
    } catch (error) {
      log.warn('failed to save the progress of the pin check: %s', errorText(error))
    }
  },
  async *run (after, groupSize, visit) {
    const group: PinRecord[] = []
    const visitGroup = async (): Promise<void> => {
      await Promise.all(group.splice(0).map(visit))
      signal.throwIfAborted()
    }
    for await (const record of records.all({ after, signal })) {
      if (group.push(record) < groupSize) continue
      await visitGroup()
      yield record.cid.toString()
    }
    await visitGroup()
  }
})
