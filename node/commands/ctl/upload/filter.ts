/** The flags of `add` that leave out entries of a directory, and the report of what was left out. */
import ignore from 'ignore'
import { readFile } from 'node:fs/promises'
import { plural } from '../../../../src/encoding/counts.ts'
import { printable } from '../../../../src/encoding/printable.ts'
import type { Values } from '../command.ts'
import { repeated, toggle } from '../command.ts'
import type { WalkOptions } from './files.ts'
import { fileError } from './files.ts'

export const filterFlags = {
  hidden: toggle('include directory entries whose names start with a dot', 'H'),
  exclude: repeated('pattern', 'leave out entries that match this gitignore pattern; can be repeated'),
  ignoreFile: repeated('file', 'read patterns for --exclude from this file; can be repeated'),
  skipUnreadable: toggle('report and skip entries that cannot be read, instead of failing')
} as const

/** Compiles the patterns. Those of `--exclude` come last, so they override those of the files. */
export async function exclusionsOf (
  { exclude, ignoreFile }: Pick<Values<typeof filterFlags>, 'exclude' | 'ignoreFile'>
): Promise<WalkOptions['isExcluded']> {
  if (exclude.length + ignoreFile.length === 0) return undefined
  // Without `allowRelativePaths`, a file named `...` would be rejected.
  const rules = ignore({ ignoreCase: false, allowRelativePaths: true })
  for (const path of ignoreFile) {
    rules.add(
      await readFile(path, 'utf8').catch((cause: unknown) => {
        throw fileError('open', path, cause)
      })
    )
  }
  rules.add(exclude)
  return (path) => rules.ignores(path)
}

/** Collects the entries that an upload leaves out without a pattern. */
export class Skipped {
  readonly #hidden = { file: 0, folder: 0 }
  readonly #unreadable: string[] = []

  readonly listeners: Pick<WalkOptions, 'onHidden' | 'onUnreadable'> = {
    onHidden: (isFolder) => void this.#hidden[isFolder ? 'folder' : 'file']++,
    onUnreadable: (reason) => void this.#unreadable.push(reason)
  }

  get hiddenText (): string {
    const counts = Object.entries(this.#hidden).flatMap(([kind, count]) =>
      count === 0 ? [] : plural(count, `hidden ${kind}`)
    )
    return counts.length === 0 ? '' : `skipped ${counts.join(' and ')}. Use -H to include hidden files\n`
  }

  get unreadableText (): string {
    return this.#unreadable.map((reason) => `skipped: ${printable(reason)}\n`).join('')
  }
}
