import { expect, it } from 'vitest'
import { silentLogger, systemClock } from '../../../../src/base/component.ts'
import { placeholderInfo } from '../../../../src/cluster/status/pin-infos.ts'
import { StatusService } from '../../../../src/cluster/status/status.ts'
import { cidKey } from '../../../../src/model/pin/keys.ts'
import type { PinInfo } from '../../../../src/model/pin/pin-info.ts'
import { testCid, testPeer } from '../../../contract/values.ts'

const [self, other] = [testPeer(1), testPeer(2)]

/**
 * More pins than a peer normally accepts in another peer's status listing. That limit is 100,000 when the local pinset
 * is small.
 */
const count = 101_000
const cids = Array.from({ length: count }, (_, number) => testCid(number)).map((cid) => ({ cid, key: cidKey(cid) }))
  .sort((one, two) => one.key < two.key ? -1 : 1).map(({ cid }) => cid)

async function* infos (): AsyncGenerator<readonly PinInfo[]> {
  for (let from = 0; from < count; from += 1000) {
    yield await Promise.resolve(
      cids.slice(from, from + 1000).map((cid) =>
        placeholderInfo(cid, { peer: other, ping: undefined, status: 'pinned', now: 0 })
      )
    )
  }
}

/**
 * Lists the status of all pins, where the local peer has none and the other peer has `count`. Returns the number of
 * lines and the number of errors. Pass a `known` above 0 to simulate a local pinset that is still syncing.
 */
async function listed (known: number): Promise<{ readonly lines: number, readonly errors: number }> {
  const service = new StatusService(
    {
      self,
      clock: systemClock,
      log: silentLogger.forComponent('cluster'),
      options: { followerMode: false },
      consensus: {
        peerset: { peers: async () => [self, other] },
        log: { pinset: { count: () => 0 } },
        progress: () => ({ synced: 0, known })
      },
      monitor: { onAlert: () => () => {}, latestPing: () => undefined },
      tracker: { statusTexts: async function* () {} },
      rpc: { call: async () => '1.1.6+pinswarm.0.1.0', chunks: () => infos() }
    } as unknown as ConstructorParameters<typeof StatusService>[0]
  )
  let [lines, errors] = [0, 0]
  for await (const chunk of service.statusLines(0)) {
    lines += chunk.length
    errors += chunk.filter((line) => line.includes('cluster_error')).length
  }
  return { lines, errors }
}

it("limits the length of another peer's status listing, except while the local pinset is still syncing", async () => {
  expect(await listed(5)).toEqual({ lines: count, errors: 0 })
  expect((await listed(0)).lines).toBe(100_000)
})
