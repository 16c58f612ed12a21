/**
 * Checks the content of a shared version. It must have no unexpected dotfiles, no `identity.json` with the private key
 * of a peer, and no `_headers` file that asks for a password. A site must also have valid redirects. An uploaded file
 * must not hold an age private key. Stored files are not searched for one, because that would read all of them.
 */
import type { CID } from 'multiformats/cid'
import { bufferUpTo } from '../../base/async/buffer-up-to.ts'
import { type AbortOptions, errorText } from '../../base/component.ts'
import { portableWord } from '../../base/encoding/shell-words.ts'
import { CodedError } from '../../base/error-codes.ts'
import type { AddEntry } from '../../content/adder/adder.ts'
import { segmentsOf } from '../../content/adder/tree.ts'
import { identitiesIn, withoutIdentity } from '../../content/encryption/find-identities.ts'
import { readContent } from '../../content/ipfs/dag/content-reader.ts'
import { pathsBelow } from '../../content/ipfs/dag/folder-paths.ts'
import type { BlockGet } from '../../content/ipfs/dag/resolve.ts'
import { headersFile, withoutPassword } from '../../content/sites/headers.ts'
import { isHiddenName } from '../../content/sites/hidden-files.ts'
import { maxRedirectsSize, parseRedirects } from '../../content/sites/redirects.ts'
import { UnshareableError } from '../../content/sites/unshareable.ts'
import { sitePrefix } from '../../content/versions/syntax.ts'

const quoted = (path: string): string => JSON.stringify(path.toWellFormed())

const exposesKey = (file: string): Error =>
  new UnshareableError(
    `sharing would make the age private key in ${file} public. Leave out that file, or use --allow-keys`
  )

/** Yields the content of a `_redirects` file, and throws if the gateway could not use it. */
async function* validRedirects (content: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const buffered = await bufferUpTo(maxRedirectsSize, content)
  // An oversized file is replaced by a buffer just over the limit, so that the parser reports its size error.
  const bytes = buffered instanceof Uint8Array ? buffered : new Uint8Array(maxRedirectsSize + 1)
  try {
    parseRedirects(bytes)
  } catch (cause) {
    throw new UnshareableError(errorText(cause), { cause })
  }
  yield bytes
}

/** The number of bytes at the start of `identity.json` that are searched for a private key. */
const identityStart = 4096

/** Yields the content of an `identity.json` file, and throws if it has the private key of a peer. */
async function* withoutPrivateKey (content: AsyncIterable<Uint8Array>, path: string): AsyncGenerator<Uint8Array> {
  let start = ''
  for await (const chunk of content) {
    start += new TextDecoder().decode(chunk.subarray(0, Math.max(0, identityStart - start.length)))
    if (start.includes('"private_key"')) {
      throw new UnshareableError(`sharing would make the private key in ${quoted(path)} public. Leave out that file`)
    }
    yield chunk
  }
}

/** Passes the content of a file through unchanged, and throws if the content is not allowed. */
type FileCheck = (content: AsyncIterable<Uint8Array>) => AsyncIterable<Uint8Array>

export class SharedContentCheck {
  /** The names of the dotfiles and dot folders that the content may have. */
  readonly allowed: readonly string[]
  readonly #isSite: boolean
  readonly #allowsKeys: boolean

  constructor (name: string, allowed: readonly string[], allowsKeys = false) {
    this.#allowsKeys = allowsKeys
    this.allowed = allowed
    this.#isSite = name.startsWith(sitePrefix)
  }

  /** Checks the entries of an upload, each before its content is stored. */
  async *entries (entries: AsyncIterable<AddEntry>): AsyncGenerator<AddEntry> {
    for await (const entry of this.withoutKeys(entries)) {
      const path = segmentsOf(entry.path).join('/')
      this.path(path)
      const check = this.checkOf(path)
      yield entry.kind === 'file' && check !== undefined
        ? { ...entry, content: check(entry.content), whole: undefined }
        : entry
    }
  }

  /** Checks only that the files of an upload hold no age private key. */
  async *withoutKeys (entries: AsyncIterable<AddEntry>): AsyncGenerator<AddEntry> {
    for await (const entry of entries) {
      const refusal = (): Error => exposesKey(entry.path === '' ? 'the file' : quoted(entry.path))
      yield entry.kind === 'file' && !this.#allowsKeys
        ? { ...entry, content: withoutIdentity(entry.content, refusal), whole: undefined }
        : entry
    }
  }

  /** Checks that a block of a CAR file holds no age private key. */
  block (bytes: Uint8Array): void {
    if (!this.#allowsKeys && identitiesIn(bytes).length > 0) throw exposesKey('one of the files')
  }

  /** Checks content that the cluster already stores. `path` is the location of that content in the new version. */
  async stored (path: string, cid: CID, blockGet: BlockGet, options: AbortOptions): Promise<void> {
    for await (const entry of pathsBelow({ path, cid }, blockGet, options)) {
      this.path(entry.path)
      const check = this.checkOf(entry.path)
      if (check === undefined) continue
      const file = await readContent(entry.cid.toString(), blockGet, options)
      if (file.kind === 'file') { for await (const _ of check(file.content())); }
    }
  }

  /** Throws if a path has a hidden name that is not allowed. */
  path (path: string): void {
    const hidden = segmentsOf(path).find((name) => isHiddenName(name) && !this.allowed.includes(name))
    if (hidden === undefined) return
    // The shell of the client is unknown here.
    const argument = portableWord(hidden) === undefined ? 'NAME' : `"${hidden}"`
    throw new CodedError(
      `a shared version must not contain ${
        quoted(path)
      }, because it is hidden. Remove it, or use --allow-hidden ${argument}`,
      { errorCode: 'hidden_file' }
    )
  }

  /** Returns the check for the content of the file at a path, or undefined if any content is allowed. */
  checkOf (path: string): FileCheck | undefined {
    if (path === headersFile) return withoutPassword
    if (path === '_redirects' && this.#isSite) return validRedirects
    // A key is refused in every folder, because an edit can put or move it anywhere.
    return `/${path}`.endsWith('/identity.json') ? (content) => withoutPrivateKey(content, path) : undefined
  }
}
