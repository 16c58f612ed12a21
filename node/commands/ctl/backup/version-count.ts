/** Turns a number of pins into a number of items, in which all versions of a published name count once. */
import { plural } from '../../../../src/base/encoding/counts.ts'
import { isNameVersion } from '../../../../src/features/backup/restore-name.ts'
import type { Pin } from '../../../../src/model/pin/pin.ts'
import { type CtlContext, isForPerson } from '../command.ts'

export class VersionCount {
  readonly #names = new Set<string>()
  #versions = 0

  add (pin: Pin): void {
    if (!isNameVersion(pin)) return
    this.#names.add(pin.name)
    this.#versions++
  }

  /** Returns a phrase such as `3 items and 2 older versions`. Scripts get the number of pins, as in `5 files`. */
  describe (context: CtlContext, pins: number): string {
    if (!isForPerson(context)) return plural(pins, 'file')
    const older = this.#versions - this.#names.size
    return `${plural(pins - older, 'item')}${older === 0 ? '' : ` and ${plural(older, 'older version')}`}`
  }
}
