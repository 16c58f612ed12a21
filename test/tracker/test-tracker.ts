import { onTestFinished } from 'vitest'
import type { StatelessTrackerComponents, StatelessTrackerOptions } from '../../src/tracker/stateless.ts'
import { statelessTracker } from '../../src/tracker/stateless.ts'
import type { PinTracker } from '../../src/tracker/tracker.ts'
import { testPeer } from '../contract/values.ts'

/** Creates a tracker, by default for `testPeer(1)`, and stops it when the test ends. Does not start it. */
export function testTracker (
  components: Pick<StatelessTrackerComponents, 'pinset' | 'connector'> & Partial<StatelessTrackerComponents>,
  options?: StatelessTrackerOptions
): PinTracker {
  const identity = () => ({ peerName: 'one', ipfsAddresses: [] })
  const tracker = statelessTracker({ peerId: testPeer(1), identity, ...components }, options)
  onTestFinished(() => tracker.stop())
  return tracker
}
