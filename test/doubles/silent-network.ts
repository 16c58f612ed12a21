import type { ContentNetwork } from '../../src/model/blocks/block-sources.ts'
import { untilAborted } from '../contract/waiting.ts'

/** An IPFS network without peers. A fetch waits until it is aborted. */
export const silentNetwork: ContentNetwork = {
  id: async () => ({ addresses: [], error: '' }),
  fetch: async (_cid, options) => await untilAborted(options),
  connect: async () => {},
  peers: () => [],
  stop: async () => {}
}
