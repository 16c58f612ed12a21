/** Finds the items that the argument of `pinswarm ls` selects, and searches folders. */
import { cancelNode } from '../../../../src/api/client/content.ts'
import { formatCount, plural } from '../../../../src/api/overview/format.ts'
import { mapInOrder } from '../../../../src/base/async/concurrently.ts'
import { toArray } from '../../../../src/base/async/to-array.ts'
import { errorText } from '../../../../src/base/component.ts'
import { readContentName } from '../../../../src/base/encoding/content-name.ts'
import { printable } from '../../../../src/base/encoding/printable.ts'
import { folded } from '../../../../src/model/pin/name-matching.ts'
import { meets } from '../../../../src/model/pin/selection.ts'
import {
  enclosingPin,
  firstSegment,
  isEncrypted,
  type NamedPin,
  namedPins,
  pinOf,
  storedPath,
  type Target
} from '../../../client/named-pins.ts'
import { targetSource } from '../../../client/target-source.ts'
import { isForbidden, ownNames, usesUploadToken } from '../../../client/upload-token.ts'
import { backupFlags } from '../backup/backup-flags.ts'
import { type CommandContext, text, toggle } from '../command.ts'
import { namesIdentityFlag } from '../decrypt-flags.ts'
import { searchTimeout, timeoutOf } from '../flags/duration.ts'
import { parseTarget } from '../ids.ts'
import {
  asReadable,
  explainMissing,
  isName,
  matchNames,
  publishedPrefix,
  resolveReadable,
  targetOf
} from '../lookup/resolve.ts'
import { isInteractive, statusLine } from '../progress/progress.ts'
import { collator, type Item, itemsOf, ownItem } from './items.ts'

export const flags = {
  search: text('text', 'only names that contain this text, in any letter case', 's'),
  recursive: toggle('also list or search everything inside folders', 'r'),
  ...namesIdentityFlag,
  searchTimeout,
  ...backupFlags
} as const
export type Context = CommandContext<typeof flags>

const kinds = { file: 'file', raw: 'file', directory: 'folder', symlink: 'symlink' } as const

/** Lists the pins whose names start with a text that the user has typed. */
async function pinsBelow (context: Context, namePrefix: string): Promise<NamedPin[]> {
  const pins: NamedPin[] = []
  for await (const pin of namedPins(context, { namePrefix: firstSegment(namePrefix) })) {
    if (meets({ namePrefix }, { name: pin.name, metadata: null })) pins.push(pin)
  }
  return pins
}

export class Listing {
  /** The number of folders that could not be read. */
  failures = 0
  readonly #context: Context
  readonly #line: ReturnType<typeof statusLine> | undefined
  #isDrawn = false
  /** The number of folders that were read. */
  #folders = 0
  /** The start of the progress line, which counts the pins that have been searched. */
  #position = ''
  readonly #search: string

  constructor (context: Context) {
    this.#context = context
    this.#search = folded(context.flags.search)
    this.#line = isInteractive() ? statusLine(context.err) : undefined
  }

  showProgress (): void {
    this.#line?.update(`${this.#position}${plural(this.#folders, 'folder')} read. Ctrl-C shows the results so far.`)
    this.#isDrawn = true
  }

