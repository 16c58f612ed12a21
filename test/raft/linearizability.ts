/** Checks the history of one register: the search of Wing and Gong, with Lowe's cache of states that were seen. */
export interface Operation {
  readonly kind: 'write' | 'read'
  /** Empty: nothing is there, as at the beginning. */
  readonly value: string
  readonly begin: number
  /** Infinity for a write that has failed: it may take effect at any later time, or never. */
  readonly end: number
}

export function isLinearizable (history: readonly Operation[]): boolean {
  const read = new Set(history.flatMap(({ kind, value }) => kind === 'read' ? [value] : []))
  // An open write that nobody has read can always come last.
  const operations = history.filter(({ end, value }) => end < Infinity || read.has(value))
    .sort((one, other) => one.begin - other.begin)
  const seen = new Set<string>()
  const open = [{ left: [...operations.keys()], value: '' }]
  for (let state = open.pop(); state !== undefined; state = open.pop()) {
    const { left, value } = state
    const firstEnd = Math.min(...left.map((place) => (operations[place] as Operation).end))
    if (firstEnd === Infinity) return true
    for (const place of left) {
      const next = operations[place] as Operation
      if (next.begin > firstEnd) break
      if (next.kind === 'read' && next.value !== value) continue
      const after = { left: left.filter((other) => other !== place), value: next.value }
      const name = `${after.left.join()} ${after.value}`
      if (!seen.has(name)) open.push(after)
      seen.add(name)
    }
  }
  return false
}
