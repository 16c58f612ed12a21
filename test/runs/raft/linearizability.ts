/**
 * Checks the history of one register for linearizability, using Wing and Gong's search with Lowe's cache of visited
 * states.
 */
export interface Operation {
  readonly kind: 'write' | 'read'
  /** The empty string means no value, which is also the initial state. */
  readonly value: string
  readonly begin: number
  /**
   * The time at which the operation returned. Infinity for a failed write, which may take effect at any later time, or
   * never.
   */
  readonly end: number
}

export function isLinearizable (history: readonly Operation[]): boolean {
  const read = new Set(history.flatMap(({ kind, value }) => kind === 'read' ? [value] : []))
  // Ignore a failed write if no read returned its value, because such a write can always be placed last in the order.
  const operations = history.filter(({ end, value }) => end < Infinity || read.has(value))
    .sort((one, other) => one.begin - other.begin)
  const seen = new Set<string>()
  const open = [{ left: [...operations.keys()], value: '' }]
  for (let state = open.pop(); state !== undefined; state = open.pop()) {
    const { left, value } = state
    const firstEnd = Math.min(...left.map((index) => (operations[index] as Operation).end))
    if (firstEnd === Infinity) return true
    for (const index of left) {
      const next = operations[index] as Operation
      if (next.begin > firstEnd) break
      if (next.kind === 'read' && next.value !== value) continue
      const after = { left: left.filter((other) => other !== index), value: next.value }
      const name = `${after.left.join()} ${after.value}`
      if (!seen.has(name)) open.push(after)
      seen.add(name)
    }
  }
  return false
}
