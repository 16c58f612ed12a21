/** Resolves the content that a user wants to share, and finds the shared pins that already make it public. */
import * as dagPb from '@ipld/dag-pb'
import type { CID } from 'multiformats/cid'
import { withTimeout } from '../../base/async/signals.ts'
import type { AbortOptions, Clock } from '../../base/component.ts'
import { timeSince } from '../../base/component.ts'
import { CodedError, errorCodeOf } from '../../base/error-codes.ts'
import type { Store } from '../../base/store/store.ts'
import { walkDag } from '../../content/ipfs/dag/dag-walk.ts'
import { pathsBelow } from '../../content/ipfs/dag/folder-paths.ts'
import type { BlockGet } from '../../content/ipfs/dag/resolve.ts'
import { resolvePath } from '../../content/ipfs/dag/resolve.ts'
import { unixFsNode } from '../../content/ipfs/dag/unixfs-node.ts'
import { isVersion } from '../../content/versions/record.ts'
import type { MemberBlocks } from '../../model/blocks/block-sources.ts'
import { blockKey, inlineBlock, mayHaveLinks } from '../../model/blocks/block.ts'
import type { IpfsConnector } from '../../model/blocks/connector.ts'
import type { Pin } from '../../model/pin/pin.ts'
import { BlockIndex } from './block-index.ts'
import type { Access, PublicContent } from './public-content.ts'

export interface ExposureComponents {
  readonly connector: Pick<IpfsConnector, 'blockGetLocal'>
  readonly clock: Clock
  readonly content: Pick<PublicContent, 'access' | 'roots'>
  readonly members: Pick<MemberBlocks, 'fetchNow'>
  readonly store: Store
}

export interface SharedParents {
  /** For each requested CID, a shared pin that contains it. */
  readonly pins: ReadonlyArray<Pin | undefined>
  /** The number of shared pins that could not be searched. */
  readonly unchecked: number
}

export interface HiddenPaths {
  readonly paths: readonly string[]
  readonly isComplete: boolean
}

/** The time limits for reading one block, for searching all shared pins, and for searching for dotfiles, in ms. */
const blockTimeout = 10_000
const searchTimeout = 20_000
const hiddenTimeout = 5000
const maxHidden = 10

const invalid = (message: string): Error => new CodedError(message, { errorCode: 'invalid_request' })

export class Exposure {
  readonly #components: ExposureComponents
  readonly #index: BlockIndex

  constructor (components: ExposureComponents) {
    this.#components = components
    this.#index = new BlockIndex(components.store, components.connector)
  }

  /**
   * Resolves a path within a pin. Returns the normalized path and, if it exists, its CID. If the pin is a version of a
   * name, the path must be inside the version's folder `content`.
   */
  async resolve (pin: Pin, given: string, options: AbortOptions): Promise<{ path: string, content?: CID }> {
    const segments = given.split('/').filter((segment) => segment !== '')
    if (isVersion(pin) && (segments[0] ??= 'content') !== 'content') {
      throw invalid('a path in a version of a name must begin with "content"')
    }
    const path = segments.join('/')
    if (path !== '' && pin.maxDepth >= 0 && pin.type !== 'meta-pin') {
      throw invalid('this pin is not recursive, so the files inside it are not stored')
    }
    try {
      return { path, content: await resolvePath(`/ipfs/${pin.cid}/${path}`, this.#readerOf(pin), options) }
    } catch (error) {
      if (errorCodeOf(error) === 'path_not_found') return { path }
      throw error
    }
  }

  /**
   * Returns the first dotfiles and dot folders below `content`, other than `.well-known`. `isComplete` is false if the
   * search took too long, or a folder could not be read.
   */
  async hiddenPaths (pin: Pin, content: CID, options: AbortOptions): Promise<HiddenPaths> {
    const paths: string[] = []
    const isHidden = (path: string): boolean => /(?:^|\/)\.(?!well-known$)[^/]*$/.test(path)
    try {
      await withTimeout(this.#components.clock, hiddenTimeout, options, async ({ signal }) => {
        const walk = { signal, enters: (path: string) => !isHidden(path) }
        for await (const { path } of pathsBelow({ path: '', cid: content }, this.#readerOf(pin), walk)) {
          if (isHidden(path) && paths.push(path.toWellFormed()) === maxHidden) break
        }
      })
      return { paths, isComplete: true }
    } catch {
      options.signal?.throwIfAborted()
      return { paths, isComplete: false }
    }
  }

  /** Yields the shared pins, each with the CID under which it is public. */
  async *sharedPins (options: AbortOptions): AsyncGenerator<Access & { readonly root: CID }> {
    const { content } = this.#components
    for await (const roots of content.roots('shared', options)) {
      for (const root of roots) {
        const access = await content.access(root, 'shared', options)
        if (access !== undefined) yield { ...access, root }
      }
    }
  }

  /**
   * Finds a shared pin that contains each CID. Uses the block index, and reads the folders of the shared pins that this
   * peer has not indexed.
   */
  async sharedParents (cids: readonly CID[], options: AbortOptions): Promise<SharedParents> {
    const { content, clock } = this.#components
    const found = new Map<string, Pin | undefined>(cids.map((cid) => [blockKey(cid), undefined]))
    const startedAt = clock.now()
    let unchecked = 0
    for await (const { root, pin, followsLinks } of this.sharedPins(options)) {
      // Skip the pins that the index covers. Always walk a sharded file, because its index has only the blocks that
      // were requested so far.
      if (!followsLinks || (pin.type !== 'meta-pin' && await this.#index.has(pin))) continue
      const read = this.#readerOf(pin)
      await walkDag(root, async (cid, abort) => {
        if (found.has(blockKey(cid))) found.set(blockKey(cid), pin)
        if (!mayHaveLinks(cid)) return undefined
        if (timeSince(clock, startedAt) > searchTimeout) throw new Error('the search takes too long')
        const bytes = await read(cid, abort)
        return cid.code === dagPb.code && unixFsNode(cid, bytes).kind === 'file' ? undefined : bytes
      }, { ...options, maxDepth: -1, concurrency: 8 }).catch(() => unchecked++)
      options.signal?.throwIfAborted()
    }
    // Read the index only now, so that it includes every pin that the loop above skipped as already indexed.
    const pins = await Promise.all(
      cids.map(async (cid) => (await content.access(cid, 'shared', options))?.pin ?? found.get(blockKey(cid)))
    )
    return { pins, unchecked }
  }

  /**
   * Returns a function that reads blocks only from the cluster, because a request to the public network would reveal a
   * private CID.
   */
  #readerOf ({ allocations: from }: Pin): BlockGet {
    const { connector, members, clock } = this.#components
    return async (cid, options) =>
      await withTimeout(clock, blockTimeout, options, async ({ signal }, onBytes) => {
        const bytes = inlineBlock(cid) ?? await connector.blockGetLocal(cid, { signal })
          ?? await members.fetchNow(cid, { signal, onBytes, from })
        if (bytes !== undefined) return bytes
        throw new CodedError('no reachable machine has this folder. Try again later', {
          errorCode: 'content_unavailable'
        })
      })
  }
}
