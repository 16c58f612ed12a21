/**
 * The `datastore` section. pinswarm always uses LevelDB, but accepts and preserves the sections of the Go
 * implementation's engines.
 */
import { isObject } from '../../encoding/object-fields.ts'
import type { Json } from '../json.ts'
import { field, flag, text } from '../schema/fields.ts'
import type { SchemaValues } from '../schema/schema.ts'
import { schema } from '../schema/schema.ts'
import { anyKind } from '../schema/value-types.ts'

/** Storage engines of the Go implementation whose section may appear instead of `leveldb`. */
export const foreignEngines: readonly string[] = ['pebble', 'badger3', 'badger']

/** The keys that are read from a Go engine's section. Other keys are preserved. */
export const foreignSchema = schema({ folder: text('', { zeroIsDefault: true }) })

/** A Go storage engine that is configured in the file. pinswarm uses LevelDB instead. */
export interface ReplacedEngine {
  readonly engine: string
  /** The Go peer's data folder, relative to the configuration folder. */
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

/** Reads `no_sync` as the Go implementation does: case-insensitively, and false if absent. */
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
   * Whether to call fsync for each group of changes, so that acknowledged changes survive a power loss. If false,
   * changes survive a killed process but may be lost in a power loss.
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

/** Returns true if commits are fsynced, considering both `sync` and the Go option `no_sync`. */
export const isSynced = ({ sync, leveldbOptions }: LeveldbConfig): boolean => sync && noSyncIn(leveldbOptions) !== true

export type LeveldbConfig = SchemaValues<typeof leveldbSchema>
