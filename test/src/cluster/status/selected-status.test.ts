import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import type { SelectedComponents } from '../../../../src/cluster/status/selected-status.ts'
import { selectedLines } from '../../../../src/cluster/status/selected-status.ts'
import { cidKey } from '../../../../src/model/pin/keys.ts'
import type { GlobalPinInfo } from '../../../../src/model/pin/pin-info.ts'
import { pinToJson } from '../../../../src/model/pin/pin-json.ts'
import type { PinSelection } from '../../../../src/model/pin/selection.ts'
import { meets } from '../../../../src/model/pin/selection.ts'
import { globalText, shortText, summaryText } from '../../../../src/model/pin/status-text.ts'
import type { StatusFilter, TrackerStatus } from '../../../../src/model/pin/status.ts'
import { matchesFilter, parseStatusFilter, trackerStatusBits } from '../../../../src/model/pin/status.ts'
import { testPin } from '../../../contract/consensus.ts'
import { collect, testCid, testPeer } from '../../../contract/values.ts'
import { runningCluster } from '../test-cluster.ts'

interface Line {
  readonly cid: string
  readonly name: string
  readonly metadata: Readonly<Record<string, string>> | null
  readonly peer_map: Readonly<Record<string, { readonly status: TrackerStatus }>>
}
const parsed = (chunks: readonly (readonly string[])[]): readonly Line[] =>
  chunks.flat().map((line) => JSON.parse(line) as Line)
const statusesOf = ({ cid, peer_map: peers }: Line): string =>
  `${cid} ${Object.entries(peers).map(([peer, { status }]) => `${peer.slice(-4)}=${status}`).join(' ')}`

/**
 * Computes the expected result by filtering the full listing in memory. Drops the peers whose status does not match,
 * and then the pins that have no peers left.
 */
const filtered = (
  lines: readonly Line[],
  filter: StatusFilter,
  { after, limit, ...conditions }: PinSelection
): readonly Line[] =>
  lines
    .filter((line) =>
      meets(conditions, line) && (after === undefined || cidKey(after) < `/${line.cid.slice(1).toUpperCase()}`)
    )
    .map((line) => ({
      ...line,
      peer_map: Object.fromEntries(
        Object.entries(line.peer_map).filter(([, { status }]) => matchesFilter(status, filter))
      )
    }))
    .filter((line) => Object.keys(line.peer_map).length > 0).slice(0, limit)

