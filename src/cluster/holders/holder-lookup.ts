/**
 * Tells the reads of a connector which peers hold the content. A read otherwise asks only the connected peers, which in
 * a large cluster are a small share of the members.
 */
import type { PeerId } from '@libp2p/interface'
import type { CID } from 'multiformats/cid'
import { LruMap } from '../../base/collections/bounded-map.ts'
import { replacing } from '../../base/collections/override-methods.ts'
import { monotonicTime } from '../../base/component.ts'
import { peerIdFromText } from '../../base/encoding/peer-ids.ts'
import type { PeerConnector } from '../../content/ipfs/peer-connector.ts'
import { versionOf } from '../../content/versions/record.ts'
import { versionPrefix } from '../../content/versions/syntax.ts'
import { versionsOf } from '../../model/blocks/block.ts'
import type { PeerContext } from '../components.ts'

/** How long the holders of a root are cached, in ms. One read requests many blocks. */
const lifetime = 10_000
const maxHolders = 16

type Components = Pick<PeerContext, 'consensus' | 'scale' | 'clock'>

export function withHolderLookup (connector: PeerConnector, components: Components): PeerConnector {
  const known = new LruMap<string, { readonly at: number, readonly holders: Promise<readonly PeerId[]> }>(1000)
  const holdersOf = async (root: CID): Promise<readonly PeerId[]> => {
    const [key, at] = [root.toString(), monotonicTime(components.clock)]
    let entry = known.get(key)
    if (entry === undefined || at - entry.at >= lifetime) {
      known.set(key, entry = { at, holders: find(components, root) })
    }
    return await entry.holders
  }
  return replacing(connector, {
    blockGet: (cid, options) =>
      components.scale.isLarge
        ? holdersOf(options?.root ?? cid).then(async (from) => await connector.blockGet(cid, { ...options, from }))
        : connector.blockGet(cid, options)
  })
}

/** Returns the holders of the pin with this root, or else of the versions that have it as their content. */
async function find ({ consensus: { log: { pinset } }, scale }: Components, root: CID): Promise<readonly PeerId[]> {
  for (const cid of versionsOf(root)) {
    const pin = await pinset.get(cid)
    if (pin !== undefined) return pin.allocations.slice(0, maxHolders)
  }
  // A hub is connected to all holders, so it need not search.
  if (scale.isHub) return []
  const holders = new Set<string>()
  for await (const pins of pinset.listed({ namePrefix: versionPrefix })) {
    for (const pin of pins) {
      if (versionOf(pin)?.content === root.toString()) pin.allocations?.forEach((peer) => holders.add(peer))
    }
  }
  return [...holders].slice(0, maxHolders).map(peerIdFromText)
}
