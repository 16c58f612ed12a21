import { expect, it } from 'vitest'
import { explainDivergence } from './go-divergence.ts'
import { Ledger } from './ledger.ts'

/** `history` lists sequential operations on one CID: a value pins it, `-` unpins it, and `kill` kills the Go peer. */
it.for<[history: string, pinswarm: string | undefined, go: string | undefined, pattern: string | undefined]>([
  ['a kill', 'a', undefined, 'interrupted sync'],
  ['a b kill', 'b', 'a', 'interrupted sync'],
  ['a - kill', undefined, 'a', 'interrupted sync'],
  ['a - b', 'b', undefined, 'concurrent merges'],
  ['a -', undefined, 'a', 'concurrent merges'],
  ['a', 'a', undefined, undefined],
  ['a b', 'b', 'a', undefined],
  ['a kill b', 'b', 'a', undefined],
  ['- a kill', undefined, 'a', undefined],
  ['a - b kill', 'b', 'unknown', undefined],
  ['a - b kill', 'b', 'b', undefined]
])('after "%s", with %s on pinswarm and %s on Go, the pattern is %s', ([history, pinswarm, go, pattern]) => {
  const ledger = new Ledger()
  let beforeKill = 0
  for (const step of history.split(' ')) {
    if (step === 'kill') beforeKill = ledger.operations.length
    else ledger.acknowledge(ledger.begin('peer', 'cid', step === '-' ? undefined : step))
  }
  expect(explainDivergence({ cid: 'cid', pinswarm, go }, ledger.operations, beforeKill)).toBe(pattern)
})
