/** Builds versions and folders for the tests of names. */
import type { CID } from 'multiformats/cid'
import type { AddEntry } from '../../../../src/content/adder/adder.ts'
import { UnixFsImport } from '../../../../src/content/adder/unixfs-import.ts'
import { defaultSettings } from '../../../../src/content/versions/history.ts'
import type { NameSource, VersionRecord } from '../../../../src/content/versions/names.ts'
import { encodeRecord, versionBlocks } from '../../../../src/content/versions/record.ts'
import { recordKey, versionPrefix } from '../../../../src/content/versions/syntax.ts'
import type { Block } from '../../../../src/model/blocks/connector.ts'
import { defaultPinOptions, type Pin, pinWith } from '../../../../src/model/pin/pin.ts'

export const sampleRecord: VersionRecord = {
  ...defaultSettings,
  name: 'notes',
  content: 'bafybeiczsscdsbs7ffqz55asqdf3smv6klcw3gofszvwlyarci47bgf354',
  size: 4,
  author: 'a',
  number: 2000,
  seen: { b: 1000 },
  request: 'first'
}

/** Returns the pin of a version. `change` edits the encoded record before the root is derived from it. */
export function versionPin (fields: Partial<VersionRecord> = {}, change = (text: string) => text): Pin {
  const record = { ...sampleRecord, ...fields }
  const text = change(encodeRecord(record))
  return pinWith(versionBlocks(text, record).root.cid, {
    name: versionPrefix + record.name,
    metadata: { [recordKey]: text }
  })
}

/** The text of each file by its path. `null` is a folder. */
export type Files = Readonly<Record<string, string | null>>

async function* bytesOf (text: string): AsyncGenerator<Uint8Array> {
  yield new TextEncoder().encode(text)
}

export const entriesOf = (files: Files): readonly AddEntry[] =>
  Object.entries(files).map(([path, text]) =>
    text === null ? { kind: 'directory', path } : { kind: 'file', path, content: bytesOf(text) }
  )

export const folder = (files: Files) => ({ kind: 'folder', entries: entriesOf(files) }) satisfies NameSource
export const edit = (files: Files, ...remove: readonly string[]) =>
  ({ kind: 'edit', entries: entriesOf(files), remove }) satisfies NameSource

export const move = (from: string, to: string) =>
  ({ kind: 'edit', entries: [], move: [{ from, to }] }) satisfies NameSource

export const isWithin = (path: string, top: string): boolean => `${path}/`.startsWith(`${top}/`)

/** Adds an entry for each folder that has none. */
export const withFolders = (files: Files): Files => ({
  ...Object.fromEntries(
    Object.keys(files).flatMap((path) => Array.from(path.matchAll(/\//g), ({ index }) => [path.slice(0, index), null]))
  ),
  ...files
})

export const without = (files: Files, top: string): Files =>
  Object.fromEntries(Object.entries(files).filter(([path]) => !isWithin(path, top)))

export const moved = (files: Files, from: string, to: string): Files =>
  Object.fromEntries(
    Object.entries(files).map(([path, text]) => [isWithin(path, from) ? to + path.slice(from.length) : path, text])
  )

/** Imports a folder as `add --cid-version 1` does. */
export async function added (files: Files): Promise<{ readonly cid: CID, readonly blocks: readonly Block[] }> {
  const blocks: Block[] = []
  const options = { pin: defaultPinOptions, cidVersion: 1, wrapWithDirectory: true } as const
  const importer = new UnixFsImport(options, (block) => void blocks.push(block), () => undefined)
  for (const entry of entriesOf({ '': null, ...files })) await importer.add(entry)
  const [cid] = await importer.finish()
  if (cid === undefined) throw new Error('the folder has no root')
  return { cid, blocks }
}
