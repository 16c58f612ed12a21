/**
 * The pinset of the mock kubo. As in kubo (boxo, `pinning/pinner/dspinner/pin.go`), `pin/add` removes an existing
 * recursive pin, walks the whole DAG, and only then pins the CID. If the client disconnects or the walk fails, the CID
 * is therefore no longer pinned.
 */

export interface KuboResponse {
  readonly status: number
  readonly lines: Iterable<string>
}

/** Reads all blocks of a DAG, or rejects. The signal aborts when the client disconnects. */
export type Walk = (signal: AbortSignal) => Promise<void>

type PinType = 'recursive' | 'direct'

/** Returns an error response in kubo's format. */
export const errorResponse = (message: string): KuboResponse => ({
  status: 500,
  lines: [line({ Message: message, Code: 0, Type: 'error' })]
})
export const okResponse = (...values: readonly unknown[]): KuboResponse => ({ status: 200, lines: values.map(line) })
const line = (value: unknown): string => JSON.stringify(value) + '\n'

export class KuboPins {
  readonly #pins = new Map<string, PinType>()
  readonly #walk: Walk

  constructor (walk: Walk = async () => {}) {
    this.#walk = walk
  }

  get size (): number {
    return this.#pins.size
  }

  has (cid: string): boolean {
    return this.#pins.has(cid)
  }

  /** Handles `pin/add`, `pin/rm`, `pin/update` and `pin/ls`. Returns undefined for any other call. */
  async handle (call: string, query: URLSearchParams, signal: AbortSignal): Promise<KuboResponse | undefined> {
    const cids = query.getAll('arg')
    try {
      switch (call) {
        case 'pin/add':
          for (const cid of cids) {
            await this.#add(cid, query.get('recursive') === 'false' ? 'direct' : 'recursive', signal)
          }
          return query.get('progress') === 'true'
            ? okResponse({ Progress: 1 }, { Pins: cids })
            : okResponse({ Pins: cids })
        case 'pin/update':
          await this.#update(cids[0] ?? '', cids[1] ?? '', query.get('unpin') !== 'false', signal)
          return okResponse({ Pins: cids })
        case 'pin/rm':
          for (const cid of cids) if (!this.#pins.delete(cid)) throw new Error('not pinned or pinned indirectly')
          return okResponse({ Pins: cids })
        case 'pin/ls':
          return {
            status: 200,
            lines: cids.length > 0
              ? this.#named(cids, query.get('type') ?? 'all')
              : this.#all(query.get('type') ?? 'all')
          }
        default:
          return undefined
      }
    } catch (error) {
      return errorResponse(error instanceof Error ? error.message : String(error))
    }
  }

  async #add (cid: string, type: PinType, signal: AbortSignal): Promise<void> {
    const pinType = this.#pins.get(cid)
    if (type === 'direct' && pinType === 'recursive') throw new Error(`pin: ${cid} already pinned recursively`)
    if (type === 'recursive') {
      if (pinType === 'recursive') this.#pins.delete(cid)
      await this.#fetch(signal)
    }
    this.#pins.set(cid, type)
  }

  async #update (from: string, to: string, unpin: boolean, signal: AbortSignal): Promise<void> {
    if (this.#pins.get(from) !== 'recursive') throw new Error("'from' cid was not recursively pinned already")
    if (from === to) return
    if (this.#pins.get(to) === 'recursive') throw new Error("'to' cid was already recursively pinned")
    await this.#fetch(signal)
    this.#pins.set(to, 'recursive')
    if (unpin) this.#pins.delete(from)
  }

  async #fetch (signal: AbortSignal): Promise<void> {
    await this.#walk(signal)
    signal.throwIfAborted()
  }

  /** Lists the given CIDs. The whole call fails if any of them is not pinned. */
  #named (cids: readonly string[], type: string): readonly string[] {
    return cids.map((cid) => {
      const pinType = this.#pins.get(cid)
      if (pinType === undefined || (type !== 'all' && type !== pinType)) throw new Error(`path '${cid}' is not pinned`)
      return line({ Cid: cid, Type: pinType })
    })
  }

  /** Lists all pins of a type, in chunks of lines. */
  *#all (wanted: string): Generator<string> {
    let chunk = ''
    for (const [cid, type] of this.#pins) {
      if (wanted !== 'all' && wanted !== type) continue
      chunk += `{"Cid":"${cid}","Type":"${type}"}\n`
      if (chunk.length < 65_536) continue
      yield chunk
      chunk = ''
    }
    yield chunk
  }
}
