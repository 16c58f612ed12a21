import { expect, it } from 'vitest'
import { explainDivergence } from './go-divergence.ts'
import { Ledger } from './ledger.ts'

/**
 * `history` lists sequential operations on one CID: a value pins it, `-` unpins it, and `kill` kills the Go peer. The Go
 * peer makes the operations that start with `go:`. It may receive the others together, and merge them concurrently.
 */
it.for<[history: string, pinswarm: string | undefined, go: string | undefined, pattern: string | undefined]>([
  ['a kill', 'a', undefined, 'interrupted sync'],
  ['a b kill', 'b', 'a', 'interrupted sync'],
  ['a - kill', undefined, 'a', 'interrupted sync'],
  ['a - b', 'b', undefined, 'concurrent merges'],
  ['a -', undefined, 'a', 'concurrent merges'],
  ['a go:- b', 'b', undefined, undefined],
  ['go:a -', undefined, 'a', undefined],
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
    const value = step.replace('go:', '')
    if (step === 'kill') beforeKill = ledger.operations.length
    else ledger.acknowledge(ledger.begin(value === step ? 'other' : 'go', 'cid', value === '-' ? undefined : value))
  }
  expect(explainDivergence({ cid: 'cid', pinswarm, go }, ledger.operations, { name: 'go', beforeKill })).toBe(pattern)
})
