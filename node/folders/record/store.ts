/**
 * Writes the record of a folder. No other module does.
 *
 * A folder that merges or encrypts keeps its record in `.pinswarm`. The state folder then has its settings and a seal,
 * which shows whether the record is as this computer last wrote it there. Any other record is in the state folder.
 */
import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { encodeFolderRecord, type StoredRecord } from '../../../src/features/folders/record-codec.ts'
import type { Base, BaseEntry, FolderRecord, RecordOrigin } from '../../../src/features/folders/record.ts'
import type { ClientContext } from '../../client/context.ts'
import { stateFolder } from '../../client/state-folder.ts'
import { writeDurable } from '../../system/durable-write.ts'
import { fileVersion, isNotWritable } from '../../system/files.ts'
import { FileError, fileError, onDisk } from '../disk/files.ts'
import { flushEntries } from '../disk/flush.ts'
import { diskStateOf } from '../disk/inspect.ts'
import { filesOf, type LoadedRecord, loadRecord, type RecordKey } from './load.ts'
import {
  fileNameOf,
  identityOf,
  makeRecordFolder,
  makeStateFolder,
  noServer,
  shortHash,
  withChecksum
} from './places.ts'

type Context = Pick<ClientContext, 'environment'>

export interface SaveOptions {
  /** A server that has written a version of the name. The first record for a cluster has no base without it. */
  readonly author?: string | undefined
  /** True once a plan has shown that the record belongs to this folder, or the user has confirmed it. @default false */
  readonly isConfirmed?: boolean
}

const settingsText = (record: FolderRecord): string => encodeFolderRecord({ ...record, base: new Map() })

const isSameBase = (one: Base, other: Base): boolean =>
  one === other || (one.size === other.size && one.entries().every(([path, entry]) => other.get(path) === entry))

async function write (path: string, text: string): Promise<void> {
  await writeDurable(path, text, 0o600).catch((cause: unknown) => {
    throw fileError('write', path, cause)
  })
}

export class RecordStore {
  /** The paths of the files that a download has flushed since the last save, before it gave them their names. */
  readonly flushed = new Set<string>()
  readonly #context: Context
  readonly #key: RecordKey
  readonly #root: string
  #loaded: LoadedRecord
  /** Changes whenever one of the record's files does. */
  #stamp: string

  /** Reads the record of a file or folder. `root` is where its files are, until a download moves them to its path. */
  static async open (context: Context, key: RecordKey, root = key.path): Promise<RecordStore> {
    const stamp = await stampOf(context, key, root)
    return new RecordStore(context, key, root, await loadRecord(stateFolder(context.environment), key, root), stamp)
  }

  private constructor (context: Context, key: RecordKey, root: string, loaded: LoadedRecord, stamp: string) {
    this.#context = context
    this.#key = key
    this.#root = root
    this.#loaded = loaded
    this.#stamp = stamp
  }

  get record (): FolderRecord {
    return this.#loaded.record
  }

  get origin (): RecordOrigin {
    return this.#loaded.origin
  }

  /** True if the folder has a base for the name in this cluster, even an empty one. */
  get hasBase (): boolean {
    return this.#loaded.server !== undefined && this.origin !== 'lost' && this.origin !== 'damaged'
  }

  /** Says which file is damaged, and how. */
  get damage (): string | undefined {
    return this.#loaded.damage
  }

