/** `pinswarm ls`. */
import { accountClient } from '../../../../src/api/client/account.ts'
import { clientOf } from '../../../../src/api/client/client-of.ts'
import { checkFiles } from '../../../../src/api/client/verdict.ts'
import { healthApi } from '../../../../src/api/definitions/health.ts'
import { replicationApi } from '../../../../src/api/definitions/replication.ts'
import { formatBytes, formatCount, plural } from '../../../../src/api/overview/format.ts'
import { stateTexts } from '../../../../src/api/overview/phrases.ts'
import { mapInOrder } from '../../../../src/base/async/concurrently.ts'
import { toArray } from '../../../../src/base/async/to-array.ts'
import { errorText } from '../../../../src/base/component.ts'
import { readContentName } from '../../../../src/base/encoding/content-name.ts'
import { printable } from '../../../../src/base/encoding/printable.ts'
import { type InventoryFile, maxCheckedFiles } from '../../../../src/features/repair/inventory/report.ts'
import { folded } from '../../../../src/model/pin/name-matching.ts'
import { backupFlags, readingBackup } from '../backup/backup-flags.ts'
import { command, type CommandContext, isForPerson, text, toggle } from '../command.ts'
import { sourceOf } from '../content-source.ts'
import { searchTimeout, timeoutOf } from '../flags/duration.ts'
import { formatDate, table } from '../format/table.ts'
import { parseTarget } from '../ids.ts'
import { type NamedPin, namedPins, pinOf, storedPath } from '../lookup/named-pins.ts'
import {
  asStored,
  explainMissing,
  isName,
  matchNames,
  publishedPrefix,
  resolveReadable,
  selectorsOf,
  type Target,
  targetOf
} from '../lookup/resolve.ts'
import { isForbidden, nameReader, ownNames, usesUploadToken } from '../lookup/upload-token.ts'
import { PartlyFailedError } from '../many.ts'
import { unlessUnsupported } from '../overview.ts'
import { isInteractive, statusLine } from '../progress/progress.ts'

const flags = {
  search: text('text', 'only names that contain this text, in any letter case', 's'),
  recursive: toggle('also list or search everything inside folders', 'r'),
  searchTimeout,
  ...backupFlags
} as const
type Context = CommandContext<typeof flags>

/** A pin, or an entry inside a pin. An entry inherits the copy count and the date of its pin. */
interface Item {
  /** The displayed name, which other commands accept as an argument to select this item. */
  readonly name: string
  readonly cid: string
  readonly kind: InventoryFile['kind'] | 'symlink'
  readonly size: number | null
  readonly stored: InventoryFile | undefined
  readonly time: number
  /** The CID of the version, if the item is part of a published name. */
  readonly version?: string | undefined
  /** The number of versions that conflict with the current one, if the item is part of that current version. */
  readonly conflicts?: number | undefined
  /** Set if the item is part of an encrypted version. Its size is then that of the ciphertext. */
  readonly encrypted?: true
  /** Set with an upload token, which learns the state of its names but not their copies, and cannot read by CID. */
  readonly own?: { readonly state: InventoryFile['state'], readonly reader: Target['reader'], readonly path: string }
}

const kinds = { file: 'file', raw: 'file', directory: 'folder', symlink: 'symlink' } as const
/** The number of rows that are aligned and printed together. */
const pageSize = 10_000
/** The interval in ms at which the progress of a search through folders is shown. */
const progressInterval = 500
const collator = new Intl.Collator(undefined, { numeric: true })

interface RowFormat {
  /** True on a terminal, where encrypted items are marked. */
  readonly marks: boolean
  readonly isBackup: boolean
}

function rowOf (
  { name, kind, size, stored, time, conflicts = 0, encrypted, own }: Item,
  { marks, isBackup }: RowFormat
): readonly string[] {
  const { state = own?.state ?? 'unknown', copies = 0, minimum = 0, single_host: isSingleHost = false } = stored ?? {}
  const mark = marks && encrypted === true ? ['encrypted'] : []
  return [
    kind === 'folder' ? `${name}/` : name,
    size === null ? '-' : formatBytes(size),
    stored === undefined ? '-' : copies < minimum ? `${copies} of ${minimum}` : String(copies),
    [
      state === 'safe' && copies === 1 ? 'one copy' : stateTexts[state],
      ...isSingleHost ? ['one computer'] : [],
      ...conflicts > 0 ? ['conflict'] : [],
      ...mark
    ].join(', '),
    // The list of a backup has no column for the state.
    [formatDate(time), ...isBackup ? mark : []].join(', ')
  ]
}

