/** Resolves the content that a user wants to share, and finds the shared pins and links that already open it. */
import * as dagPb from '@ipld/dag-pb'
import type { CID } from 'multiformats/cid'
import { withTimeout } from '../../base/async/signals.ts'
import type { AbortOptions } from '../../base/component.ts'
import { timeSince } from '../../base/component.ts'
import { CodedError, errorCodeOf } from '../../base/error-codes.ts'
import type { Store } from '../../base/store/store.ts'
import { walkDag } from '../../content/ipfs/dag/dag-walk.ts'
import { pathsBelow } from '../../content/ipfs/dag/folder-paths.ts'
import { resolvePath } from '../../content/ipfs/dag/resolve.ts'
import { unixFsNode } from '../../content/ipfs/dag/unixfs-node.ts'
import { type HiddenPaths, isHiddenName } from '../../content/sites/hidden-files.ts'
import { isVersion } from '../../content/versions/record.ts'
import { blockKey, mayHaveLinks } from '../../model/blocks/block.ts'
import type { Pin } from '../../model/pin/pin.ts'
import { BlockIndex } from './block-index.ts'
import { clusterReader, type ClusterReaderComponents } from './cluster-reader.ts'
import { type Entries, type Relation, relationOf } from './content-relation.ts'
import type { Access, PublicContent } from './public-content.ts'

export interface ExposureComponents extends ClusterReaderComponents {
  readonly content: Pick<PublicContent, 'markedAccess' | 'roots'>
  readonly store: Store
}

export interface SharedParents {
  /** For each requested CID, a shared pin that contains it. */
  readonly pins: ReadonlyArray<Pin | undefined>
  /** The number of shared pins that could not be searched. */
  readonly unchecked: number
}

/** A file or folder in a pin. */
export interface PinnedContent {
  readonly pin: Pin
  readonly content: CID
}

export interface Comparison<Target, Other> {
  /** The pairs that have content in common. `relation` is that of `other` to `target`. */
  readonly related: ReadonlyArray<{ readonly target: Target, readonly other: Other, readonly relation: Relation }>
  /** The others that may also be related to a further target, because not all folders were read. */
  readonly unchecked: readonly Other[]
}

/** The time limit for each search of many folders, in ms. */
const searchTimeout = 20_000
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
      return {
        path,
        content: await resolvePath(`/ipfs/${pin.cid}/${path}`, clusterReader(this.#components, pin), options)
      }
    } catch (error) {
      if (errorCodeOf(error) === 'path_not_found') return { path }
      throw error
    }
  }

  /** Returns the first hidden files and folders below `content`. The search ends early at an unreadable folder. */
  async hiddenPaths (pin: Pin, content: CID, options: AbortOptions): Promise<HiddenPaths> {
    const paths: string[] = []
    const isHidden = (path: string): boolean => isHiddenName(path.slice(path.lastIndexOf('/') + 1))
    if (pin.maxDepth >= 0 && pin.type !== 'meta-pin') return { paths, isComplete: true }
    try {
      await withTimeout(this.#components.clock, searchTimeout, options, async ({ signal }) => {
        const walk = { signal, enters: (path: string) => !isHidden(path) }
        for await (
          const { path } of pathsBelow({ path: '', cid: content }, clusterReader(this.#components, pin), walk)
        ) {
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
        const access = await content.markedAccess(root, 'shared', options)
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
      const visit = (key: string): void => void (found.has(key) && found.set(key, pin))
      if (!await this.#walk({ pin, content: root }, visit, startedAt, options)) unchecked++
    }
    // Read the index only now, so that it includes every pin that the loop above skipped as already indexed.
    const pins = await Promise.all(
      cids.map(async (cid) => (await content.markedAccess(cid, 'shared', options))?.pin ?? found.get(blockKey(cid)))
    )
    return { pins, unchecked }
  }

  /** Finds the `others` that have content of a target. They are read in order, until the time limit is reached. */
  async compare<Target extends PinnedContent, Other extends PinnedContent> (
    targets: readonly Target[],
    others: readonly Other[],
    options: AbortOptions
  ): Promise<Comparison<Target, Other>> {
    const { clock } = this.#components
    const related: Array<Comparison<Target, Other>['related'][number]> = []
    const unchecked: Other[] = []
    const wanted = new Map<Target, Entries>()
    let startedAt = clock.now()
    for (const target of others.length === 0 ? [] : targets) {
      wanted.set(target, await this.#entriesOf(target, startedAt, options))
    }
    startedAt = clock.now()
    for (const group of wanted.size === 0 ? [] : Map.groupBy(others, ({ content }) => content.toString()).values()) {
      let entries: Entries | undefined
      for (const other of group) {
        if (entries?.isComplete !== true) entries = await this.#entriesOf(other, startedAt, options)
        let isChecked = true
        for (const [target, ofTarget] of wanted) {
          const relation = relationOf(entries, ofTarget)
          if (relation !== undefined) related.push({ target, other, relation })
          else isChecked &&= entries.isComplete && ofTarget.isComplete
        }
        if (!isChecked) unchecked.push(other)
      }
    }
    return { related, unchecked }
  }

  async #entriesOf (item: PinnedContent, startedAt: number, options: AbortOptions): Promise<Entries> {
    const root = blockKey(item.content)
    const all = new Set([root])
    const isRecursive = item.pin.maxDepth < 0 || item.pin.type === 'meta-pin'
    return { root, all, isComplete: !isRecursive || await this.#walk(item, (key) => all.add(key), startedAt, options) }
  }

  /**
   * Calls `visit` with the `blockKey` of the content, and of each file and folder in it. Returns false if a folder could
   * not be read, or if the search that began at `startedAt` has reached its time limit.
   */
  async #walk (
    { pin, content }: PinnedContent,
    visit: (key: string) => void,
    startedAt: number,
    options: AbortOptions
  ): Promise<boolean> {
    const read = clusterReader(this.#components, pin)
    try {
      await walkDag(content, async (cid, abort) => {
        visit(blockKey(cid))
        if (!mayHaveLinks(cid)) return undefined
        if (timeSince(this.#components.clock, startedAt) > searchTimeout) throw new Error('the search takes too long')
        const bytes = await read(cid, abort)
        return cid.code === dagPb.code && unixFsNode(cid, bytes).kind === 'file' ? undefined : bytes
      }, { ...options, maxDepth: -1, concurrency: 8 })
      return true
    } catch {
      options.signal?.throwIfAborted()
      return false
    }
  }
}
