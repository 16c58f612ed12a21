/** Decides which dotfiles a link must not open unnoticed, because they often hold secrets. */
import { printable } from '../../base/encoding/printable.ts'
import { CodedError } from '../../base/error-codes.ts'
import { shortList } from '../../base/format-list.ts'

export interface HiddenPaths {
  readonly paths: readonly string[]
  /** False if the search has ended early. */
  readonly isComplete: boolean
}

/** Returns true for a dotfile or dot folder, except for `.well-known` and the metadata that macOS leaves in folders. */
export const isHiddenName = (name: string): boolean => /^\.(?!well-known$|DS_Store$|_)/.test(name)

/** Throws unless a search has shown that there are no hidden files. */
export function refuseHidden ({ paths, isComplete }: HiddenPaths): void {
  if (paths.length === 0 && isComplete) return
  throw new CodedError(
    paths.length === 0
      ? 'not all of this content could be searched for hidden files such as .env, which a link would also open'
      : `a link would also open hidden files, which often hold secrets: ${printable(shortList(paths))}`,
    { errorCode: 'hidden_file' }
  )
}
