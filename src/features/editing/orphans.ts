/**
 * Finds orphans: pins of the embedded store that are not in the pinset. They are never dropped automatically, because a
 * peer that has lost its pinset would see all of its pins as orphans.
 */
import type { CID } from 'multiformats/cid'
import type { AbortOptions } from '../../base/component.ts'
import { PinRefusedError } from '../../base/errors.ts'
import type { EditorContext } from '../../cluster/components.ts'
import { isOrphan } from '../../cluster/is-orphan.ts'
import { hasAllChanges, inChunks } from '../../cluster/pins/bulk.ts'
import type { OrphanOptions } from '../../model/pin/editing.ts'
import { unpinNow } from './local-unpin.ts'

/** Returns the reason why the pinset may be incomplete, if there is one. */
export async function doubtOf (components: EditorContext, abort: AbortOptions): Promise<string | undefined> {
  const { consensus, freshness } = components
  const hasAll = await hasAllChanges(components, abort)
  if (consensus.progress().height === 0) {
    return 'it has no history. Connect this machine to its cluster, or run "state import"'
  }
  return await freshness.objection('dropOrphans', abort)
    ?? (hasAll ? undefined : 'changes are missing. Follow the progress with "health sync"')
}

export async function* orphanedPins (
  components: EditorContext,
  { drop = false, signal }: OrphanOptions = {}
): AsyncGenerator<CID> {
  const { connector } = components
  const abort = { signal }
  if (!connector.properties.ownsPins) {
    if (!drop) return
    throw new PinRefusedError(
      connector.properties.kind === 'kubo'
        ? 'this peer uses kubo, whose other pins may be yours. Remove them with "ipfs pin rm"'
        : 'the other pins of this IPFS node may be yours. Remove them on that node'
    )
  }
  const doubt = drop ? await doubtOf(components, abort) : undefined
  if (doubt !== undefined) throw new PinRefusedError(`nothing was dropped. The pinset is not synchronized: ${doubt}`)
  const handle = async ({ cid }: { readonly cid: CID }): Promise<CID | []> =>
    await isOrphan(components, cid, abort) && (!drop || await unpinNow(components, cid, abort)) ? cid : []
  yield* inChunks(connector.pins(abort), async (pins) => (await Promise.all(pins.map(handle))).flat(), abort)
}
