/** Turns command-line arguments (paths, URLs and stdin) into upload entries. */
import { existsSync, readdirSync, realpathSync, statSync } from 'node:fs'
import { basename, dirname, join, resolve } from 'node:path'
import type { UploadEntry } from '../../../../src/api/multipart/writer.ts'
import { errorText } from '../../../../src/base/component.ts'
import { splitCredentials } from '../../../../src/base/encoding/basic-auth.ts'
import { nameOfBytes } from '../../../../src/base/encoding/file-names.ts'
import { printable } from '../../../../src/base/encoding/printable.ts'
import { withoutIdentity } from '../../../../src/content/encryption/find-identities.ts'
import { onDisk, reasonOf, statOf, type Totals } from '../../../folders/disk/files.ts'
import type { LocalSource, LocalWalk, ReadOptions } from '../../../folders/disk/local-walk.ts'
import { keyRefusal } from '../../../folders/disk/private-keys.ts'
import { isSameFile } from '../../../folders/disk/same-file.ts'
import type { SourceScopes } from '../../../folders/record/source-scope.ts'
import { proxiedFetch } from '../../../http/proxied-fetch.ts'
import { quoted } from '../../../system/shell.ts'
import { UsageError } from '../command.ts'

export const isUrl = (path: string): boolean => /^https?:\/\//i.test(path)

/** Converts the failure of stdin or a URL to a UsageError, so that it is not reported as a failure of the server. */
function inputError (input: string, cause: unknown): UsageError {
  const detail = cause instanceof Error && cause.cause !== undefined ? `: ${errorText(cause.cause)}` : ''
  return new UsageError(`cannot read ${input}: ${errorText(cause)}${detail}`, { cause })
}

async function* bytesOf (input: string, stream: AsyncIterable<Uint8Array> | null): AsyncGenerator<Uint8Array> {
  try {
    if (stream !== null) yield* stream
  } catch (cause) {
    throw inputError(input, cause)
  }
}

/** Returns the percent-decoded last segment of a URL's path, or else its host name. */
function nameOfUrl (url: string): string {
  const { pathname, hostname } = new URL(url)
  let path = pathname
  try {
    path = decodeURIComponent(pathname)
  } catch { /* The path has invalid percent escapes, so use it undecoded. */ }
  return basename(path) || hostname
}

async function fromUrl (url: string, name: string, signal: AbortSignal): Promise<UploadEntry> {
  const { address, headers } = splitCredentials(url)
  const response = await proxiedFetch(address, { headers, signal }).catch((cause: unknown) => {
    throw inputError(address, cause)
  })
  if (!response.ok) throw new UsageError(`${address} returned HTTP ${response.status}`)
  return { kind: 'file', path: name, content: bytesOf(address, response.body), source: url }
}

/**
 * Recovers a path that is not valid UTF-8. Node.js replaces invalid bytes in arguments with `\ufffd`, so this looks for
 * the one file whose name decodes to the same string.
 */
function recoverPath (path: string): string {
  if (!path.includes('\ufffd') || existsSync(path)) return path
  const folder = recoverPath(dirname(path))
  const alike = readdirSync(onDisk(folder), 'buffer').filter((name) => name.toString() === basename(path)).map(
    nameOfBytes
  )
  if (alike.length > 1) {
    throw new UsageError(
      `${alike.length} files in ${folder.toWellFormed()} have non-UTF-8 names that all display as ${
        basename(path)
      }. Rename the files, or add the whole folder`
    )
  }
  return alike[0] === undefined ? path : join(folder, alike[0])
}

/** A file, directory or URL to add, and its name in the upload. */
export interface Source {
  readonly path: string
  readonly name: string
  /** Identifies the file regardless of the path used to reach it. */
  readonly identity: string
  /** The local file or folder. Undefined for stdin and URLs. */
  readonly local?: LocalSource
  /** True if the path is a symbolic link, which is stored as a link. */
  readonly isLink?: boolean
  /** True if stdin may hold a private key. */
  readonly allowKeys?: boolean | undefined
}

