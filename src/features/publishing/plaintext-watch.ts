/** Remembers the encrypted names that have stray plaintext, for the alert `plaintext`. */
import type { AbortOptions } from '../../base/component.ts'
import { plural } from '../../base/encoding/counts.ts'
import type { NameState } from '../../content/versions/names.ts'
import { readName } from '../../content/versions/reader.ts'
import { strayPlaintextAdvice } from '../../content/versions/stray-plaintext.ts'
import type { PinsetReader } from '../../pinset/reader/pinset.ts'

export class PlaintextWatch {
  readonly #pinset: Pick<PinsetReader, 'listed'>
  readonly #names = new Set<string>()

  constructor (pinset: Pick<PinsetReader, 'listed'>) {
    this.#pinset = pinset
  }

  /** Checks a name. The scan for old versions calls it for each name. */
  visit (state: NameState): void {
    if (strayPlaintextAdvice(state) !== undefined) this.#names.add(state.name)
  }

  /** Returns the cause and the remedy for one name. It is read again, so that the alert ends before the next scan. */
  async problem (options: AbortOptions): Promise<string | undefined> {
    for (const name of this.#names) {
      const state = await readName(this.#pinset, name, options)
      const advice = typeof state === 'object' ? strayPlaintextAdvice(state) : undefined
      const others = this.#names.size - 1
      if (advice !== undefined) {
        return others === 0 ? advice : `${advice}. This also affects ${plural(others, 'other name')}`
      }
      this.#names.delete(name)
    }
    return undefined
  }
}
