/**
 * Remembers the CIDs of the files of a published folder, so that the next `publish` reads only the files that changed.
 * Each name has one cache file. It can be deleted at any time, and no failure to read or write it is an error.
 *
 * The first line of the file is the SHA-256 of the rest. The second names the source and the options. Each further line is
 * `<CID> <DAG size> <key>`. If an unchanged file or folder has another CID in the stored version, the line has that CID.
 */
import { base32 } from 'multiformats/bases/base32'
import { CID } from 'multiformats/cid'
import type { BigIntStats } from 'node:fs'
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { crc32 } from 'node:zlib'
import { formatCid } from '../../../src/base/encoding/cid-text.ts'
import type { Environment } from '../../../src/config/config.ts'
import type { Linked } from '../../../src/content/adder/linked.ts'
import { writeAtomic } from '../../system/files.ts'
import { type Found } from '../disk/files.ts'
import { statsOf } from '../disk/inspect.ts'
import { cacheMarker } from '../disk/own-folders.ts'
import { sha256, withChecksum, withoutChecksum } from './places.ts'

/**
 * A file that changed less than this many ms ago is not cached. A second change might leave its timestamps the same:
 * they can be as coarse as 2 s, and Linux does not update them for a write through `mmap` until it has written the
 * earlier change to the disk, which takes up to 35 s by default.
 */
const settleTime = 60_000

/** Returns a text that a change of a file alters, unless it follows the last one too closely. */
export const stateOf = (stats: BigIntStats | undefined): string | undefined =>
  stats && `${stats.size} ${stats.mtimeNs} ${stats.ctimeNs} ${stats.ino}`

/** The number of days in which each file without a change time is read once. */
export const rereadDays = 30

/** Returns true if a file's change time seems to be made up, as on exFAT and FAT, whose times are multiples of 10 ms. */
export const lacksChangeTime = ({ ctimeNs, mtimeNs }: BigIntStats): boolean =>
  ctimeNs <= mtimeNs && ctimeNs % 10_000_000n === 0n

/** Returns the result of `stateOf` that a stamp starts with. */
export const stateIn = (stamp: string): string => stamp.split('/', 1)[0] ?? ''

/**
 * Returns a text that any later change of a file alters. Returns undefined if its last change is too recent for that.
 * Without a change time, an edit can leave the state as it was, so the text also changes every 30 days, on a day that
 * differs between the files.
 */
export function stampOf (stats: BigIntStats | undefined): string | undefined {
  const settledBefore = Date.now() - settleTime
  if (stats === undefined || stats.mtimeMs >= settledBefore || stats.ctimeMs >= settledBefore) return undefined
  const state = stateOf(stats) ?? ''
  if (!lacksChangeTime(stats)) return state
  return `${state}/${Math.floor((Date.now() / 86_400_000 + crc32(state) % rereadDays) / rereadDays)}`
}

/** The formats differ only in their number, because only a cache of an earlier release can stand in for a base. */
const [earlierFormat, format] = [2, 3]

/** Creates the cache folder and returns its path. Returns undefined if the user has no writable place for it. */
export async function cacheFolder (environment: Environment): Promise<string | undefined> {
  const home = environment['HOME'] && join(environment['HOME'], '.cache')
  const parent = environment['XDG_CACHE_HOME'] || environment['LOCALAPPDATA'] || home
  if (parent === undefined || parent === '') return undefined
  const folder = join(parent, 'pinswarm', 'publish')
  try {
    await mkdir(folder, { recursive: true, mode: 0o700 })
    await writeFile(join(folder, cacheMarker.name), cacheMarker.text)
    return folder
  } catch {
    return undefined
  }
}

/** Returns the random value with which a run recognizes the encrypted files that an interrupted one has sent. */
export async function resumeSecretIn (folder: string | undefined): Promise<string | undefined> {
  if (folder === undefined) return undefined
  const path = join(folder, 'resume-secret')
  const stored = withoutChecksum(await readFile(path, 'utf8').catch(() => ''))
  const secret = stored || crypto.randomUUID()
  if (secret !== stored) await writeAtomic(path, withChecksum(secret), 0o600).catch(() => {})
  return secret
}

/** Returns the entries of a cache file, without its checksum, by their keys. Skips malformed lines. */
export function decodeFileCache (text: string, header: string): Map<string, Linked> {
  const [first, ...lines] = text.split('\n')
  const entries = new Map<string, Linked>()
  for (const line of first === header ? lines : []) {
    const [, cid = '', size, key = ''] = /^(\w{1,200}) (\d{1,15}) (.+)$/s.exec(line) ?? []
    try {
      // `CID.parse` would also create a Map for each CID.
      entries.set(key, {
        cid: cid.startsWith('b') ? CID.decode(base32.decode(cid)) : CID.parse(cid),
        size: Number(size)
      })
    } catch { /* The file is read again. */ }
  }
  return entries
}

const keyOf = (relative: string, stamp: string): string => `${stamp} ${JSON.stringify(relative)}`

type CacheSource = Readonly<Record<string, unknown>>

