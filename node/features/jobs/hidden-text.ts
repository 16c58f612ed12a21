/**
 * The form in which a run passes text to its server if the job's name hides its file names. The text is encrypted with the
 * key of those names, so that only the user's own commands can show it.
 */
import type { NameCipher } from '../../../src/content/encryption/hidden-names.ts'
import type { JobStatus } from '../../../src/features/jobs/types.ts'

/** The server cuts off long texts, so a piece can lack its end. */
const piece = /\[hidden ([\da-f]{32}) ([a-z2-7]*)\]?/g

/** Encrypts each line in short pieces, except for the prefix by which the server recognizes an error. */
export const hideText = ({ key, encrypt }: NameCipher, text: string): string =>
  text.replaceAll(
    /^(error:? (?:: )?)?(.+)$/gim,
    (_, prefix: string | undefined = '', line: string) =>
      prefix + line.replaceAll(/.{1,128}/gu, (part) => `[hidden ${key.id} ${encrypt(part.replaceAll('\0', ' '))}]`)
  )

/** Decrypts the pieces whose key `cipherOf` finds. */
export async function revealText (
  text: string,
  cipherOf: (id: string) => Promise<NameCipher | undefined>
): Promise<string> {
  const ciphers = new Map<string, NameCipher | undefined>()
  for (const [, id = ''] of text.matchAll(piece)) if (!ciphers.has(id)) ciphers.set(id, await cipherOf(id))
  return text.replaceAll(piece, (_, id: string, hidden: string) => {
    try {
      return ciphers.get(id)?.decrypt(hidden) ?? '(hidden)'
    } catch {
      return '…'
    }
  })
}

/** Replaces all encrypted parts of a text with `substitute`. */
export const maskText = (text: string, substitute: string): string =>
  text.replaceAll(/(?:\n?\[hidden [\da-f]{0,32} ?[a-z2-7]*\]?)+/g, substitute)

/** Returns a job as alerts and the API report it. */
export const maskedJob = (job: JobStatus): JobStatus => ({
  ...job,
  ...job.lastError !== undefined && { lastError: maskText(job.lastError, '(hidden; "pinswarm jobs" shows it)') },
  ...job.leftOut && {
    leftOut: job.leftOut.map((file) => ({ ...file, path: maskText(file.path, 'a file with a hidden name') }))
  }
})
