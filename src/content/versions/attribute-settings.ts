/** Finds out whether uploads to a name should store modes and modification times. */
import * as dagPb from '@ipld/dag-pb'
import { CID } from 'multiformats/cid'
import type { AbortOptions } from '../../base/component.ts'
import type { BlockGet } from '../ipfs/dag/resolve.ts'
import { type FileMetadata, unixFsNode } from '../ipfs/dag/unixfs-node.ts'
import { settingsOf } from './history.ts'
import type { AttributeSettings, NameState, NameVersion } from './names.ts'

/** Returns the mode and the time of the top folder or file. */
export const rootMetadata = async (root: CID, blockGet: BlockGet, options: AbortOptions): Promise<FileMetadata> =>
  (root.code === dagPb.code ? unixFsNode(root, await blockGet(root, options)).metadata : undefined) ?? {}

/** Returns true for content that `import-kubo` has published, or that has a CIDv0, which no upload to a name gets. */
const isImported = ({ request, content }: NameVersion): boolean =>
  request.startsWith('import-kubo-') || CID.parse(content).version === 0

/**
 * Returns true if the versions may be those of a name that has the default of the commands. Such a name has recorded
 * `storesMode` from its first version on, and never `storesMtime`, which stands for the explicit option. So 0.7.0 can
 * write to it, and finds from the root that it stores times.
 */
export const mayHaveDefaultTimes = ({ versions }: NameState): boolean =>
  versions.every(({ storesMode, storesMtime }) => storesMode !== undefined && storesMtime === undefined)

/**
 * Returns the attributes that uploads to a name should store. Releases up to 0.6.0 do not record these settings, but
 * their `publish` gives the root of the content each attribute that it stores. If no version has a setting, the root
 * therefore decides, unless its attributes may have been imported. Without `blockGet`, the root counts as having none.
 */
export async function attributeSettingsOf (
  state: NameState,
  blockGet: BlockGet | undefined,
  options: AbortOptions = {}
): Promise<Record<keyof AttributeSettings, boolean>> {
  const [{ storesMode, storesMtime }, mayBeDefault] = [settingsOf(state), mayHaveDefaultTimes(state)]
  const needsRoot = mayBeDefault
    || ((storesMode === undefined || storesMtime === undefined) && !state.versions.some(isImported))
  // Content that cannot be read must not prevent the upload that replaces it.
  const { mode, mtime }: FileMetadata = needsRoot && blockGet !== undefined
    ? await rootMetadata(CID.parse(state.current.content), blockGet, options).catch(() => ({}))
    : {}
  options.signal?.throwIfAborted()
  // A root that lacks its mode too comes from a program that stores no attributes, which does not end the default.
  const keepsDefault = mayBeDefault && storesMode === true && mode === undefined
  return {
    storesMode: storesMode ?? mode !== undefined,
    storesMtime: storesMtime ?? (mtime !== undefined || keepsDefault)
  }
}
