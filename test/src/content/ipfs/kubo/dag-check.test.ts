import { multiaddr } from '@multiformats/multiaddr'
import { expect, it } from 'vitest'
import { silentLogger } from '../../../../../src/base/component.ts'
import { KuboConnector } from '../../../../../src/content/ipfs/kubo/kubo.ts'
import { pinWith } from '../../../../../src/model/pin/pin.ts'
import { testCid } from '../../../../contract/values.ts'

const line = (size: number, last = false): string =>
  `${
    JSON.stringify({
      ...last ? { UniqueBlocks: 2, Ratio: 1 } : {},
      TotalSize: size,
      DagStats: [{ Cid: testCid(1).toString(), Size: size, NumBlocks: 2 }]
    })
  }\n`

it.each([
  ['has all blocks', [line(10), line(30), line(30, true)], '', true],
  ['ends the stream with an error', [line(10)], 'error traversing DAG: ipld: could not find QmX', false],
  // A failed stream may end early with no error text, because kubo sends the error in a trailer and `fetch` cannot read
  // trailers.
  ['ends the stream early without an error', [line(10)], '', false],
  ['returns an empty response', [], '', false]
])('checks DAG completeness against a kubo that %s', async (_what, lines, streamError, isWhole) => {
  const requested: string[] = []
  const kubo = new KuboConnector(
    multiaddr('/ip4/127.0.0.1/tcp/5001'),
    { logger: silentLogger },
    {
      post: async (url) => {
        requested.push(url)
        return {
          status: 200,
          body: (async function* () {
            for (const text of lines) yield new TextEncoder().encode(text)
          })(),
          streamError: () => streamError
        }
      }
    }
  )
  let bytes = 0
  expect(
    await kubo.isWhole(pinWith(testCid(1)), {
      onBytes: (more) => {
        bytes += more
      }
    })
  ).toBe(isWhole)
  expect(bytes).toBe(lines.length === 0 ? 0 : lines.length === 1 ? 10 : 30)
  expect(requested).toEqual([expect.stringContaining('offline=true')])
})
