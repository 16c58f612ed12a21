/** `datastore`: we keep our state in LevelDB; the engines of Go are accepted and their tuning is kept. */
import { isObject } from '../../encoding/object-fields.ts'
import type { Json } from '../json.ts'
import { field, flag, text } from '../schema/fields.ts'
import type { SchemaValues } from '../schema/schema.ts'
import { schema } from '../schema/schema.ts'
import { anyKind } from '../schema/value-types.ts'

/** Engines of Go whose section may stand in the file in place of `leveldb`. */
export const foreignEngines: readonly string[] = ['pebble', 'badger3', 'badger']

/** What is read of their sections; the rest is kept. */
export const foreignSchema = schema({ folder: text('', { zeroIsDefault: true }) })

/** An engine that the file names, and in whose place LevelDB is used. */
export interface ReplacedEngine {
  readonly engine: string
  /** Where a Go peer has its data, relative to the configuration folder. */
  readonly folder: string
}

export function replacedEngine (engine: string, section: Json): ReplacedEngine {
  const folder = isObject(section)
    ? Object.entries(section).findLast(([key]) => key.toLowerCase() === 'folder')?.[1]
    : undefined
  return { engine, folder: typeof folder === 'string' && folder !== '' ? folder : engine }
}

const isForeignFolder = (path: string): boolean =>
  [...foreignEngines, 'raft'].includes(path.split(/[\\/]/).findLast((part) => part !== '') ?? '')

const noSyncKey = 'no_sync'

/** Go matches keys without regard to case, and reads what is not there as false. */
const noSyncIn = (options: Json): Json =>
  isObject(options) ? Object.entries(options).findLast(([key]) => key.toLowerCase() === noSyncKey)?.[1] ?? false : false

const tuned = (value: Json): boolean =>
  isObject(value)
  && Object.entries(value).some(([key, item]) =>
    key.toLowerCase() !== noSyncKey && item !== 0 && item !== false && item !== null
  )

export const leveldbSchema = schema({
  /** Relative to the configuration folder. */
  folder: text('leveldb', {
    zeroIsDefault: true,
    hide: 'at default',
    check: (value) =>
      isForeignFolder(value) ? 'is the name of another engine’s folder: LevelDB needs one of its own' : undefined
  }),
  /**
   * Calls fsync for each group of changes, so that acknowledged changes survive a power loss. Without it they survive
   * only a kill of the process.
   */
  sync: flag(true, { hide: 'at default' }),
  leveldbOptions: field<Json>(
    { ...anyKind, isZero: (value) => !tuned(value) },
    {},
    {
      unused: 'of the tuning of Go’s LevelDB only no_sync has a counterpart here',
      check: (value) => typeof noSyncIn(value) === 'boolean' ? undefined : `${noSyncKey}: expected true or false`
    }
  )
})

/** Whether commits are fsynced: `no_sync` of Go's options counts, too. */
export const isSynced = ({ sync, leveldbOptions }: LeveldbConfig): boolean => sync && noSyncIn(leveldbOptions) !== true

export type LeveldbConfig = SchemaValues<typeof leveldbSchema>
