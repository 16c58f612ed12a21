/** Routes that deny content, find it in stored folders, and list the erasures that are not complete. */
import { CID } from 'multiformats/cid'
import { toArray } from '../../base/async/to-array.ts'
import { type AbortOptions, monotonicTime } from '../../base/component.ts'
import type { Infer } from '../../base/encoding/json-codec.ts'
import type { ClusterPeer } from '../../cluster/peer.ts'
import { type Denial, denialOf, denialTarget } from '../../cluster/withdrawals/denials.ts'
import { FileDifference } from '../../content/ipfs/dag/find-content.ts'
import { versionOf } from '../../content/versions/record.ts'
import { changeRecords } from '../../features/editing/admin-records.ts'
import { clusterReader, type ClusterReaderComponents } from '../../features/sharing/cluster-reader.ts'
import { isEmptyContent } from '../../features/sharing/content-relation.ts'
import { defaultCids, searchPins, storedAliases } from '../../features/sharing/denylists/find-pins.ts'
import { distinct } from '../../model/blocks/block.ts'
import { denialHashOf } from '../../model/blocks/denial.ts'
import { takedownApi } from '../definitions/takedown.ts'
import { ApiError, badRequest } from '../errors.ts'
import { handle } from './handle.ts'
import type { RestRoute } from './route.ts'
import { slowListing } from './slow-listing.ts'

export interface TakedownHost extends ClusterReaderComponents {
  readonly peer: Pick<ClusterPeer, 'context' | 'removedPins' | 'openErasures'>
}

/** The time between two reports of progress, in ms. */
const progressInterval = 500
/** The number of hashes that fit in the target of a record, together with the reason. */
const maxHashes = 16

/** Returns the denials that have one of these hashes. */
const denialsWith = ({ peer }: TakedownHost, hashes: readonly string[]): readonly Denial[] =>
  peer.context.withdrawals.records.denials().map(denialOf)
    .filter((denial) => denial.hashes.some((hash) => hashes.includes(hash)))

async function* findContent (
  host: TakedownHost,
  body: Infer<typeof takedownApi.findContent.body>,
  abort: AbortOptions
): AsyncGenerator<Infer<typeof takedownApi.findContent.lines>> {
  const { removedPins, context: { consensus: { log }, freshness } } = host.peer
  const cid = CID.parse(body.cid)
  const reencoded = body.reencode === true ? await defaultCids(host, cid, abort) : []
  const aliases = distinct([...await storedAliases(host, cid, abort), ...reencoded])
  yield { aliases: aliases.map(String) }
  await freshness.require('remove', abort)
  await log.settled()
  let [searched, reportedAt] = [0, monotonicTime(host.clock)]
  const results = searchPins({ ...host, pinset: log.pinset, removedPins }, aliases, abort)
  for await (const { pin: { cid: root, name }, isRemoved: removed, paths, error } of results) {
    const pin = { cid: root.toString(), name, removed }
    if (error !== undefined) yield { pin, error }
    else if (paths.length > 0) yield { pin, paths }
    searched++
    if (monotonicTime(host.clock) - reportedAt < progressInterval) continue
    reportedAt = monotonicTime(host.clock)
    yield { searched }
  }
  yield { searched }
}

async function* filesOnlyIn (
  host: TakedownHost,
  { pins, kept, content }: Infer<typeof takedownApi.filesOnlyIn.body>,
  abort: AbortOptions
): AsyncGenerator<Infer<typeof takedownApi.filesOnlyIn.lines>> {
  const difference = new FileDifference()
  async function* newFiles (cid: string): AsyncGenerator<string> {
    const pin = await host.peer.context.consensus.log.pinset.get(CID.parse(cid), abort)
    const root = CID.parse((pin && versionOf(pin)?.content) ?? cid)
    yield* difference.newFiles(root, clusterReader(host, pin ?? { allocations: [] }), abort)
  }
  // The content may be stored only with other attributes. It is then listed as a further file.
  await toArray(newFiles(content)).catch(() => abort.signal?.throwIfAborted())
  for (const cid of kept) for await (const _ of newFiles(cid));
  for (const cid of pins) for await (const path of newFiles(cid)) yield { cid, path }
}

export const takedownRoutes = (host: TakedownHost): readonly RestRoute[] => [
  handle(takedownApi.denials, () => host.peer.context.withdrawals.records.denials().map(denialOf)),
  handle(takedownApi.deny, async ({ request: { signal }, clock }, { body }) => {
    const cid = CID.parse(body.cid)
    const aliases = [
      ...await storedAliases(host, cid, { signal }),
      ...body.aliases?.map((each) => CID.parse(each)) ?? []
    ]
    if (aliases.some(isEmptyContent)) throw badRequest('this is the empty file or folder, which many others contain')
    // Once the content is erased, only an earlier denial has the other hashes of the file.
    const [same] = denialsWith(host, [denialHashOf(cid)])
    const denial = {
      hashes: [...new Set([...same?.hashes ?? [], ...aliases.map(denialHashOf)])].slice(0, maxHashes),
      reason: body.reason ?? same?.reason ?? ''
    }
    const target = denialTarget(denial.hashes, denial.reason)
    const lift = same === undefined || same.target === target ? [] : [same.target]
    const unconfirmed = await changeRecords(host.peer.context, { withdraw: [target], lift }, { signal })
    return { ...denial, deniedAt: Math.floor(clock.now()), unconfirmed }
  }),
  handle(takedownApi.denialLift, async ({ request: { signal } }, { cid }) => {
    const lift = denialsWith(host, [cid.toString(), ...(await storedAliases(host, cid, { signal })).map(denialHashOf)])
      .map(({ target }) => target)
    if (lift.length === 0) throw new ApiError(404, 'this content is not denied. To list the denials, use "deny --list"')
    return { unconfirmed: await changeRecords(host.peer.context, { lift }, { signal }) }
  }),
  handle(
    takedownApi.findContent,
    (context, { body }) => slowListing(context, takedownApi.findContent.lines, findContent(host, body, context.request))
  ),
  handle(
    takedownApi.filesOnlyIn,
    (context, { body }) => slowListing(context, takedownApi.filesOnlyIn.lines, filesOnlyIn(host, body, context.request))
  ),
  handle(takedownApi.erasures, ({ request: { signal } }) => host.peer.openErasures?.({ signal }) ?? [])
]