async function noFilesText ({ client, signal, program }: Context): Promise<string> {
  const sync = await unlessUnsupported(clientOf(healthApi, client, { signal }).sync())
  return sync?.lostChanges === true
    ? `The list of files is empty, but it has lost changes. For the remedy, run: ${program} health replication\n`
    : `No files yet. To add one, run: ${program} add FILE\n`
}

/** Returns the inventory entries of these pins. The whole inventory is read only for many pins. */
async function filesOf (
  { client, signal }: Pick<Context, 'client' | 'signal'>,
  pins: readonly NamedPin[]
): Promise<ReadonlyMap<string, InventoryFile>> {
  const [api, cids] = [clientOf(replicationApi, client, { signal }), new Set(pins.map(({ cid }) => cid))]
  const check = cids.size > maxCheckedFiles
    ? undefined
    : await checkFiles(client, { cids: [...cids], sizes: true }, { signal })
  const files = new Map(check?.files.map((file) => [file.cid, file]))
  // `inventory()` must be called first, because `inventoryFiles()` does not refresh the inventory.
  if (check === undefined && await unlessUnsupported(api.inventory()) !== undefined) {
    for await (const file of api.inventoryFiles()) if (cids.has(file.cid)) files.set(file.cid, file)
  }
  return files
}

/**
 * Converts pins to items, sorted by name and then newest first. Adds the sizes and the copy counts from the peer's
 * inventory, which Go peers do not have.
 */
async function itemsOf ({ client, signal, backup }: Context, pins: readonly NamedPin[]): Promise<readonly Item[]> {
  const files = backup === undefined ? await filesOf({ client, signal }, pins) : new Map<string, InventoryFile>()
  const selectorOf = selectorsOf(pins)
  const items = pins.toSorted((one, other) => collator.compare(one.name, other.name) || other.time - one.time).map(
    (pin): Item => {
      const stored = files.get(pin.cid)
      const { cid, time, version, published } = pin
      const item = { cid, name: selectorOf(pin), time, kind: stored?.kind ?? null, size: stored?.size ?? null, stored }
      if (version === undefined) return item
      // The inventory has the kind and size of the content only for a current version, which it marks with `named`. For
      // any other version, use the size from the version record.
      const content = stored?.named === undefined ? { kind: null, size: version.size } : {}
      return {
        ...item,
        ...content,
        cid: version.content,
        version: cid,
        ...version.recipientsHash !== undefined && { encrypted: true },
        ...published && { conflicts: published.conflicts.length }
      }
    }
  )
  return backup === undefined
    ? items
    : await toArray(mapInOrder(items, async (item) => ({ ...item, ...await backup.describe(item.cid) })))
}

/** Converts a version that an upload token can read to an item. */
async function ownItem ({ client, signal }: Context, pin: NamedPin): Promise<Item> {
  const { name, cid, time, version, published } = pin
  const files = await unlessUnsupported(toArray(accountClient(client).files({ name, signal })))
  const state = files?.find((file) => file.version === cid)?.state ?? 'unknown'
  return {
    name,
    cid: version?.content ?? cid,
    kind: null,
    size: version?.size ?? null,
    stored: undefined,
    time,
    version: cid,
    conflicts: published?.conflicts.length,
    ...version?.recipientsHash !== undefined && { encrypted: true },
    own: { state, reader: nameReader(client, pin), path: storedPath(pin) }
  }
}

