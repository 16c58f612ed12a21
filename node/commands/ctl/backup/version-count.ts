/** Turns a number of pins into a number of items, in which all versions of a published name count once. */
import { plural } from '../../../../src/base/encoding/counts.ts'
import { versionPrefix } from '../../../../src/content/versions/syntax.ts'
import { isNameVersion } from '../../../../src/features/backup/restore-name.ts'
import type { Pin } from '../../../../src/model/pin/pin.ts'
import { type FileList, fileOf, linesOf } from '../../../features/backup/file-lists.ts'
import { type CtlContext, isForPerson, nounOf } from '../command.ts'

export class VersionCount {
  readonly #names = new Set<string>()
  #versions = 0

  add (pin: Pin): void {
    if (!isNameVersion(pin)) return
    this.#names.add(pin.name)
    this.#versions++
  }

  /**
   * Returns a phrase such as `3 items and 2 older versions`. Scripts get the number of pins, as in `5 files`.
   * `adjective` precedes each noun, and ends with a space.
   */
  describe (context: CtlContext, pins: number, adjective = ''): string {
    const older = isForPerson(context) ? this.#versions - this.#names.size : 0
    const items = plural(pins - older, adjective + nounOf(context))
    return older === 0 ? items : `${items} and ${plural(older, `${adjective}older version`)}`
  }

  /** Like `describe`, followed by a verb, such as `2 files were`. `one` and `many` are the forms of the verb. */
  withVerb (context: CtlContext, pins: number, [one, many]: readonly [string, string], adjective = ''): string {
    return `${this.describe(context, pins, adjective)} ${pins === 1 ? one : many}`
  }
}

/** Describes the size of a file list, as `VersionCount` does. The list is read only for a terminal. */
export async function describeList (context: CtlContext, list: FileList): Promise<string> {
  const versions = new VersionCount()
  for await (const line of isForPerson(context) ? linesOf(list) : []) {
    context.signal.throwIfAborted()
    // Decoding is slow, so skip the lines that cannot be versions.
    const file = line.includes(versionPrefix) ? fileOf(line) : undefined
    if (file !== undefined) versions.add(file.pin)
  }
  return versions.describe(context, list.count)
}
