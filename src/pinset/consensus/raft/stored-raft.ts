/** Opens the Raft log and the pinset, and checks that they are consistent. */
import type { Logger } from '../../../base/component.ts'
import { StoreError } from '../../../base/store/errors.ts'
import { RaftLog } from './core/log.ts'
import { type LoadedLog, LogStore } from './log-store.ts'
import { StateMachine } from './state-machine.ts'
import type { RaftStorage } from './storage.ts'

export interface StoredRaft {
  readonly logStore: LogStore
  readonly machine: StateMachine
  readonly close: () => Promise<void>
}

export async function openStoredRaft (storage: RaftStorage, log: Logger): Promise<readonly [StoredRaft, LoadedLog]> {
  const stores = await storage.open()
  const logStore = new LogStore(stores.log)
  const machine = new StateMachine({ store: stores.pinset, snapshots: storage.snapshots, log })
  const stored = { logStore, machine, close: stores.close }
  try {
    await machine.load()
    const { state, damage } = await logStore.load()
    const lastIndex = state?.lastIndex ?? 0
    if (machine.applied > lastIndex) {
      return [stored, {
        state,
        damage: damage ?? `it ends at entry ${lastIndex}, but ${machine.applied} entries were applied`
      }]
    }
    if (state !== undefined) await machine.repair(new RaftLog(state, 0))
    return [stored, { state, damage: damage ?? (stores.hasLostWrites ? 'a completed write was lost' : undefined) }]
  } catch (error) {
    if (error instanceof StoreError && error.reason === 'damaged') {
      return [stored, { state: undefined, damage: error.message }]
    }
    await stores.close()
    throw error
  }
}
