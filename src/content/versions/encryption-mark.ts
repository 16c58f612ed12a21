/** The encryption mark, which describes how content is encrypted. A version has these fields in its record, and any other pin in its metadata. */
import { isNameKey, type NameKey } from '../encryption/hidden-names.ts'
import { isRecipientsHash } from './syntax.ts'

export interface EncryptionMark {
  readonly recipientsHash: string
  readonly nameKey?: NameKey | undefined
}

const [hashKey, idKey, sealedKey] = ['pinswarm.recipients', 'pinswarm.name-key-id', 'pinswarm.name-key']

/** Returns undefined if a field is invalid, or if there is no hash. */
export function markIn (
  { recipientsHash, nameKey }: { readonly recipientsHash?: unknown, readonly nameKey?: unknown }
): EncryptionMark | undefined {
  if (!isRecipientsHash(recipientsHash)) return undefined
  if (nameKey === undefined) return { recipientsHash }
  return isNameKey(nameKey) ? { recipientsHash, nameKey: { id: nameKey.id, sealed: nameKey.sealed } } : undefined
}

type Metadata = Readonly<Record<string, string>>

/** Returns the metadata of a pin whose content is taken from encrypted content. */
export const markMetadata = ({ recipientsHash, nameKey }: EncryptionMark): Metadata => ({
  [hashKey]: recipientsHash,
  ...nameKey && { [idKey]: nameKey.id, [sealedKey]: nameKey.sealed }
})

/** Returns the metadata with this mark in place of its own. */
export const withMark = (metadata: Metadata, mark: EncryptionMark | undefined): Metadata => ({
  ...Object.fromEntries(Object.entries(metadata).filter(([key]) => ![hashKey, idKey, sealedKey].includes(key))),
  ...mark && markMetadata(mark)
})

/** Returns the mark of a pin that is not a version. */
export const markInMetadata = (metadata: Metadata | null): EncryptionMark | undefined =>
  markIn({
    recipientsHash: metadata?.[hashKey],
    nameKey: metadata?.[idKey] === undefined ? undefined : { id: metadata[idKey], sealed: metadata[sealedKey] }
  })