interface SourceOptions extends Pick<Source, 'allowKeys'> {
  readonly stdinName: string
  readonly recursive: boolean
  /** If false, errors have the text of the Go implementation. */
  readonly isPinswarm: boolean
  readonly walk: LocalWalk
  readonly scopes: SourceScopes
}

/** Formats a source for error messages, without URL credentials. */
const shown = ({ path }: Source): string => isUrl(path) ? splitCredentials(path).address : path.toWellFormed()

async function isSame (one: Source, other: Source): Promise<boolean> {
  if (one.identity === other.identity) return true
  return one.local !== undefined && other.local !== undefined && await isSameFile(one.path, other.path)
}

async function sourceOf (
  given: string,
  { stdinName, recursive, isPinswarm, walk, scopes, allowKeys }: SourceOptions
): Promise<Source> {
  if (given === '-') return { path: given, name: stdinName, identity: given, allowKeys }
  if (isUrl(given)) return { path: given, name: nameOfUrl(given), identity: given }
  const path = recoverPath(given)
  const stats = statOf(path)
  if (stats.isDirectory() && !recursive) {
    throw new UsageError(
      isPinswarm
        ? `${given} is a folder. To add it with its files, use -r`
        : `${given} is a directory, but Recursive option is not set`
    )
  }
  const identity = `${stats.dev} ${stats.ino}`
  const local = walk.open(path, path, await scopes.open(path))
  return { path, name: basename(resolve(path)), identity, local, isLink: stats.isSymbolicLink() }
}

/** Returns a warning if the source is a symbolic link, because the content behind it is not stored. */
export function linkWarning ({ path, isLink }: Source): string {
  if (isLink !== true) return ''
  let advice: string
  try {
    const target = realpathSync.native(onDisk(path))
    advice = `To store its target, add ${statSync(target).isDirectory() ? '-r ' : ''}${quoted(target)}`
  } catch (error) {
    advice = `Its target cannot be read: ${reasonOf(error)}`
  }
  return `warning: ${printable(`${path.toWellFormed()} is a symbolic link, so only the link was stored. ${advice}`)}\n`
}

/**
 * Validates and deduplicates the paths before anything is sent. Rejects different files with the same name, because the
 * wrapping directory could hold only one of them. The path `-` means stdin, which is uploaded under the name
 * `stdinName`.
 */
export async function sourcesOf (
  paths: readonly string[],
  options: SourceOptions
): Promise<readonly Source[]> {
  const sources = new Map<string, Source>()
  for (const path of paths) {
    const source = await sourceOf(path, options)
    const other = sources.get(source.name)
    if (other === undefined) sources.set(source.name, source)
    else if (!await isSame(other, source)) {
      throw new UsageError(
        `${shown(other)} and ${
          shown(source)
        } are both named ${source.name.toWellFormed()}, so they cannot share a directory. Rename one, or add them separately`
      )
    }
  }
  return [...sources.values()]
}

function stdinOf ({ allowKeys }: Source): AsyncIterable<Uint8Array> {
  const content = bytesOf('stdin', process.stdin)
  return allowKeys === true ? content : withoutIdentity(content, () => keyRefusal('stdin'))
}

/** Yields the upload entries of all sources. */
export async function* entriesOf (
  sources: readonly Source[],
  signal: AbortSignal,
  options?: ReadOptions
): AsyncGenerator<UploadEntry> {
  for (const source of sources) {
    const { path, name, local } = source
    if (local !== undefined) yield* local.entries(name, options)
    else if (path === '-') yield { kind: 'file', path: name, content: stdinOf(source) }
    else yield await fromUrl(path, name, signal)
  }
}

/** Returns the total size in bytes, or undefined if a source is stdin or a URL. */
export async function sizeOf (
  sources: readonly Source[],
  uploadedBytes = ({ bytes }: Totals): number => bytes
): Promise<number | undefined> {
  const locals = sources.flatMap(({ local }) => local ?? [])
  if (locals.length < sources.length) return undefined
  let size = 0
  for (const local of locals) size += uploadedBytes(await local.totals())
  return size
}
