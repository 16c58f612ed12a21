/**
 * Determines the free space on kubo's disk, which may be on another machine. `diag/sys` reports the free space for the
 * default repository folder (`IPFS_PATH` or `~/.ipfs`). However, the blocks can be in another repository
 * (`--repo-dir`), on a separate disk (an absolute path in `Datastore.Spec`, a mount or a symbolic link), or outside the
 * file system (S3).
 */
import type { AbortOptions } from '../../../base/component.ts'
import { kuboFolderIn } from '../../../base/foreign-errors.ts'
import { IpfsError } from './errors.ts'
import { decodeBlocksFolder, decodeSyncsBlocks, decodeSystem } from './responses.ts'

/** Requests one JSON value from kubo. */
type GetJson = (path: string) => Promise<unknown>
/** Returns the free bytes on the disk of a local folder, or undefined if there is no such folder. */
export type FreeAt = (folder: string) => Promise<bigint | undefined>

export interface KuboDiskOptions extends AbortOptions {
  /** Whether kubo's API is on a loopback address or a Unix socket. @default false */
  readonly isLoopback?: boolean | undefined
}

/**
 * Maximum difference in bytes between two free-space measurements of the same disk. Data may be written between the
 * measurements.
 */
const tolerance = 2n ** 30n
const isAbsolute = (folder: string): boolean => /^([/\\]|[A-Za-z]:)/.test(folder)
const isNear = (one: bigint, other: bigint): boolean => one - other < tolerance && other - one < tolerance
const normalize = (folder: string): string => folder.split(/[/\\]/).filter((name) => !/^\.?$/.test(name)).join('/')

/**
 * Returns true if two paths name the same folder. A leading `~` in `other` matches any directory, because kubo's home
 * directory is unknown.
 */
const isSameFolder = (folder: string, other: string): boolean =>
  other.startsWith('~')
    ? normalize(folder).endsWith(`/${normalize(other.slice(1))}`) || normalize(folder) === normalize(other.slice(1))
    : normalize(folder) === normalize(other)

const specPath = 'config?arg=Datastore.Spec'

/** Rejects if kubo does not respond. A kubo that refuses the request counts as one that does not sync. */
export const kuboSyncsBlocks = async (getJson: GetJson): Promise<boolean> =>
  await getJson(specPath).then(decodeSyncsBlocks, (error: unknown) => {
    if (!(error instanceof IpfsError)) throw error
    return false
  })

const absentFile = 'pinswarm-no-such-file'

/**
 * Returns the repository folder that kubo is using. To find it, this function asks kubo for a configuration file that
 * does not exist, and reads the folder from the error message. `diag/sys` and `repo/stat` cannot be used, because they
 * ignore `--repo-dir`.
 */
async function repositoryFolder (getJson: GetJson): Promise<string | undefined> {
  const error = await getJson(`config/show?config-file=${absentFile}`).catch((error: unknown) => error)
  return error instanceof IpfsError ? kuboFolderIn(error.reason, absentFile) : undefined
}

/** Returns the free bytes on the disk that holds kubo's blocks, or undefined if that disk is unknown. */
export async function kuboDiskFree (
  getJson: GetJson,
  freeAt: FreeAt,
  { isLoopback = false, signal }: KuboDiskOptions = {}
): Promise<bigint | undefined> {
  const [system, blocks, actual] = await Promise.all([
    // `diag/sys` fails if the default repository folder does not exist.
    getJson('diag/sys').then(decodeSystem).catch(() => undefined),
    getJson(specPath).then(decodeBlocksFolder).catch(() => undefined),
    repositoryFolder(getJson)
  ])
  signal?.throwIfAborted()
  if (blocks === undefined) return undefined
  const isDefault = system !== undefined && (actual === undefined || isSameFolder(actual, system.repo))
  const here = system === undefined ? undefined : await freeAt(system.repo)
  // Assume that kubo runs on this machine if its repository folder exists here with about the same free space.
  const isLocal = (system !== undefined && here !== undefined && isNear(here, system.free))
    || (isLoopback && !isDefault)
  const repository = actual !== undefined && isAbsolute(actual) ? actual : isDefault ? system.repo : undefined
  const folder = isAbsolute(blocks) ? blocks : repository === undefined ? undefined : `${repository}/${blocks}`
  const measured = isLocal && folder !== undefined ? await freeAt(folder) : undefined
  return measured ?? (isDefault && !isAbsolute(blocks) ? system.free : undefined)
}
