/**
 * Recognizes the data folders of pinswarm and kubo. Uploading one would reveal its private key to every member, or
 * store the cluster's own content again with each upload.
 */
import { open } from 'node:fs/promises'
import { basesMarker } from '../../client/state-folder.ts'
import { withHandle } from '../../system/files.ts'

export interface OwnFolder {
  /** Names the folder's owner in messages, where it completes the phrase "the folder of ...". */
  readonly owner: string
  readonly hasKey: boolean
  /** The files that identify such a folder. The start of the content of the first file must match `pattern`. */
  readonly names: readonly [string, ...string[]]
  readonly pattern: RegExp
}

/** The file that identifies the cache folder of `publish`, which changes with each version. */
export const cacheMarker = { name: 'pinswarm-cache', text: 'pinswarm cache. This folder can be deleted.\n' } as const

const ownFolders: readonly OwnFolder[] = [
  { owner: 'a cluster server', hasKey: true, names: ['identity.json', 'service.json'], pattern: /"private_key"/ },
  { owner: 'a kubo node', hasKey: true, names: ['datastore_spec', 'config'], pattern: /"type":/ },
  { owner: 'a pinswarm store', hasKey: false, names: ['store-id'], pattern: /^[\da-f]{32}\b/ },
  { owner: 'a pinswarm backup', hasKey: false, names: ['format'], pattern: /^pinswarm backup \d/ },
  { owner: "pinswarm's cache", hasKey: false, names: [cacheMarker.name], pattern: /^pinswarm cache/ },
  { owner: "pinswarm's bases", hasKey: false, names: [basesMarker.name], pattern: /^pinswarm folders/ }
]

/**
 * Reads the start of a file, or returns an empty string if the file cannot be read. The walk reports the read error
 * when it reaches the file.
 */
const startOf = async (path: string | Buffer): Promise<string> =>
  await withHandle(open(path), async (file) => (await file.read()).buffer.toString()).catch(() => '')

/**
 * Returns the kind of data folder that contains these `files`, or undefined for an ordinary folder. `files` holds the
 * names of the folder's files and symlinks, and `pathOf` converts such a name to a path.
 */
export async function ownFolderOf (
  files: ReadonlySet<string>,
  pathOf: (name: string) => string | Buffer
): Promise<OwnFolder | undefined> {
  for (const folder of ownFolders) {
    const { names, pattern } = folder
    if (names.every((name) => files.has(name)) && pattern.test(await startOf(pathOf(names[0])))) return folder
  }
  return undefined
}