class Listing {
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
      const below = await toArray(namedPins(context, { namePrefix: `${name}/` }))
      if (`${name}/`.startsWith(publishedPrefix)) {
        const namePrefix = `${name}/`.slice(publishedPrefix.length)
        for await (const pin of namedPins(context, { namePrefix })) if (pin.published !== undefined) below.push(pin)
      }
      if (below.length > 0) return yield* this.#pins(below)
    }
    const given = match === undefined ? { path: parseTarget(argument) } : targetOf(context, argument, match)
    const target = await asStored(context, given, timeoutOf(context.flags))
    const { root, segments } = readContentName(target.path)
    const isInside = (match?.segments ?? segments).length > 0
    const [found] = await itemsOf(context, [target.pin ?? await pinOf(context, root)])
    if (found !== undefined) yield* this.#target(found, target, argument, isInside)
  }

  /** Lists the entries of the folder that `argument` selects in the pin `found`, or else the file itself. */
  async *#target (found: Item, target: Target, argument: string, isInside: boolean): AsyncGenerator<Item> {
    const context = this.#context
    const name = argument.replace(/\/+$/, '')
    const item = { ...found, name }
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
    const node = await sourceOf(this.#context, item.own?.reader).node(path, {
      signal,
      timeout: timeoutOf(this.#context.flags)
    })
    if (node.kind !== 'directory') {
      // Cancel the download, to release the connection.
      if (node.kind === 'file') { for await (const _ of node.content) break }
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

/** Prints the items, and returns their number. If the listing fails or is cancelled, prints the items found so far. */
async function print (context: Context, listing: Listing, argument: string | undefined): Promise<number> {
  const { out, backup } = context
  const format = { marks: isForPerson(context), isBackup: backup !== undefined }
  const rows: Array<readonly string[]> = []
  // The columns COPIES and STATE do not apply to a backup.
  const columnsOf = (row: readonly string[]): readonly string[] => backup === undefined ? row : row.toSpliced(2, 2)
  let count = 0
  const flush = async (): Promise<void> => {
    const lines = [...table(columnsOf(['NAME', 'SIZE', 'COPIES', 'STATE', 'ADDED']), rows.splice(0).map(columnsOf))]
    listing.clear()
    await out.text(lines.slice(count > pageSize ? 1 : 0).join(''))
  }
  try {
    for await (const item of listing.of(argument)) {
      count++
      if (out.encoding === 'json') {
        const { stored, time, own, ...rest } = item
        const { copies = null, minimum = null, state = own?.state ?? 'unknown', single_host: singleHost } = stored ?? {}
        listing.clear()
        await out.value(
          {
            ...rest,
            copies,
            minimum,
            state,
            single_host: singleHost,
            added: time > 0 ? new Date(time).toISOString() : null
          },
          () => ''
        )
      } else if (rows.push(rowOf(item, format)) === pageSize) await flush()
    }
  } finally {
    listing.clear()
    if (rows.length > 0) await flush()
  }
  return count
}

export const ls = command({
  usage: '[NAME[/path]]',
  description:
    `Lists the files of the cluster, or the contents of a folder, with size, copies, state and date. Other pinswarm commands accept the names as they are listed.

If several files have the same name, each is listed as NAME@TAG, the newest first. The tag of a file never changes.

A published name has one row, which reads /name/NAME if a file has that name too. NAME@VERSION selects a version from \`name log\`. An upload token lists only its own names, without their copies.

--search compares the names of whole files and folders. With -r, it also reads every folder, and shows its progress. Ctrl-C then prints the results so far.`,
  examples: [
    ['ls', 'list all files'],
    ['ls photos/2024', 'list a folder'],
    ['ls photos --search cat', 'search a folder and its subfolders'],
    ['ls -r --search cat', 'search inside all folders'],
    ['ls --backup /mnt/usb/cluster photos', 'list a folder in a backup, without a cluster']
  ],
  flags,
  ...readingBackup<typeof flags>(async (context) => {
    const { args: [argument], flags: { search, recursive }, err, backup } = context
    const listing = new Listing(context)
    const readsFolders = recursive || (argument !== undefined && search !== '')
    const timer = readsFolders ? setInterval(() => listing.showProgress(), progressInterval) : undefined
    const count = await print(context, listing, argument).finally(() => clearInterval(timer))
    if (listing.failures > 0) {
      throw new PartlyFailedError('the list may be incomplete, because some content could not be read')
    }
    if (backup !== undefined && isForPerson(context)) err(`${backup.hint}\n`)
    const hint = search !== '' && argument === undefined && !recursive ? ' To search inside folders too, add -r.' : ''
    if (count > 0) return hint !== '' && isForPerson(context) ? err(`${hint.trim()}\n`) : undefined
    if (search !== '') err(`No name contains ${JSON.stringify(search)}.${hint}\n`)
    else if (argument === undefined && backup === undefined) err(await noFilesText(context))
  })
})
