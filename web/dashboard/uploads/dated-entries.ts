/** Prepares an upload to a published name, so that the name keeps the dates and modes of its files and folders. */
import type { UploadEntry } from '../../../src/api/client.ts'
import type { AbortOptions } from '../../../src/base/component.ts'
import { attributeSettingsOf } from '../../../src/content/versions/attribute-settings.ts'
import { contentOf, validEntriesOf } from '../../../src/content/versions/merge/nodes.ts'
import type { NameSource, NameState } from '../../../src/content/versions/names.ts'
import { type BlockAccess, blockReader, type CidAt } from '../content/blocks.ts'

const nsPerMs = 1_000_000n

const withDate = (entry: UploadEntry): UploadEntry =>
  entry.kind === 'file' && entry.content instanceof File
    ? { ...entry, mtimeNs: BigInt(Math.round(entry.content.lastModified)) * nsPerMs }
    : entry

/**
 * Gives each file its modification time if the name stores those. A browser knows no modes, so an entry keeps that of
 * the one that it replaces. An edit also loses its entries for the folders that exist already, because such an entry
 * would clear the folder's attributes.
 */
export async function datedEntries (
  session: BlockAccess,
  state: NameState,
  { kind, entries: given }: Exclude<NameSource<readonly UploadEntry[]>, { readonly kind: 'path' }>,
  { cidAt, signal }: AbortOptions & { readonly cidAt: CidAt }
): Promise<{ readonly entries: readonly UploadEntry[] } & Record<'preserveMode' | 'preserveMtime', true | undefined>> {
  const [blockGet, { content }] = [blockReader(session, state.current, { signal }), state.current]
  const { storesMode, storesMtime } = await attributeSettingsOf(state, blockGet, { signal })
  const find = async (path: string) => kind === 'file' ? content : await cidAt(state.current, path)
  const entries: UploadEntry[] = []
  for (const entry of given) {
    const isFolder = entry.kind === 'directory'
    const isEdited = kind === 'edit' && isFolder
    const finding = storesMode || isEdited ? find(entry.path) : undefined
    const stored = await finding?.then(async (cid) => {
      const node = cid === undefined ? undefined : contentOf({ content: cid, size: 0 }, blockGet)
      return (await validEntriesOf(node) !== undefined) === isFolder ? node : undefined
    }).catch((error: unknown) => {
      // Content that cannot be read must not prevent the upload that replaces it.
      if (kind === 'edit') throw error
    })
    if (isEdited && stored !== undefined) continue
    const mode = storesMode ? await stored?.mode() : undefined
    entries.push({ ...storesMtime ? withDate(entry) : entry, ...mode !== undefined && { mode } })
  }
  return { entries, preserveMode: storesMode || undefined, preserveMtime: storesMtime || undefined }
}
