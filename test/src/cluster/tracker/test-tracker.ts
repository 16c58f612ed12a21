import { onTestFinished } from 'vitest'
import type { StatelessTrackerComponents, StatelessTrackerOptions } from '../../../../src/cluster/tracker/stateless.ts'
import { statelessTracker } from '../../../../src/cluster/tracker/stateless.ts'
import type { PinTracker } from '../../../../src/cluster/tracker/tracker.ts'
import { peerConnector } from '../../../../src/content/ipfs/peer-connector.ts'
import type { IpfsConnector } from '../../../../src/model/blocks/connector.ts'
import { testPeer } from '../../../contract/values.ts'
import { withoutCluster } from '../../../doubles/without-cluster.ts'

/** Creates a tracker, by default for `testPeer(1)`, and stops it when the test ends. Does not start it. */
export function testTracker (
  components: Pick<StatelessTrackerComponents, 'pinset'> & Partial<Omit<StatelessTrackerComponents, 'connector'>> & {
    readonly connector: IpfsConnector
  },
  options?: StatelessTrackerOptions
): PinTracker {
  const identity = () => ({ peerName: 'one', ipfsAddresses: [] })
  const connector = peerConnector(components.connector)
  const tracker = statelessTracker(
    { peerId: testPeer(1), identity, ...withoutCluster, ...components, connector },
    options
  )
  onTestFinished(() => tracker.stop())
  return tracker
}
