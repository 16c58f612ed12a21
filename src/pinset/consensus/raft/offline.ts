/** Access to the Raft state of a stopped peer. */
import type { Logger } from '../../../base/component.ts'
import type { Pin } from '../../../model/pin/pin.ts'
import type { PinsetReader } from '../../reader/pinset.ts'
import { StoredPinset } from '../../reader/stored-pinset.ts'
import { RaftLog } from './core/log.ts'
import { foundingState, importPosition, joiningState, type Position } from './core/messages.ts'
import type { LoadedLog } from './log-store.ts'
import type { RaftStorage } from './storage.ts'
import { openStoredRaft } from './stored-raft.ts'
import { type Command, makeCommand } from './wire/commands.ts'

const pinsInBatch = 1000

/**
 * Calls `use` with the pinset that results from applying the whole log. Entries not known to be committed are included,
 * because they may have been acknowledged.
 */
export async function withRaftPinset<T> (
  storage: RaftStorage,
  logger: Logger,
  use: (pinset: PinsetReader, loaded: LoadedLog) => Promise<T>
): Promise<T> {
  const [{ machine, close }, { state, damage }] = await openStoredRaft(storage, logger)
  try {
    if (damage !== undefined) logger.warn(`the Raft log is damaged (${damage}): the newest changes may be missing`)
    if (state !== undefined && machine.applied < state.lastIndex) {
      const log = new RaftLog(state, 0)
      // The entries applied below may be uncommitted, and a leader may still overwrite them. So mark the pinset to be
      // rebuilt later.
      await machine.markForRedo()
      while (machine.applied < state.lastIndex) await machine.advance(log, state.lastIndex)
    }
    return await use(new StoredPinset(machine), { state, damage })
  } finally {
    await close()
  }
}

export interface RaftInfo {
  /** The last readable entry of the log. */
  readonly last: Position
  readonly voters: readonly string[]
  /** The number of pins that `state export` would write. */
  readonly pinCount: number
  readonly damage: string | undefined
}

export const readRaftInfo = async (storage: RaftStorage, logger: Logger): Promise<RaftInfo> =>
  await withRaftPinset(storage, logger, async (pinset, { state = joiningState, damage }) => {
    const { last: { term, index }, configuration: { voters } } = new RaftLog(state, 0)
    return { last: { term, index }, voters, pinCount: pinset.count(), damage }
  })

/** Initializes an empty storage as a new cluster with these pins. Resolves with their count. */
export async function importRaftState (
  storage: RaftStorage,
  logger: Logger,
  voters: readonly string[],
  pins: AsyncIterable<Pin>
): Promise<number> {
  const snapshot = { ...importPosition, configuration: { index: 1, voters } }
  const [{ machine, logStore, close }] = await openStoredRaft(storage, logger)
  try {
    const batch: Command[] = []
    for await (const pin of pins) {
      if (batch.push(makeCommand(pin, 'pin')) >= pinsInBatch) await machine.write(batch.splice(0), snapshot.index)
    }
    await machine.write(batch, snapshot.index)
    await machine.saveSnapshot(snapshot)
    await logStore.write({ ...foundingState(voters), snapshot, base: snapshot, lastIndex: snapshot.index, entries: [] })
    return machine.count()
  } finally {
    await close()
  }
}
