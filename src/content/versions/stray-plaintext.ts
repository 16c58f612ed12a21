/** Finds the plaintext that a server has written to an encrypted name while it was apart from the others. */
import { plural } from '../../base/encoding/counts.ts'
import { isPlaintext, replaces } from './history.ts'
import type { NameState } from './names.ts'

/** The maximum number of versions in one command. */
const maxListed = 3

/**
 * Returns the cause and the remedy if a name has such versions. They count even after a later version has replaced them,
 * unlike those from before encryption was turned on.
 */
export function strayPlaintextAdvice ({ name, conflicts, versions }: NameState): string | undefined {
  const oldest = versions.findLast((version) => !isPlaintext(version))
  if (oldest === undefined) return undefined
  const stray = versions.filter((each) => isPlaintext(each) && (conflicts.includes(each) || !replaces(oldest, each)))
  if (stray.length === 0) return undefined
  const cids = stray.slice(0, maxListed).map(({ cid }) => cid).join(' ')
  return `${JSON.stringify(name)} is encrypted, but has ${plural(stray.length, 'plaintext version')}. `
    + 'A server that had not received the encrypted ones has accepted the plaintext, and every machine can read it. '
    + `Download the files that you need. To erase ${
      stray.length > maxListed ? `the newest ${maxListed}` : 'the plaintext'
    }, `
    + `run "pinswarm pin rm ${cids}", and then "pinswarm pin erase ${cids}"`
}
