/**
 * The `datastore` section. pinswarm always uses LevelDB, but accepts and preserves the sections of the Go
 * implementation's engines.
 */
import { isObject } from '../../base/encoding/object-fields.ts'
import type { Json } from '../json.ts'
import { field, flag, text } from '../schema/fields.ts'
import type { SchemaValues } from '../schema/schema.ts'
import { schema } from '../schema/schema.ts'
import { anyKind } from '../schema/value-types.ts'

/** Storage engines of the Go implementation whose section may appear instead of `leveldb`. */
export const foreignEngines: readonly string[] = ['pebble', 'badger3', 'badger']

/**
 * A storage engine of the Go implementation, accepted in place of `leveldb`. The same applies to `badger3` and
 * `badger`. pinswarm still uses LevelDB, and ignores all keys except `folder`.
 */
export const foreignSchema = schema({
  /**
   * The Go peer's data folder. If it contains data and pinswarm has no state yet, the peer does not start until you
   * [migrate the pinset](../from-go.md).
   * @default the name of the engine
   */
  folder: text('', { zeroIsDefault: true })
})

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

const hasTuningOptions = (value: Json): boolean =>
  isObject(value)
  && Object.entries(value).some(([key, item]) =>
    key.toLowerCase() !== noSyncKey && item !== 0 && item !== false && item !== null
  )

/**
 * The LevelDB database that stores the peer's state. With CRDT consensus, exactly one `datastore` section must be
 * present.
 */
export const leveldbSchema = schema({
  /** The database folder. It must not be named `pebble`, `badger`, `badger3` or `raft`. */
  folder: text('leveldb', {
    zeroIsDefault: true,
    hide: 'at default',
    check: (value) =>
      isForeignFolder(value)
        ? 'is the name of another engine’s data folder: choose a different folder for LevelDB'
        : undefined
  }),
  /**
   * Whether to call fsync for each commit, so that acknowledged pinset changes survive a power loss. If false, they
   * survive only a killed process.
   */
  sync: flag(true, { extension: true, hide: 'at default' }),
  /** Tuning options for Go's LevelDB. `"no_sync": true` is equivalent to `"sync": false`. */
  leveldbOptions: field<Json>(
    { ...anyKind, isZero: (value) => !hasTuningOptions(value) },
    {},
    {
      unused: 'all options except no_sync are specific to the Go implementation',
      check: (value) => typeof noSyncIn(value) === 'boolean' ? undefined : `${noSyncKey}: expected true or false`
    }
  )
})

/** Returns true if commits are fsynced, considering both `sync` and the Go option `no_sync`. */
export const isSynced = ({ sync, leveldbOptions }: LeveldbConfig): boolean => sync && noSyncIn(leveldbOptions) !== true

export type LeveldbConfig = SchemaValues<typeof leveldbSchema>
