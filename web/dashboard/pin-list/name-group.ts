/** Collects the versions of one name as their pins arrive, in any order. */
import { currentFirst, stateOf } from '../../../src/content/versions/history.ts'
import type { NameState, NameVersion } from '../../../src/content/versions/names.ts'

export class NameGroup<Pin extends { readonly version: NameVersion }> {
  readonly #pins = new Map<string, Pin>()
  #current: Pin | undefined
  #state: NameState | undefined

  /** The pin of the current version. */
  get current (): Pin | undefined {
    return this.#current
  }

  /** The state of the name. It is computed on demand, to avoid sorting the versions each time one is loaded. */
  get state (): NameState | undefined {
    return this.#state ??= stateOf(Array.from(this.#pins.values(), ({ version }) => version))
  }

  put (pin: Pin): void {
    this.#pins.set(pin.version.cid, pin)
    this.#state = undefined
    if (this.#current === undefined || currentFirst(pin.version, this.#current.version) <= 0) this.#current = pin
  }

  remove (cid: string): void {
    this.#pins.delete(cid)
    this.#state = undefined
    if (this.#current?.version.cid === cid) this.#current = this.#pins.get(this.state?.current.cid ?? '')
  }
}
