/**
 * Searches the small files of a source for private keys, and remembers the results, so that a publish or a sync reads
 * only the files that have changed. It has a cache file of its own: a sync without changes does not decode the CIDs of
 * the file cache, and the files that an earlier release has put there were never searched.
 *
 * The first line of the file is the SHA-256 of the rest. Each further line is `true` or `false`, a space and a question.
 * The file can be deleted at any time, and no failure to read or write it is an error.
 */
import type { BigIntStats } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { hashRecipients } from '../../../src/content/encryption/cipher.ts'
import { isSearched } from '../../../src/content/encryption/find-identities.ts'
import { writeAtomic } from '../../system/files.ts'
import type { Found } from '../disk/files.ts'
import { statsOf } from '../disk/inspect.ts'
import { holdsKeyOf, identitiesAt } from '../disk/private-keys.ts'
import { stampOf } from '../record/file-cache.ts'
import { withChecksum, withoutChecksum } from '../record/places.ts'

/** Returns the text under which an answer about a file is cached, or undefined if the file has changed too recently. */
function questionOf (topic: string, { relative }: Found, stats: BigIntStats | undefined): string | undefined {
  const stamp = stampOf(stats)
  return stamp && `${topic} ${stamp} ${JSON.stringify(relative)}`
}

export class KeySearch {
  readonly #file: string | undefined
  #known: ReadonlySet<string> = new Set()
  /** The lines to save. Files that no longer exist drop out, because nobody asks about them. */
  readonly #current: string[] = []
  #isChanged = false

  /** Without a `file`, nothing is remembered. */
  constructor (file?: string) {
    this.#file = file
  }

  async load (): Promise<void> {
    const stored = this.#file === undefined ? '' : await readFile(this.#file, 'utf8').catch(() => '')
    this.#known = new Set(withoutChecksum(stored)?.split('\n'))
  }

  /** Returns false for a file that cannot be read. Its upload then reports the cause, or searches it. */
  readonly holdsKey = (file: Found, stats: BigIntStats): boolean => {
    const size = Number(stats.size)
    if (!isSearched(size)) return false
    const question = questionOf('key', file, stats)
    const known = this.#recall(question)
    if (known !== undefined) return known
    const keys = identitiesAt(file.path, size)
    return keys !== undefined && this.#remember(question, keys.length > 0)
  }

  /** Returns true if a file holds the private key of one of these recipients. */
  readonly holdsKeyOf = async (file: Found, recipients: readonly string[]): Promise<boolean> => {
    const question = questionOf(hashRecipients(recipients), file, statsOf(file.path))
    return this.#recall(question) ?? this.#remember(question, await holdsKeyOf(file, recipients))
  }

  async save (): Promise<void> {
    if (this.#file === undefined || !this.#isChanged) return
    await writeAtomic(this.#file, withChecksum(this.#current.join('\n')), 0o600).catch(() => {})
  }

  #recall (question: string | undefined): boolean | undefined {
    for (const answer of question === undefined ? [] : [false, true]) {
      const line = `${answer} ${question}`
      if (!this.#known.has(line)) continue
      this.#current.push(line)
      return answer
    }
    return undefined
  }

  #remember (question: string | undefined, answer: boolean): boolean {
    if (question === undefined) return answer
    this.#current.push(`${answer} ${question}`)
    this.#isChanged = true
    return answer
  }
}
