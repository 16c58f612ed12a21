/** Tests which pending pins delay a garbage collection in kubo. */
import { expect, it } from 'vitest'
import { KuboGcGuard } from '../../../../../src/content/ipfs/kubo/gc-guard.ts'
import { each, rawBlock } from '../../../../contract/ipfs-connector.ts'
import { collect, ManualClock, testPeer } from '../../../../contract/values.ts'

const root = await rawBlock('root')
const refusal = expect.stringContaining(`(pin ${root.cid})`) as string

it.for([
  { what: 'waits for an uploaded shard', isUploaded: true, isWhole: false, outcome: refusal },
  { what: 'waits for an upload before a restart', isUploaded: false, isWhole: true, outcome: refusal },
  { what: 'does not wait for a partial download', isUploaded: false, isWhole: false, outcome: 'collected' }
])('with a pending pin, a collection $what', async ({ isUploaded, isWhole, outcome }) => {
  const clock = new ManualClock()
  const guard = new KuboGcGuard({
    clock,
    stored: async (cids) => cids,
    isPinned: async () => false,
    isWhole: async () => isWhole,
    onUploaded: async () => {}
  })
  if (isUploaded) await collect(guard.upload(each([[root]]), () => each([root.cid]), { caller: testPeer(1) }))
  guard.awaits(() => [root.cid])
  // After this time, the upload itself no longer delays a collection.
  await clock.advance(60_000)
  const collection = collect(guard.collect(() => each(['collected']), {})).then(String, String)
  await clock.advance(70_000)
  expect(await collection).toEqual(outcome)
})
