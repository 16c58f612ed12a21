/** Finds the recipients that a folder may remember without being told. */
import { type Decryption, hashRecipients } from '../../../src/content/encryption/cipher.ts'
import type { NameState } from '../../../src/content/versions/names.ts'

/** Returns the recipients of the current version if they are the user's own keys: all of them, or a single one. */
export const ownRecipients = ({ current }: NameState, { recipients }: Decryption): readonly string[] | undefined =>
  [recipients, ...recipients.map((each) => [each])].find((list) => hashRecipients(list) === current.recipientsHash)
