/**
 * Records every operation requested of a cluster, and checks reads against the acknowledged operations. Each CID is
 * treated as a register that holds one value. An operation counts as later than all operations that its peer had
 * already acknowledged or returned in a read. The ledger checks these rules, which hold for every add-wins set with
 * priorities:
 * - A pin never wins over a later pin, unless the later pin may have been unpinned.
 * - Once a peer has seen a pin and acknowledged an unpin of its CID, that pin never reappears.
 * - An acknowledged pin, or a later pin of its CID, is present unless an unpin may have removed it.
 */

/** A pin or an unpin. A pin writes `value`; for an unpin, `value` is undefined. */
export interface Operation {
  readonly id: number
  readonly peer: string
  readonly cid: string
  readonly value: string | undefined
  /**
   * `open`: no response yet. `acknowledged`: the peer confirmed it. `doubtful`: it may or may not take effect.
   * `refused`: it had no effect.
   */
  state: 'open' | 'acknowledged' | 'doubtful' | 'refused'
  /** The operations that the peer is known to have merged by the time this operation was requested. */
  readonly seen: ReadonlySet<number>
  /** The IDs of all operations that precede this one, directly or indirectly, as a bit set. */
  readonly past: bigint
  readonly begun: number
  ended: number | undefined
}

interface Knowledge {
  readonly id: number
  mark: number
}

export class Ledger {
  readonly operations: Operation[] = []
  readonly #byValue = new Map<string, Operation>()
  readonly #byCid = new Map<string, Operation[]>()
  /**
   * The operations that each peer is known to have merged. Each entry's `mark` is the number of writes that the peer's
   * store had completed when the operation was merged.
   */
  readonly #known = new Map<string, Knowledge[]>()
  #time = 0

  /** Records a new operation. Values must be unique, so that a read identifies the operation. */
  begin (peer: string, cid: string, value: string | undefined): Operation {
    const seen = new Set(this.#knowledge(peer).map(({ id }) => id))
    let past = 0n
    for (const id of seen) past |= this.#at(id).past | bit(id)
    const operation: Operation = {
      id: this.operations.length,
      peer,
      cid,
      value,
      state: 'open',
      seen,
      past,
      begun: this.#time++,
      ended: undefined
    }
    this.operations.push(operation)
    if (value !== undefined) {
      if (this.#byValue.has(value)) throw new Error(`the value ${value} is used twice`)
      this.#byValue.set(value, operation)
    }
    this.#byCid.set(cid, [...this.#of(cid), operation])
    return operation
  }

  acknowledge (operation: Operation, mark = 0): void {
    this.#end(operation, 'acknowledged')
    this.#knowledge(operation.peer).push({ id: operation.id, mark })
  }

  /** Records that the operation or its peer failed. The operation may still take effect. */
  doubt (operation: Operation): void {
    this.#end(operation, 'doubtful')
  }

  /** Records that the peer rejected the operation without changes, as for an unpin of an unknown CID. */
  refuse (operation: Operation): void {
    this.#end(operation, 'refused')
  }

  /**
   * Records that the peer's store lost all writes after the first `mark` writes. The peer no longer counts as having
   * merged the operations in those writes. Any of them that it made itself become `doubtful`.
   */
  lose (peer: string, mark: number): void {
    const known = this.#knowledge(peer)
    this.#known.set(peer, known.filter((one) => one.mark <= mark))
    for (const { id } of known.filter((one) => one.mark > mark)) {
      const operation = this.#at(id)
      if (operation.peer === peer) operation.state = 'doubtful'
    }
  }

  /**
   * Starts a read of a CID on a peer. Call the returned function with the value that was read. It returns the rule that
   * this value violates, if any.
   */
  startRead (peer: string, cid: string): (value: string | undefined, mark?: number) => string | undefined {
    // Leave out changes that are still buffered in the peer's memory, because a read does not have to show them yet.
    const before = new Set(this.#knowledge(peer).filter(({ mark }) => mark < Infinity).map(({ id }) => id))
    return (value, mark = 0) => {
      const shown = value === undefined ? undefined : this.#byValue.get(value)
      const known = shown === undefined ? undefined : this.#knowledge(peer).find(({ id }) => id === shown.id)
      if (known !== undefined) known.mark = Math.min(known.mark, mark)
      else if (shown !== undefined) this.#knowledge(peer).push({ id: shown.id, mark })
      return this.check(cid, value, ({ id }) => before.has(id))
    }
  }

  /**
   * Checks a value that was read for a CID, and returns the rule that it violates, if any. `merged` selects the
   * operations that the reader is known to have merged.
   */
  check (
    cid: string,
    value: string | undefined,
    merged: (operation: Operation) => boolean = ({ state }) => state === 'acknowledged'
  ): string | undefined {
    const all = this.#of(cid)
    if (value === undefined) {
      const lost = all.find((operation) =>
        operation.value !== undefined && merged(operation) && !this.#mayBeUnpinned(operation)
      )
      return lost === undefined ? undefined : `${describe(lost)} is missing`
    }
    const shown = this.#byValue.get(value)
    if (shown === undefined || shown.cid !== cid) return `the value ${value} of ${cid} was never asked for`
    const unpin = all.find((operation) =>
      operation.value === undefined && operation.state === 'acknowledged' && merged(operation)
      && operation.seen.has(shown.id)
    )
    if (unpin !== undefined) return `${describe(shown)} is there although unpinned by ${describe(unpin)}`
    const newer = all.find((operation) =>
      operation.value !== undefined && merged(operation) && (operation.past & bit(shown.id)) !== 0n
      && !this.#mayBeUnpinned(operation)
    )
    return newer === undefined ? undefined : `${describe(shown)} is shown in place of the later ${describe(newer)}`
  }

  /** Checks a whole pinset, given as values by CID. */
  checkAll (pinset: ReadonlyMap<string, string>): readonly string[] {
    const cids = new Set([...this.#byCid.keys(), ...pinset.keys()])
    return [...cids].flatMap((cid) => this.check(cid, pinset.get(cid)) ?? [])
  }

  /**
   * Returns true if an unpin may have removed this pin. That is possible for any unpin of the same CID that had not
   * completed when the pin was requested.
   */
  #mayBeUnpinned (pin: Operation): boolean {
    return this.#of(pin.cid).some((operation) =>
      operation.value === undefined && operation.state !== 'refused' && !isOver(operation, pin.begun)
    )
  }

  #end (operation: Operation, state: 'acknowledged' | 'doubtful' | 'refused'): void {
    operation.state = state
    operation.ended = this.#time++
  }

  #of (cid: string): readonly Operation[] {
    return this.#byCid.get(cid) ?? []
  }

  #at (id: number): Operation {
    const operation = this.operations[id]
    if (operation === undefined) throw new Error(`no operation ${id}`)
    return operation
  }

  #knowledge (peer: string): Knowledge[] {
    const known = this.#known.get(peer) ?? []
    this.#known.set(peer, known)
    return known
  }
}

/** Returns true if the operation was acknowledged before `time`. */
export const isOver = ({ state, ended }: Operation, time: number): boolean =>
  state === 'acknowledged' && ended !== undefined && ended < time

const bit = (id: number): bigint => 1n << BigInt(id)

const describe = ({ id, peer, cid, value, state }: Operation): string =>
  `${value === undefined ? 'unpin' : `pin ${value}`} of ${cid} (operation ${id} of ${peer}, ${state})`