describe('the status of selected pins', () => {
  const settled = ['pinned', 'remote', 'sharded', 'unexpectedly_unpinned'] as const
  const statuses = fc.tuple(...[1, 2].map(() => fc.constantFrom(...settled, 'pinning', 'pin_error' as const)))

  it('matches a filtered full listing, both when pins are queried one by one and when they are listed', async () => {
    const pins = fc.array(fc.record({ name: fc.constantFrom('a', 'b'), peerStatuses: statuses }), {
      minLength: 1,
      maxLength: 60
    })
    const bits = fc.subarray([...settled, 'pinning' as const]).map((names) =>
      names.reduce((all, name) => all | trackerStatusBits[name], 0)
    )
    const selection = fc.record({
      name: fc.constantFrom('a', undefined),
      limit: fc.option(fc.integer({ min: 1, max: 20 }), { nil: undefined }),
      after: fc.option(fc.nat(60).map(testCid), { nil: undefined })
    })
    await fc.assert(
      fc.property(pins, bits, selection, fc.nat(5000), async (list, filter, wanted, size) => {
        const cids = list.map((_, number) => testCid(number)).toSorted((a, b) => cidKey(a) < cidKey(b) ? -1 : 1)
        const infos = list.map(({ name, peerStatuses }, number): GlobalPinInfo => ({
          cid: cids[number] ?? testCid(0),
          name,
          allocations: [],
          origins: [],
          created: 0,
          metadata: {},
          peerMap: new Map(
            peerStatuses.map((
              status,
              index
            ) => [testPeer(index + 1).toString(), {
              peerName: '',
              ipfsAddresses: [],
              status,
              timestamp: 0,
              error: '',
              attemptCount: 0,
              priorityPin: false
            }])
          )
        }))
        const all = infos.map((info) =>
          globalText(summaryText(info), [...info.peerMap].map(([peer, short]) => [peer, shortText(short)]))
        )
        let queried = 0
        const components: SelectedComponents = {
          pinset: {
            count: () => size,
            listed: async function* ({ after, limit, ...conditions } = {}) {
              yield infos.filter(({ cid, name, metadata }) =>
                meets(conditions, { name, metadata }) && (after === undefined || cidKey(cid) > cidKey(after))
              ).slice(0, limit).map(({ cid, name }) => pinToJson({ ...testPin(0), cid, name }))
            }
          },
          query: async (wantedCids) => {
            queried += wantedCids.length
            return wantedCids.flatMap((cid) => infos.filter((info) => info.cid.equals(cid)))
          },
          list: async function* (range) {
            for (const line of filtered(parsed([all]), filter, range)) yield [JSON.stringify(line)]
          }
        }
        const lines = parsed(await collect(selectedLines(components, filter, wanted)))
        expect(lines).toEqual(filtered(parsed([all]), filter, wanted))
        expect(queried).toBeLessThanOrEqual(size / 20)
      }),
      { numRuns: 400 }
    )
  })

  it('supports paging and selection by name, status and metadata across all peers', async () => {
    const cluster = await runningCluster(3, { replicationFactorMin: 2, replicationFactorMax: 2 })
    const count = 160
    for (let number = 0; number < count; number++) {
      await cluster.at(number % 3).peer.pin(testCid(number), {
        name: `${number % 4 === 0 ? 'four' : 'pin'}/${number}`,
        metadata: { owner: number % 7 === 0 ? 'ana' : 'bob' }
      })
    }
    const { peer } = cluster.at(0)
    const all = await cluster.until(async () => {
      const lines = parsed(await collect(peer.statusLines(0)))
      expect(lines.map((line) => Object.values(line.peer_map).map(({ status }) => status).toSorted().join())).toEqual(
        Array.from({ length: count }, () => 'pinned,pinned,remote')
      )
      return lines
    })
    // Remove a pin from one IPFS node without the cluster noticing.
    const lost = testCid(8)
    const holder =
      cluster.members.find(({ id }) =>
        all.find(({ cid }) => cid === lost.toString())?.peer_map[id.toString()]?.status === 'pinned'
      ) ?? cluster.at(0)
    await holder.connector.unpin(lost)
    const now = parsed(await collect(peer.statusLines(0)))
    for (const names of ['', 'pinned', 'remote', 'unexpectedly_unpinned', 'queued,error']) {
      const filter = parseStatusFilter(names)
      for (
        const wanted of [
          { limit: 2 },
          { limit: 70, after: testCid(3) },
          { name: 'four/8' },
          { namePrefix: 'four/' },
          { metadata: { owner: 'ana' }, limit: 1 },
          { name: 'none' }
        ] satisfies readonly PinSelection[]
      ) {
        for (const local of [false, true]) {
          const list = local ? parsed(await collect(peer.statusLines(0, { local }))) : now
          expect(
            parsed(await collect(peer.statusLines(filter, { ...wanted, local }))).map(statusesOf),
            `${names} ${JSON.stringify(wanted)} ${local}`
          ).toEqual(filtered(list, filter, wanted).map(statusesOf))
        }
      }
    }
  })

  it('does not query an unresponsive peer again in the same listing', async () => {
    const cluster = await runningCluster(2)
    for (let number = 0; number < 200; number++) await cluster.at(0).peer.pin(testCid(number))
    let calls = 0
    const { transport } = cluster.at(0)
    transport.openStream = async () => {
      calls++
      throw new Error('no way there')
    }
    const lines = parsed(await collect(cluster.at(0).peer.statusLines(0, { limit: 4 })))
    expect(lines.map(({ peer_map: peers }) => peers[cluster.at(1).id.toString()]?.status)).toEqual(
      Array.from({ length: 4 }, () => 'cluster_error')
    )
    calls = 0
    // The failing peer should be contacted twice: once while the eight pins are queried individually in four rounds,
    // and once when the query falls back to a full listing.
    expect(await collect(cluster.at(0).peer.statusLines(parseStatusFilter('unexpectedly_unpinned'), { limit: 1 })))
      .toEqual([])
    expect(calls).toBe(2)
  })
})
