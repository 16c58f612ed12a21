/** Checks the content of a shared version: it must have no unexpected dotfiles, and a site must have valid redirects. */
import * as dagPb from '@ipld/dag-pb'
import type { CID } from 'multiformats/cid'
import type { AddEntry } from '../../../adder/adder.ts'
import { bufferUpTo } from '../../../adder/small-file.ts'
import { segmentsOf } from '../../../adder/tree.ts'
import { type AbortOptions, errorText } from '../../../component.ts'
import { CodedError } from '../../../error-codes.ts'
import { PinRefusedError } from '../../../errors.ts'
import { readContent } from '../../../ipfs/dag/content-reader.ts'
import { nodeOf } from '../../../ipfs/dag/dag-walk.ts'
import type { BlockGet } from '../../../ipfs/dag/resolve.ts'
import { unixFsNode } from '../../../ipfs/dag/unixfs-node.ts'
import { sitePrefix } from '../../../names/syntax.ts'
import { maxRedirectsSize, parseRedirects } from '../../../sharing/redirects.ts'

/** Reads a `_redirects` file, and throws if the gateway could not use it. */
async function validRedirects (content: AsyncIterable<Uint8Array>): Promise<Uint8Array> {
  const buffered = await bufferUpTo(maxRedirectsSize, content)
  // The parser reports the size limit for any input that exceeds it.
  const bytes = buffered instanceof Uint8Array ? buffered : new Uint8Array(maxRedirectsSize + 1)
  try {
    parseRedirects(bytes)
    return bytes
  } catch (cause) {
    throw new PinRefusedError(errorText(cause), { cause })
  }
}

async function* once (bytes: Uint8Array): AsyncGenerator<Uint8Array> {
  yield bytes
}

export class SharedContentCheck {
  /** The names of the dotfiles and dot folders that the content may have. */
  readonly allowed: readonly string[]
  readonly #isSite: boolean
  readonly #visited = new Set<string>()

  constructor (name: string, allowed: readonly string[]) {
    this.allowed = allowed
    this.#isSite = name.startsWith(sitePrefix)
  }

  /** Checks the entries of an upload, each before its content is stored. */
  async *entries (entries: AsyncIterable<AddEntry>): AsyncGenerator<AddEntry> {
    for await (const entry of entries) {
      const path = segmentsOf(entry.path).join('/')
      this.#checkPath(path)
      yield entry.kind === 'file' && this.#isRedirects(path)
        ? { kind: 'file', path, content: once(await validRedirects(entry.content)) }
        : entry
    }
  }

  /** Checks content that the cluster already stores, and that the version has at `path`. */
  async stored (path: string, cid: CID, blockGet: BlockGet, options: AbortOptions): Promise<void> {
    const stack = [{ path, cid }]
    for (let next = stack.pop(); next !== undefined; next = stack.pop()) {
      this.#checkPath(next.path)
      if (this.#isRedirects(next.path)) {
        const file = await readContent(next.cid.toString(), blockGet, options)
        if (file.kind === 'file') await validRedirects(file.content())
      }
      if (next.cid.code !== dagPb.code || this.#visited.has(nodeOf(next.cid))) continue
      this.#visited.add(nodeOf(next.cid))
      const node = unixFsNode(next.cid, await blockGet(next.cid, options))
      if (node.kind !== 'directory' && node.kind !== 'shard') continue
      for (const link of node.links) {
        // A link to another shard of the same directory has no name after its prefix.
        const name = node.kind === 'shard' ? link.name.slice(node.prefixLength) : link.name
        stack.push({ cid: link.cid, path: [next.path, name].filter((part) => part !== '').join('/') })
      }
    }
  }

  #isRedirects (path: string): boolean {
    return this.#isSite && path === '_redirects'
  }

  #checkPath (path: string): void {
    const hidden = segmentsOf(path).find((name) => name.startsWith('.') && !this.allowed.includes(name))
    if (hidden === undefined) return
    const quoted = (text: string): string => JSON.stringify(text.toWellFormed())
    throw new CodedError(
      `a shared version must not contain ${quoted(path)}, because it is hidden. Remove it, or use --allow-hidden ${
        quoted(hidden)
      }`,
      { errorCode: 'hidden_file' }
    )
  }
}