  /** Erases the progress line, so that other output can be printed. */
  clear (): void {
    if (this.#isDrawn) this.#line?.clear()
    this.#isDrawn = false
  }

  /** Lists the items that `argument` selects, or all pins if there is no argument. */
  async *of (argument: string | undefined): AsyncGenerator<Item> {
    try {
      yield* this.#ofCluster(argument)
    } catch (error) {
      const hasName = argument === undefined || isName(argument)
      if (!isForbidden(error) || !hasName || !await usesUploadToken(this.#context, 'users/')) throw error
      yield* this.#ofAccount(argument)
    }
  }

  /** Lists the names of an upload token, or the contents of one. */
  async *#ofAccount (argument: string | undefined): AsyncGenerator<Item> {
    const context = this.#context
    if (argument === undefined) {
      const pins = await toArray(ownNames(context))
      return yield* this.#items(await toArray(mapInOrder(pins, async (pin) => await ownItem(context, pin))))
    }
    for (const target of await resolveReadable(context, [argument])) {
      if (target.pin === undefined) continue
      const isInside = target.path !== storedPath(target.pin)
      yield* this.#target(await ownItem(context, target.pin), target, argument, isInside)
    }
  }

  async *#ofCluster (argument: string | undefined): AsyncGenerator<Item> {
    const context = this.#context
    if (argument === undefined) {
      const pins: NamedPin[] = []
      for await (const pin of namedPins(context)) if (context.flags.recursive || this.#matches(pin.name)) pins.push(pin)
      return yield* this.#pins(pins)
    }
    const name = argument.replace(/\/+$/, '')
    const match = (await matchNames(context, [argument].filter(isName))).get(argument)
    if (match !== undefined && match.pins.length > 1 && match.segments.length === 0 && this.#search === '') {
      yield* this.#pins(match.pins)
      return context.err('Several files have this name. Select one by its name in this list.\n')
    }
    if (match?.pins.length === 0) {
      const below = await pinsBelow(context, `${name}/`)
      if (`${name}/`.startsWith(publishedPrefix)) {
        const pins = await pinsBelow(context, `${name}/`.slice(publishedPrefix.length))
        for (const pin of pins) if (pin.published !== undefined) below.push(pin)
      }
      if (below.length > 0) return yield* this.#pins(below)
    }
    const given = match === undefined ? { path: parseTarget(argument) } : targetOf(context, argument, match)
    const target = await asReadable(context, given, timeoutOf(context.flags))
    const { root, segments } = readContentName(target.path)
    const isInside = (match?.segments ?? segments).length > 0
    const [found] = await itemsOf(context, [target.pin ?? await pinOf(context, root)])
    if (found !== undefined) yield* this.#target(found, target, argument, isInside)
  }

  /** Lists the entries of the folder that `argument` selects in the pin `found`, or else the file itself. */
  async *#target (found: Item, target: Target, argument: string, isInside: boolean): AsyncGenerator<Item> {
    const context = this.#context
    const name = argument.replace(/\/+$/, '')
    const pin = enclosingPin(target)
    const item: Item = { ...found, name, pin, ...isEncrypted(pin) && { encrypted: true } }
    let file: Item | undefined = item
    try {
      if (isInside || mayBeFolder(item)) {
        file = yield* this.#open(item, target.path, context.flags.recursive || this.#search !== '')
      }
    } catch (error) {
      if (isInside || target.pin === undefined) explainMissing(error, target, argument)
      // Report the error, but still list the pin itself, because its row shows whether it has a reachable copy.
      this.#fail(item, error)
    }
    if (file !== undefined && this.#matches(name)) yield file
  }

  #matches (name: string): boolean {
    return this.#search === '' || folded(name).includes(this.#search)
  }

  async *#pins (pins: readonly NamedPin[]): AsyncGenerator<Item> {
    yield* this.#items(await itemsOf(this.#context, pins))
  }

  async *#items (items: readonly Item[]): AsyncGenerator<Item> {
    for (const [index, item] of items.entries()) {
      this.#position = `${formatCount(index)} of ${plural(items.length, 'item')}, `
      if (this.#matches(item.name)) yield item
      if (this.#context.flags.recursive && mayBeFolder(item)) yield* this.#descend(item)
    }
  }

  /** Lists everything below a folder. If a folder cannot be read, reports the error and continues. */
  async *#descend (folder: Item): AsyncGenerator<Item> {
    try {
      yield* this.#open(folder, folder.own?.path ?? folder.cid, true)
    } catch (error) {
      this.#fail(folder, error)
    }
  }

  #fail ({ name }: Item, error: unknown): void {
    this.#context.signal.throwIfAborted()
    this.clear()
    this.#context.err(`${printable(`cannot read the content of ${name}: ${errorText(error)}`)}\n`)
    this.failures++
  }

  /** Yields the entries of a folder. If `path` is not a folder, yields nothing and returns the item for `path`. */
  async *#open (item: Item, path: string, isRecursive: boolean): AsyncGenerator<Item, Item | undefined> {
    const { signal } = this.#context
    const node = await targetSource(this.#context, { pin: item.pin, reader: item.own?.reader }).node(path, {
      signal,
      timeout: timeoutOf(this.#context.flags)
    })
    if (node.kind !== 'directory') {
      await cancelNode(node)
      const size = node.kind === 'file' && node.size !== undefined ? Number(node.size) : null
      return { ...item, cid: node.cid, kind: node.kind, size }
    }
    const entries = await toArray(node.entries)
    this.#folders++
    for (const { name, cid, type, size } of entries.sort((one, other) => collator.compare(one.name, other.name))) {
      const isFolder = type === 'directory'
      const entry = {
        ...item,
        name: `${item.name}/${name}`,
        cid,
        kind: kinds[type],
        size: isFolder ? null : Number(size),
        ...item.own && { own: { ...item.own, path: `${path}/${name}` } }
      }
      if (this.#matches(name)) yield entry
      if (isFolder && isRecursive) yield* this.#descend(entry)
    }
    return undefined
  }
}

const mayBeFolder = ({ kind }: Item): boolean => kind === 'folder' || kind === null
