/** Reports the entries that a download did not save as they are stored. */
import { plural } from '../../../../src/base/encoding/counts.ts'
import { printable } from '../../../../src/base/encoding/printable.ts'
import { shortList } from '../../../../src/base/format-list.ts'
import type { Deviation } from '../../../folders/receive/entry.ts'

const entries = ({ length }: readonly unknown[]): string => plural(length, 'entry was', 'entries were')

/** Lists the deviations on stderr, and throws if there are any. The error message starts with `opening`. */
export function requireExact (
  deviations: readonly Deviation[],
  err: (text: string) => void,
  opening = 'the download has finished, but'
): void {
  if (deviations.length === 0) return
  const print = (line: string): void => err(`${printable(line)}\n`)
  for (const each of deviations.toSorted((a, b) => a.entry < b.entry ? -1 : 1)) {
    if (each.kind === 'renamed') print(`renamed ${each.entry} to ${each.path}: ${each.reason}`)
    if (each.kind === 'kept') print(`kept ${each.entry}: ${each.reason}`)
    if (each.kind === 'undecryptable') print(each.reason)
    if (each.kind === 'skipped') print(`skipped ${each.source}: ${each.entry}: ${each.reason}`)
  }
  const { kept, renamed, skipped, metadata, undecryptable } = Object.groupBy(deviations, ({ kind }) => kind)
  // A file system without modes fails for every entry, so these entries share one line.
  if (metadata?.[0] !== undefined) {
    const names = shortList(metadata.map(({ entry }) => entry || '.'))
    print(`could not set the mode or time of ${names}: ${metadata[0].reason}`)
  }
  const counts = [
    undecryptable && `${plural(undecryptable.length, 'file')} could not be decrypted`,
    kept && `${plural(kept.length, 'local entry was', 'local entries were')} kept`,
    renamed && `${entries(renamed)} renamed`,
    skipped && `${entries(skipped)} skipped`,
    metadata && `${entries(metadata)} saved without the stored mode or time`
  ].filter((text) => text !== undefined)
  const remedy = undecryptable !== undefined
    ? 'No part of such a file was saved'
    : kept === undefined
    ? 'For an exact copy, use an empty folder with a short path, another file system, or --format car'
    : kept.some((each) => each.kind === 'kept' && each.needsOverwrite)
    ? 'Move such files away and repeat the command, or add --overwrite to discard their content'
    : 'Remove the causes, and repeat the command'
  throw new Error(`${opening} ${counts.join(', and ')}. ${remedy}`)
}
