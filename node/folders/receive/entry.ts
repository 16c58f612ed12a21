/** The entries of a download, and the ways in which their local copies can deviate from them. */
import type { LocalEntry } from './local-entry.ts'
import type { EntryName, LocalFolder } from './local-folder.ts'

export interface StoredEntry {
  readonly cid: string
  /** The CID or path with which the content is requested. */
  readonly source: string
  /** The stored path below the root, which is empty for the root. */
  readonly relative: string
}

/** An entry to download. */
export interface Entry extends EntryName, StoredEntry {
  readonly folder: Pick<LocalFolder, 'path' | 'existing' | 'place' | 'find'>
  /** True below a folder whose mode shows that the stored modes are not real. */
  readonly hasWindowsModes: boolean
  /** The local file or link that an update replaces. */
  readonly replaces?: LocalEntry | undefined
  /** The digest of that file, if it has not been compared with the stored one, which may therefore have the same bytes. */
  readonly replacedDigest?: string | undefined
  /** The size of the file according to the listing of its folder. */
  readonly size?: number | undefined
}

/** An entry that was not saved as it is stored. */
export type Deviation =
  & {
    /** The stored path below the root. For the root, it is its name, or empty. */
    readonly entry: string,
    readonly reason: string
  }
  & (
    | { readonly kind: 'renamed', readonly path: string }
    | { readonly kind: 'skipped', readonly source: string }
    | { readonly kind: 'metadata' | 'undecryptable' }
    | { readonly kind: 'kept', readonly needsOverwrite: boolean }
  )
