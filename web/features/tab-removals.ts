/** The routes with which a tab lists and restores removed pins. It forwards them, because only servers record removals. */
import { notInTabsError } from '../../src/api/api.ts'
import { editingApi } from '../../src/api/definitions/editing.ts'
import { cidParameter, pinSelection } from '../../src/api/query.ts'
import { handle } from '../../src/api/routes/handle.ts'
import type { RestRoute } from '../../src/api/routes/route.ts'
import { mapped } from '../../src/base/async/mapped.ts'
import { toArray } from '../../src/base/async/to-array.ts'
import type { ClusterPeer } from '../../src/cluster/peer.ts'
import type { removedPinJson, withPinJson } from '../../src/features/editing/result-json.ts'
import type { RestoreResult } from '../../src/model/pin/editing.ts'
import { maxRestoredPins } from '../../src/network/rpc/method-schemas.ts'
import { ServerFinder } from './server-finder.ts'

/** A trusted server has written these lines with the codec of the same route. */
const parsed = <Line>(lines: AsyncIterable<string>): AsyncIterable<Line> =>
  mapped(lines, (line) => JSON.parse(line) as Line)

export function tabRemovalRoutes (tab: ClusterPeer): readonly RestRoute[] {
  const { rpc } = tab.context
  const servers = new ServerFinder(tab, {
    action: 'restore removed files',
    probe: async (server, options) => await toArray(rpc.stream(server, 'Removals.List', [0], options))
  })
  const { removedPins, pinRestore } = editingApi
  return [
    handle(removedPins, async ({ query, request: { signal } }) => {
      if ([...query.keys()].some((key) => key !== 'limit')) {
        throw notInTabsError(404, 'GET /pinset/removed with a filter')
      }
      const limit = pinSelection(query)?.limit ?? Number.MAX_SAFE_INTEGER
      const { server } = await servers.find({ signal })
      return parsed<ReturnType<typeof removedPinJson>>(rpc.stream(server, 'Removals.List', [limit], { signal }))
    }),
    handle(pinRestore, async ({ query, request: { signal } }, { body: { cids } }) => {
      if (query.size > 0 || !cids) throw notInTabsError(404, 'POST /pinset/restore with parameters')
      const lists = Array.from(
        { length: Math.ceil(cids.length / maxRestoredPins) },
        (_, at) => cids.slice(at * maxRestoredPins, (at + 1) * maxRestoredPins).map(cidParameter)
      )
      const { server } = await servers.find({ signal })
      return parsed<ReturnType<typeof withPinJson<RestoreResult>>>(
        rpc.stream(server, 'Removals.Restore', lists, { signal })
      )
    })
  ]
}
