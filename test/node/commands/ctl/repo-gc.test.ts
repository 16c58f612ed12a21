import { expect, it } from 'vitest'
import { formatRepoGc } from '../../../../node/commands/ctl/format/health.ts'
import { gcPartsOf } from '../../../../node/commands/ctl/gc-parts.ts'
import { jsonIndent, prettyJson } from '../../../../node/commands/ctl/output.ts'
import { repoGcText } from '../../../../src/api/json/repo-gc.ts'
import { collect } from '../../../contract/values.ts'

const report = {
  peer_map: {
    a: { peer: 'a', peername: 'alpha', keys: [{ key: 'one' }, { key: null, error: 'busy "<now>"' }, { key: 'ü' }] },
    b: { peer: 'b', peername: '', keys: [], error: 'gone' },
    c: { peer: 'c', peername: 'c', keys: [], error: '' },
    d: { peer: 'd', peername: 'd', keys: [{ key: 'two' }], error: 'the disk failed' }
  }
}
const bytes = new TextEncoder().encode(JSON.stringify(report))
const inPieces = async function* (size: number, end = bytes.length): AsyncGenerator<Uint8Array> {
  for (let at = 0; at < end; at += size) yield bytes.slice(at, Math.min(end, at + size))
}

it.each([1, 7, 10_000])('prints the same GC report when it arrives in chunks of %d bytes', async (size) => {
  const text = await collect(formatRepoGc(gcPartsOf(inPieces(size))))
  expect(text.join('')).toBe(
    'alpha          \n  > CIDs:\n    - one\n    - ERROR: busy "<now>"\n    - ü\nb               | ERROR: gone\n  > CIDs:\nc              \n  > CIDs:\nd              \n  > CIDs:\n    - two\n    - ERROR: the disk failed\n'
  )
  const { c: { error: _, ...c }, a, b, d } = report.peer_map
  expect((await collect(repoGcText(gcPartsOf(inPieces(size)), jsonIndent))).join('')).toBe(
    prettyJson({ peer_map: { a, b, c, d } })
  )
})

it('rejects a GC report that is truncated or not JSON', async () => {
  await expect(collect(gcPartsOf(inPieces(50, bytes.length - 3)))).rejects.toThrow('report is truncated')
  await expect(collect(gcPartsOf((async function* () {
    yield new TextEncoder().encode('<html>')
  })()))).rejects.toThrow('invalid JSON')
})