interface EarlierRun {
  readonly isEncrypted: boolean
  readonly files: ReadonlyMap<string, string>
}

export class FileCache {
  readonly #file: string | undefined
  readonly #source: CacheSource
  #known = new Map<string, Linked>()
  /** The paths of the files that are being read. */
  readonly #reading = new Set<string>()
  /** The keys of all files that can be cached, by their path below the source. */
  readonly #keys = new Map<string, string>()
  /** The entries to save. Files that no longer exist drop out, because they are not looked up. */
  readonly #current = new Map<string, Linked>()
  #isChanged = false
  #isFrozen = false

  /** `source` stands for everything besides a file's content that decides its CID. */
  constructor (folder: string | undefined, name: string, source: CacheSource = {}) {
    this.#file = folder && join(folder, sha256(name))
    this.#source = source
  }

  async load (): Promise<void> {
    const text = await this.#read()
    this.#isChanged = text.startsWith(this.#header(earlierFormat))
    this.#known = decodeFileCache(text, this.#header(this.#isChanged ? earlierFormat : format))
  }

  #header (number: number): string {
    return JSON.stringify({ format: number, ...this.#source })
  }

  /** Returns what a release up to 0.7.0 has cached for this source, whatever its options were. */
  async ofEarlierRelease (source: string): Promise<EarlierRun | undefined> {
    const text = await this.#read()
    const [header = ''] = text.split('\n', 1)
    try {
      const { format: found, path, isEncrypted } = JSON.parse(header) as CacheSource
      if (found !== earlierFormat || path !== source) return undefined
      const files = [...decodeFileCache(text, header)].flatMap(([key, { cid }]) =>
        key.includes('"') ? [[String(JSON.parse(key.slice(key.indexOf('"')))), cid.toString()] as const] : []
      )
      return { isEncrypted: isEncrypted === true, files: new Map(files) }
    } catch {
      return undefined
    }
  }

  /** Makes `save` do nothing. */
  freeze (): void {
    this.#isFrozen = true
  }

  /** Returns an empty string if there is no valid cache. */
  async #read (): Promise<string> {
    return withoutChecksum(this.#file === undefined ? '' : await readFile(this.#file, 'utf8').catch(() => '')) ?? ''
  }

  /**
   * Returns the CID of a file that has not changed. Call it before the file is read, so that a change during the read
   * invalidates the result that `set` stores.
   */
  lookUp ({ path, relative }: Found, stamp = stampOf(statsOf(path))): Linked | undefined {
    this.#reading.delete(relative)
    this.#keys.delete(relative)
    if (stamp === undefined) return undefined
    const key = keyOf(relative, stamp)
    const known = this.#use(key)
    this.#keys.set(relative, key)
    if (known === undefined) this.#reading.add(relative)
    return known
  }

  /** Like `lookUp`, but returns true if the file is known to have this CID. Otherwise `setText` can store its CID. */
  holds (file: Found, stamp: string | undefined, cid: string): boolean {
    const known = stamp === undefined ? undefined : this.lookUp(file, stamp)
    if (known === undefined) return false
    if (formatCid(known.cid) !== cid) this.#reading.add(file.relative)
    return !this.#reading.has(file.relative)
  }

  /** Like `set`, for a caller that needs no size. */
  setText (relative: string, cid: string): void {
    if (this.#reading.has(relative)) this.set(relative, { cid: CID.parse(cid), size: 0 })
  }

  /** Returns true if a file with this stamp need not be read. */
  has (relative: string, stamp: string | undefined): boolean {
    return stamp !== undefined && this.#known.has(keyOf(relative, stamp))
  }

  #use (key: string): Linked | undefined {
    const known = this.#current.get(key) ?? this.#known.get(key)
    if (known !== undefined) this.#current.set(key, known)
    return known
  }

  /** Stores the CID of a file that was looked up and then read. */
  set (relative: string, linked: Linked): void {
    if (this.#reading.delete(relative)) this.replace(relative, linked)
  }

  /** Stores another CID for a file that was looked up, and that has since been found to have that content. */
  replace (relative: string, linked: Linked): void {
    const key = this.#keys.get(relative)
    if (key === undefined) return
    this.#current.set(key, linked)
    this.#isChanged = true
  }

  /** Returns the stored folder that is known to have the same entries and attributes as the local folder `cid`. */
  keptFolder (cid: CID): CID | undefined {
    return this.#use(`folder ${cid}`)?.cid
  }

  keepFolder (cid: CID, stored: CID): void {
    this.#current.set(`folder ${cid}`, { cid: stored, size: 0 })
    this.#isChanged = true
  }

  async save (): Promise<void> {
    if (this.#file === undefined || !this.#isChanged || this.#isFrozen) return
    this.#isChanged = false
    try {
      const lines = Array.from(this.#current, ([key, { cid, size }]) => `${formatCid(cid)} ${size} ${key}`)
      const text = [this.#header(format), ...lines].join('\n')
      await writeAtomic(this.#file, withChecksum(text), 0o600)
    } catch { /* The next publish reads the files again. */ }
  }
}
