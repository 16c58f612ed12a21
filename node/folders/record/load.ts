/** Reads the record that a folder has for a name, and finds out how far it can be relied on. */
import { isAbsolute, join, resolve } from 'node:path'
import { errorText } from '../../../src/base/component.ts'
import { DecodeError } from '../../../src/base/errors.ts'
import type { NameState } from '../../../src/content/versions/names.ts'
import { decodeFolderRecord, LaterFormatError, type StoredRecord } from '../../../src/features/folders/record-codec.ts'
import {
  emptyRecord,
  type Exclusion,
  type FolderRecord,
  type RecordOrigin
} from '../../../src/features/folders/record.ts'
import { UsageError } from '../../system/usage-error.ts'
import { fileError } from '../disk/files.ts'
import { statsOf } from '../disk/inspect.ts'
import { locationsOf, relativeInside } from '../disk/patterns.ts'
import {
  filesIn,
  identityOf,
  noServer,
  readOwnFile,
  type RecordFile,
  recordsAmong,
  recordsInside,
  shortHash,
  withoutChecksum
} from './places.ts'

export interface RecordKey {
  readonly name: string
  /** The real path of the file or folder. */
  readonly path: string
  /** Undefined if the name does not exist, or cannot be read. */
  readonly state?: NameState | undefined
}

export interface LoadedRecord {
  readonly record: FolderRecord
  readonly origin: RecordOrigin
  /** The hash of the server under which the record is stored for this cluster, if it is. */
  readonly server?: string | undefined
  /** The checksum of the record inside the folder, if that is where it is. */
  readonly checksum?: string | undefined
  /** The files that the record has come from. Saving it replaces them. */
  readonly files: readonly string[]
  /** The reason why the record is damaged. */
  readonly damage?: string | undefined
}

/** The start of the names of the files with which 0.7.0 has marked a path as encrypted. */
export const legacyMarkPrefix = 'encrypted-'

/** Lists the bases of 0.7.0, and its mark of encryption, which holds one recipient on each line. */
function legacyFiles (files: readonly string[], parent: string, { name, path }: RecordKey): readonly RecordFile[] {
  const [key, common] = [shortHash(JSON.stringify([name, path])), { folder: shortHash(path), name: shortHash(name) }]
  return files.flatMap((file) => {
    const isMark = file === `${legacyMarkPrefix}${common.folder}-${key}`
    const server = isMark ? noServer : file.startsWith(key) ? /^\w+-(\w+)$/.exec(file)?.[1] : undefined
    return server === undefined ? [] : { ...common, path: join(parent, file), server, isEncrypted: isMark }
  })
}

/** Lists the files that a folder has for a name, newest first. `moved` has those of the name for other paths. */
export function filesOf (states: string | undefined, key: RecordKey, root: string) {
  const [listed, name, folder] = [filesIn(states), shortHash(key.name), shortHash(key.path)]
  const kept = recordsAmong(listed, states).filter((each) => each.name === name)
  const timeOf = ({ path }: RecordFile): number => Number(statsOf(path)?.mtimeNs ?? 0)
  const own = [
    ...recordsInside(root).filter((each) => each.name === name),
    ...kept.filter((each) => each.folder === folder),
    ...legacyFiles(listed, states ?? '', key)
  ]
  return {
    own: own.toSorted((one, other) => timeOf(other) - timeOf(one)),
    moved: kept.filter((each) => each.folder !== folder)
  }
}

interface ReadRecord {
  readonly record: StoredRecord
  readonly checksum: string
  readonly damage?: string
}

/** Reads one file. Of a damaged one, it keeps only what makes a publish send less. */
export async function readRecord (
  { path, server, isEncrypted }: RecordFile,
  name: string,
  withBase = true
): Promise<ReadRecord> {
  const stored = await readOwnFile(path).catch((cause: unknown) => {
    throw fileError('open', path, cause)
  })
  const [checksum, text] = [stored.slice(0, stored.indexOf('\n')), withoutChecksum(stored)]
  const marked = { ...emptyRecord(name), ...isEncrypted && { recipients: [] } }
  if (server === noServer && !path.endsWith('.record')) {
    return { checksum, record: { ...marked, recipients: text?.split('\n').filter((line) => line !== '') ?? [] } }
  }
  try {
    if (text === undefined) throw new DecodeError('its checksum is wrong')
    return { checksum, record: { ...marked, ...decodeFolderRecord(text, withBase), name } }
  } catch (cause) {
    if (cause instanceof LaterFormatError) {
      throw new UsageError(`${path} cannot be used, because ${cause.message}. Upgrade pinswarm`)
    }
    const { exclusions } = await Promise.try(() => decodeFolderRecord(stored.slice(checksum.length + 1), false)).catch(
      () => marked
    )
    return {
      checksum,
      record: { ...marked, exclusions },
      damage: `${path} cannot be used, because ${errorText(cause)}`
    }
  }
}

