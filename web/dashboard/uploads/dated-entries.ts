/** Prepares an upload to a published name, so that the name keeps the dates of its files and folders. */
import type { ClusterClient, UploadEntry } from '../../../src/api/client.ts'
import type { AbortOptions } from '../../../src/base/component.ts'
import { attributeSettingsOf } from '../../../src/content/versions/attribute-settings.ts'
import { contentOf, validEntriesOf } from '../../../src/content/versions/merge/nodes.ts'
import type { NameSource, NameState } from '../../../src/content/versions/names.ts'
import { blockReader, type CidAt } from '../content/blocks.ts'

const nsPerMs = 1_000_000n

const withDate = (entry: UploadEntry): UploadEntry =>
  entry.kind === 'file' && entry.content instanceof File
    ? { ...entry, mtimeNs: BigInt(Math.round(entry.content.lastModified)) * nsPerMs }
    : entry

/**
 * Gives each file its modification time if the name stores those. An edit also loses its entries for the folders that
 * exist already, because such an entry would clear the folder's attributes.
 */
export async function datedEntries (
  client: ClusterClient,
  state: NameState,
  { kind, entries: given }: Exclude<NameSource<readonly UploadEntry[]>, { readonly kind: 'path' }>,
  { cidAt, signal }: AbortOptions & { readonly cidAt: CidAt }
): Promise<{ readonly entries: readonly UploadEntry[], readonly preserveMtime: true | undefined }> {
  const [blockGet, { content }] = [blockReader(client, { signal }), state.current]
  const { storesMtime } = await attributeSettingsOf(state, blockGet, { signal })
  const entries: UploadEntry[] = []
  for (const entry of given) {
    const stored = kind === 'edit' && entry.kind === 'directory' ? await cidAt(content, entry.path) : undefined
    if (stored !== undefined && await validEntriesOf(contentOf({ content: stored, size: 0 }, blockGet)) !== undefined) {
      continue
    }
    entries.push(storesMtime === true ? withDate(entry) : entry)
  }
  return { entries, preserveMtime: storesMtime || undefined }
}
