/** Lists the files that may exist only in this browser. */
import type { CID } from 'multiformats/cid'
import { handle } from '../../src/api/routes/handle.ts'
import type { RestRoute } from '../../src/api/routes/route.ts'
import { mapInOrder } from '../../src/base/async/concurrently.ts'
import { toArray } from '../../src/base/async/to-array.ts'
import { type AbortOptions, errorText } from '../../src/base/component.ts'
import { errorCodeOf } from '../../src/base/error-codes.ts'
import { isTab } from '../../src/cluster/members/peer-profile.ts'
import type { ClusterPeer } from '../../src/cluster/peer.ts'
import { distinct } from '../../src/model/blocks/block.ts'
import type { TabConnector } from '../ipfs/tab-connector.ts'
import { tabApi } from './tab-api.ts'

/** How long the servers may take to report their copies, in ms. */
const statusTimeout = 3000

/** Returns false if that is unknown. */
async function isOnServer (tab: ClusterPeer, cid: CID, { signal }: AbortOptions): Promise<boolean> {
  if (!tab.serverWatch.hasServer) return false
  const { self, monitor } = tab.context
  const statuses = await tab.status(cid, { signal, timeout: statusTimeout }).catch(() => signal?.throwIfAborted())
  return tab.members().some(({ id }) =>
    !id.equals(self) && !isTab(monitor, id) && statuses?.peerMap.get(id.toString())?.status === 'pinned'
  )
}

export const waitingFilesRoute = (tab: ClusterPeer, connector: TabConnector): RestRoute<string> =>
  handle(tabApi.waitingFiles, async ({ request: { signal } }, { all }) => {
    const { deferred, context: { consensus: { log } } } = tab
    const cids = distinct([
      ...deferred?.all().map(({ requested }) => requested.cid) ?? [],
      ...await connector.unconfirmed(),
      ...all === true ? (await toArray(connector.pins({ signal }))).map(({ cid }) => cid) : []
    ])
    const files = await toArray(mapInOrder(cids, async (cid) => {
      const add = deferred?.get(cid)
      if (add === undefined && await isOnServer(tab, cid, { signal })) {
        return await connector.confirm(cid).then(() => [])
      }
      // A tab with a partial pinset cannot look up every pin while it is offline.
      const pin = await (log.saved ?? log.pinset).get(cid, { signal }).catch(() => undefined)
      const error = add && deferred?.failures.get(add)
      const failure = error === undefined ? {} : { error: errorText(error), errorCode: errorCodeOf(error) }
      return [{ cid: cid.toString(), name: pin?.name ?? '', ...failure }]
    }))
    return files.flat()
  })
