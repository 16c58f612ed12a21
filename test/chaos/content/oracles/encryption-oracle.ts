/** Checks that an encrypted name never gains plaintext, or a file for other recipients. */
import { ageHeader, hashRecipients } from '../../../../src/content/encryption/cipher.ts'
import { headsOf, isPlaintext } from '../../../../src/content/versions/history.ts'
import type { NameState, NameVersion, PublishOptions } from '../../../../src/content/versions/names.ts'
import type { Files } from '../../../src/content/versions/versions.ts'
import type { Violate } from './oracle.ts'

interface Writer extends Pick<PublishOptions, 'recipientsHash' | 'changeRecipients'> {
  readonly label: string
  /** True if the writer declares recipients, but sends plaintext. */
  readonly isFaulty?: boolean
}

const [first, second] = [hashRecipients(['age1first']), hashRecipients(['age1second'])]

export const writers: readonly Writer[] = [
  { label: ', plaintext' },
  { label: ', plaintext' },
  { label: ', plaintext declared as encrypted', recipientsHash: first, isFaulty: true },
  { label: ', first recipients', recipientsHash: first },
  { label: ', first recipients', recipientsHash: first },
  { label: ', change to the first recipients', recipientsHash: first, changeRecipients: true },
  { label: ', change to the first recipients', recipientsHash: first, changeRecipients: true },
  { label: ', change to the second recipients', recipientsHash: second, changeRecipients: true }
]

/** Returns the files as a writer sends them. Servers read only the first line, so a label stands in for the cipher. */
export const sealed = (files: Files, { recipientsHash, isFaulty }: Omit<Writer, 'label'>): Files =>
  recipientsHash === undefined || isFaulty === true ? files : Object.fromEntries(
    Object.entries(files).map(([path, text]) => [path, text && `${ageHeader}${recipientsHash} ${text}`])
  )

export class EncryptionOracle {
  readonly #violate: Violate

  constructor (violate: Violate) {
    this.#violate = violate
  }

  /** Fails unless each file of an encrypted version is encrypted to its recipients. */
  pinned ({ request, recipientsHash }: NameVersion, files: Files | undefined): void {
    if (recipientsHash === undefined) return
    const isSealed = (text: string | null): boolean => text?.startsWith(ageHeader + recipientsHash) ?? true
    if (files !== undefined && Object.values(files).every(isSealed)) return
    this.#violate('plaintext', `version ${request} has a file that is not encrypted to its recipients`)
  }

  /** Fails if plaintext is current on a peer that has an encrypted version. */
  read (state: NameState | undefined): void {
    if (state === undefined || !isPlaintext(state.current) || state.versions.every(isPlaintext)) return
    this.#violate('plaintext', `the plaintext version ${state.current.request} is current in an encrypted name`)
  }

  /**
   * Fails if a peer has made a plaintext version a head, although it knew an encrypted head. `before` and `after` are
   * that peer's states. A peer that has not received the encrypted version can only cause a conflict.
   */
  written (cid: string, before: NameState | undefined, after: NameState | undefined): void {
    this.read(after)
    const head = headsOf(after).find((each) => each.cid === cid)
    if (head === undefined || head.recipientsHash !== undefined) return
    const known = headsOf(before).find(({ cid, recipientsHash }) =>
      recipientsHash !== undefined && after?.versions.some((each) => each.cid === cid)
    )
    if (known === undefined) return
    this.#violate('plaintext', `the plaintext version ${head.request} followed the encrypted version ${known.request}`)
  }
}
