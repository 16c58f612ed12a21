/**
 * Records the writes acknowledged during the soak test, which determine what the pinsets must contain. Each CID is
 * pinned once and unpinned at most once.
 */

export interface Writer {
  readonly name: string
  readonly side: 'go' | 'ours'
}

interface Change {
  readonly writer: Writer
  readonly acknowledgedAt: number
}

interface Entry {
  pin: Change
  /** The acknowledged unpin, if any, or `doubtful` if the unpin request got no response. */
  unpin: Change | 'doubtful' | undefined
}

export interface Verdict {
  /** Acknowledged writes that are missing from the pinset, except for the writes counted in `lostByGo`. */
  readonly lost: readonly string[]
  /** Number of missing writes that a Go peer acknowledged just before it was killed. */
  readonly lostByGo: number
  /** Pins that are present but were never requested. */
  readonly unknown: readonly string[]
}

/** A Go peer is allowed to lose writes acknowledged within this many ms before it is killed. */
const goWindow = 10_000

export class SoakLedger {
  readonly #entries = new Map<string, Entry>()
  /** CIDs whose pin request got no response. They may or may not be in the pinset. */
  readonly #doubtful = new Set<string>()
  readonly #kills = new Map<string, number[]>()

  pinned (cid: string, writer: Writer, at: number): void {
    this.#entries.set(cid, { pin: { writer, acknowledgedAt: at }, unpin: undefined })
  }

  pinDoubtful (cid: string): void {
    this.#doubtful.add(cid)
  }

  unpinned (cid: string, writer: Writer, at: number): void {
    this.#entry(cid).unpin = { writer, acknowledgedAt: at }
  }

  unpinDoubtful (cid: string): void {
    this.#entry(cid).unpin = 'doubtful'
  }

  /** Returns true if the pin request got no response. */
  isDoubtful (cid: string): boolean {
    return this.#doubtful.has(cid)
  }

  /** Records that the writer was killed abruptly. */
  killed (writer: Writer, at: number): void {
    this.#kills.set(writer.name, [...this.#kills.get(writer.name) ?? [], at])
  }

  /** Returns the missing writes and unexpected pins of a pinset. */
  judge (pinset: ReadonlySet<string>): Verdict {
    const lost: string[] = []
    const unknown: string[] = []
    let lostByGo = 0
    const miss = (text: string, { writer, acknowledgedAt }: Change): void => {
      if (this.#mayForget(writer, acknowledgedAt)) lostByGo++
      else lost.push(`${text} (acknowledged by ${writer.name} at ${new Date(acknowledgedAt).toISOString()})`)
    }
    for (const [cid, { pin, unpin }] of this.#entries) {
      if (unpin === undefined && !pinset.has(cid)) miss(`pin of ${cid}`, pin)
      else if (unpin !== undefined && unpin !== 'doubtful' && pinset.has(cid)) miss(`unpin of ${cid}`, unpin)
    }
    for (const cid of pinset) if (!this.#entries.has(cid) && !this.#doubtful.has(cid)) unknown.push(cid)
    return { lost, lostByGo, unknown }
  }

  #mayForget ({ name, side }: Writer, at: number): boolean {
    return side === 'go' && (this.#kills.get(name) ?? []).some((kill) => at <= kill && kill - at <= goWindow)
  }

  #entry (cid: string): Entry {
    const entry = this.#entries.get(cid)
    if (entry === undefined) throw new Error(`${cid} was never pinned`)
    return entry
  }
}
