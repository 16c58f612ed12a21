import { expect, it } from 'vitest'
import { withKeepAlive } from '../../../src/api/http/keep-alive.ts'
import type { GcPart } from '../../../src/api/json/repo-gc.ts'
import { repoGcText } from '../../../src/api/json/repo-gc.ts'
import { encodeJson } from '../../../src/base/encoding/go/json.ts'
import { each } from '../../contract/ipfs-connector.ts'
import { collect, ManualClock } from '../../contract/values.ts'

const parts: readonly GcPart[] = [
  { peer: 'a', peername: 'alpha', keys: [{ key: '1' }, { key: null, error: '<busy>' }], error: '' },
  { peer: 'a', peername: 'alpha', keys: [{ key: '2' }], error: '' },
  { peer: 'a', peername: 'alpha', keys: [], error: '' },
  { peer: 'b', peername: '', keys: [], error: 'gone' },
  { peer: 'c', peername: 'c', keys: [], error: '' },
  { peer: 'c', peername: 'c', keys: [{ key: '3' }], error: 'the disk failed' }
]
const whole = {
  peer_map: {
    a: { peer: 'a', peername: 'alpha', keys: [{ key: '1' }, { key: null, error: '<busy>' }, { key: '2' }] },
    b: { peer: 'b', peername: '', keys: [], error: 'gone' },
    c: { peer: 'c', peername: 'c', keys: [{ key: '3' }], error: 'the disk failed' }
  }
}

it.each(['', '    '])('streams the same JSON as encoding the whole GC report, with indent "%s"', async (indent) => {
  expect((await collect(repoGcText(each(parts), indent))).join('')).toBe(`${encodeJson(whole, indent)}\n`)
  expect((await collect(repoGcText(each([]), indent))).join('').replaceAll(/\s/g, '')).toBe('{"peer_map":{}}')
})

it('sends keep-alive newlines during a slow response without changing its JSON value', async () => {
  const clock = new ManualClock()
  const { promise: freed, resolve } = Promise.withResolvers<void>()
  const bytes = withKeepAlive(
    (async function* () {
      yield '{"a":'
      await freed
      yield '1}'
    })(),
    clock,
    20_000
  )
  let text = ''
  const next = async (): Promise<void> => {
    text += new TextDecoder().decode((await bytes.next()).value ?? undefined)
  }
  await next()
  for (const _ of [1, 2]) {
    const silent = next()
    await clock.advance(20_000)
    await silent
  }
  expect(text).toBe('{"a":\n\n')
  resolve()
  await next()
  expect(JSON.parse(text)).toEqual({ a: 1 })
  expect((await bytes.next()).done).toBe(true)
})