/** Adds to a record whatever another one knows that makes a publish send or remove less. */
function withSettingsOf (record: FolderRecord, other: FolderRecord | undefined): FolderRecord {
  if (other === undefined) return record
  const own = record.exclusions.filter(({ given }) => !other.exclusions.some((each) => each.given === given))
  const unexcluded = [...new Set([...record.unexcluded, ...other.unexcluded])]
  const exclusions = [...own, ...other.exclusions]
  return {
    ...record,
    merges: other.merges === true || record.merges,
    recipients: record.recipients?.length ? record.recipients : other.recipients ?? record.recipients,
    nameKey: record.nameKey ?? other.nameKey,
    exclusions,
    unexcluded: unexcluded.filter((text) => !exclusions.some(({ given }) => given === text)),
    plaintext: [...new Set([...record.plaintext, ...other.plaintext])],
    allowedKeys: record.allowedKeys ?? other.allowedKeys,
    excluded: { ...other.excluded, ...record.excluded },
    isIncomplete: record.isIncomplete ?? other.isIncomplete,
    sending: record.sending ?? other.sending,
    identities: record.identities ?? other.identities,
    synced: record.synced ?? (other.synced && { ...other.synced, received: undefined })
  }
}

/** Removes the permissions from a record that someone else may have written. It must not read files outside the folder. */
function distrusted (record: FolderRecord, root: string): FolderRecord {
  const isInside = ({ given }: Exclusion): boolean =>
    !isAbsolute(given) && locationsOf(resolve(root, given)).every((path) => relativeInside(root, path) !== undefined)
  const exclusions = record.exclusions.map((each) => isInside(each) ? each : { ...each, working: undefined })
  return {
    ...record,
    exclusions,
    unexcluded: [],
    plaintext: [],
    allowedKeys: undefined,
    reported: [],
    identities: undefined,
    synced: undefined
  }
}

/** Reads the record for one server, which can have a file inside the folder and one in the state folder. */
async function loadOne (
  { own, moved }: ReturnType<typeof filesOf>,
  server: string,
  { name, root, withBase }: { readonly name: string, readonly root: string, readonly withBase: boolean }
): Promise<LoadedRecord> {
  const found = own.filter((each) => each.server === server)
  const files = found.map(({ path }) => path)
  const read = async (file: RecordFile | undefined) => file && await readRecord(file, name, withBase)
  const kept = await read(found.find(({ folder }) => folder !== ''))
  const inside = await read(found.find(({ folder }) => folder === ''))
  const { seal, ...settings }: StoredRecord = kept?.record ?? emptyRecord(name)
  if (inside === undefined || inside.damage !== undefined) {
    const record = withSettingsOf(settings, inside && distrusted(inside.record, root))
    const damage = (inside ?? kept)?.damage
    if (damage !== undefined) {
      return {
        record: { ...record, merges: record.merges ?? true, isIncomplete: true },
        origin: 'damaged',
        files,
        damage
      }
    }
    if (seal !== undefined) {
      return { record: { ...record, base: new Map(), sending: undefined, receiving: undefined }, origin: 'lost', files }
    }
    return { record, origin: record.merges === undefined ? 'own' : 'path', files }
  }
  const [{ checksum }, { inode, birth }] = [inside, identityOf(root)]
  const { seal: _, ...record } = inside.record
  const seals = (each: StoredRecord['seal']): boolean => each?.birth === birth && each.checksums.includes(checksum)
  // The state folder has the base if the folder has become read-only.
  if (seals(seal)) return { record: settings.base.size > 0 ? settings : record, origin: 'own', files, checksum }
  for (const file of moved.filter((each) => each.server === server)) {
    const other = (await readRecord(file, name, false).catch(() => undefined))?.record.seal
    if (seals(other) && other?.inode === inode) return { record, origin: 'own', files: [...files, file.path], checksum }
  }
  return { record: withSettingsOf(distrusted(record, root), kept && settings), origin: 'foreign', files, checksum }
}

/** Reads the record of a folder. `root` is where its files are, and `states` the state folder. */
export async function loadRecord (states: string | undefined, key: RecordKey, root: string): Promise<LoadedRecord> {
  const [{ name, state }, files] = [key, filesOf(states, key, root)]
  const authors = new Set(state?.versions.flatMap(({ author, seen }) => [author, ...Object.keys(seen)]))
  const [servers, inCluster] = [
    [...new Set(files.own.map(({ server }) => server))],
    new Set(Array.from(authors, shortHash))
  ]
  const server = servers.find((each) => inCluster.has(each))
  // The settings apply even if the name was removed and created again, or is in another cluster.
  const others = server === undefined ? servers.slice(0, servers[0] === noServer ? 2 : 1) : []
  if (servers.includes(noServer) && !others.includes(noServer)) others.push(noServer)
  const own = server === undefined ? undefined : await loadOne(files, server, { name, root, withBase: true })
  let loaded: LoadedRecord = { record: emptyRecord(name), origin: 'none', files: [], ...own, server }
  for (const each of others) {
    const other = await loadOne(files, each, { name, root, withBase: false })
    const isPending = each === noServer
    const origin = other.origin === 'foreign'
      ? 'foreign'
      : loaded.origin === 'none' && !isPending
      ? 'lost'
      : loaded.origin
    loaded = {
      ...loaded,
      record: withSettingsOf(loaded.record, other.record),
      origin,
      files: isPending ? [...loaded.files, ...other.files] : loaded.files
    }
  }
  return loaded
}