  /** Saves the record, after flushing the files that it newly vouches for. Throws UsageError if that fails. */
  async save (wanted: FolderRecord, { author, isConfirmed = false }: SaveOptions = {}): Promise<void> {
    const old = this.record
    const server = this.#loaded.server ?? (author === undefined ? noServer : shortHash(author))
    const base = server === noServer ? new Map<string, BaseEntry>() : await this.#flushed(wanted)
    const belongsInside = wanted.merges === true || wanted.recipients !== undefined
    const isInside = this.#loaded.checksum !== undefined
    // The base of a path may be that of another disk, so it moves into the folder only after a plan has checked it.
    const goesInside = isInside || (belongsInside && (isConfirmed || old.base.size === 0))
    const isStored = server === (this.#loaded.server ?? noServer) && goesInside === isInside
      && (!isConfirmed || this.origin === 'own' || this.origin === 'path')
      && this.#loaded.files.length <= 1 + Number(isInside)
      && this.#loaded.files.every((file) => file.endsWith('.record'))
    if (isStored && isSameBase(base, old.base) && settingsText(wanted) === settingsText(old)) return
    await this.#write({ ...await this.#withOthersSettings(wanted), base }, server, { goesInside, isConfirmed })
  }

  /** Flushes the new entries of a base, and adds the times and the mount points that the disk has now. */
  async #flushed ({ base, merges, sending }: FolderRecord): Promise<Base> {
    const [old, root] = [this.record.base, this.#root]
    const added = (sending === this.record.sending ? [] : sending?.entries ?? []).map(({ path }) => path)
    const result = base === old ? undefined : new Map(base)
    for (const [path, entry] of result ?? []) {
      const before = old.get(path)
      const isNew = before?.isFolder !== entry.isFolder || (!entry.isFolder && before.cid !== entry.cid)
      if (isNew) added.push(path)
      if (!entry.isFolder && (merges !== true || (entry.changedAt !== undefined && !isNew))) continue
      // An excluded path, or one that the user has moved, can be missing.
      const { isMount, changedAt } = diskStateOf(join(root, path)) ?? entry
      const stamped = { isMount, changedAt: merges === true ? changedAt : undefined }
      if (stamped.isMount !== entry.isMount || stamped.changedAt !== entry.changedAt) {
        result?.set(path, { ...entry, ...stamped })
      }
    }
    const { named = [], others = [] } = Object.groupBy(added, (path) => this.flushed.delete(path) ? 'named' : 'others')
    await flushEntries(others.map((path) => join(root, path)), named.map((path) => join(root, path)))
    return result ?? old
  }

  /** Keeps the settings that another command has changed since the record was read, such as a new exclusion. */
  async #withOthersSettings (wanted: FolderRecord): Promise<FolderRecord> {
    if (await stampOf(this.#context, this.#key, this.#root) === this.#stamp) return wanted
    const { record, origin } = await loadRecord(stateFolder(this.#context.environment), this.#key, this.#root)
    const keys = (['merges', 'recipients', 'nameKey', 'exclusions', 'unexcluded', 'plaintext', 'allowedKeys'] as const)
      .filter((key) =>
        (record[key] !== undefined || key === 'allowedKeys') && isDeepStrictEqual(wanted[key], this.record[key])
      )
    const isUsable = origin === 'own' || origin === 'path'
    return { ...wanted, ...isUsable && Object.fromEntries(keys.map((key) => [key, record[key]])) }
  }

  async #write (
    record: FolderRecord,
    server: string,
    { goesInside, isConfirmed }: { readonly goesInside: boolean, readonly isConfirmed: boolean }
  ): Promise<void> {
    const [loaded, states] = [this.#loaded, await makeStateFolder(this.#context.environment)]
    const file = { folder: '', name: shortHash(record.name), server, isEncrypted: record.recipients !== undefined }
    const kept = join(states, fileNameOf({ ...file, folder: shortHash(this.#key.path) }))
    const keep = async (stored: StoredRecord) => await write(kept, withChecksum(encodeFolderRecord(stored)))
    const sealOf = (...checksums: ReadonlyArray<string | undefined>) => ({
      ...identityOf(this.#root),
      checksums: checksums.filter((each) => each !== undefined)
    })
    const isTrusted = isConfirmed || loaded.origin !== 'foreign'
    const folder = goesInside ? await makeRecordFolder(this.#root) : undefined
    let [inside, { checksum }] = [folder && join(folder, fileNameOf(file)), loaded]
    if (inside !== undefined) {
      const text = withChecksum(encodeFolderRecord(record))
      const [sum, settings] = [text.slice(0, text.indexOf('\n')), {
        ...record,
        base: new Map(),
        sending: undefined,
        receiving: undefined
      }]
      // An interruption must leave a seal for whichever record is in the folder.
      if (isTrusted && checksum !== undefined) await keep({ ...settings, seal: sealOf(sum, checksum) })
      try {
        await write(inside, text)
        if (isTrusted) await keep({ ...settings, seal: sealOf(sum) })
        checksum = sum
      } catch (error) {
        if (!(error instanceof FileError && isNotWritable(error.cause))) throw error
        inside = undefined
      }
    }
    if (inside === undefined && isTrusted) {
      await keep({ ...record, ...checksum !== undefined && { seal: sealOf(checksum) } })
    }
    const isCurrent = (path: string): boolean =>
      path.startsWith(states) ? !isTrusted || path === kept : (inside ?? path) === path
    const twins = [kept, inside ?? kept].map((path) => path.replace(/(?:-encrypted)?\.record$/, '.record'))
    for (const path of [...loaded.files, ...twins]) if (!isCurrent(path)) await rm(onDisk(path), { force: true })
    this.#loaded = {
      record,
      origin: !isTrusted
        ? 'foreign'
        : server === noServer
        ? loaded.origin
        : isConfirmed || !this.hasBase
        ? 'own'
        : loaded.origin,
      server: server === noServer ? undefined : server,
      checksum,
      files: [kept, ...inside === undefined ? [] : [inside]]
    }
    this.#stamp = await stampOf(this.#context, this.#key, this.#root)
  }
}

async function stampOf ({ environment }: Context, key: RecordKey, root: string): Promise<string> {
  const { own } = filesOf(stateFolder(environment), key, root)
  return (await Promise.all(own.map(async ({ path }) => `${path} ${await fileVersion(path)}`))).join()
}
