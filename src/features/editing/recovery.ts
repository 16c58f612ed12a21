/** The recovery actions that require the owner's decision: deleting unclaimed content, and accepting lost blocks. */
import type { PeerId } from '@libp2p/interface'
import type { CID } from 'multiformats/cid'
import { within } from '../../base/async/signals.ts'
import { type AbortOptions, errorText } from '../../base/component.ts'
import { errorCodeOf } from '../../base/error-codes.ts'
import { PinRefusedError } from '../../base/errors.ts'
import type { EditorContext } from '../../cluster/components.ts'
import type { AcceptedLoss, ForceOptions, Recovery } from '../../model/pin/editing.ts'
import { isAllocatedTo } from '../../model/pin/pin.ts'
import { hashCopies } from './copy-hashing.ts'
import { repairCopies } from './copy-repair.ts'
import { doubtOf } from './orphans.ts'

/**
 * The time limit in ms for accepting a loss on one server. It is long, because the server must read the pin's blocks,
 * and ask the other peers for each lost block.
 */
const acceptTimeout = 3_600_000

interface Server {
  readonly id: PeerId
  readonly name: string
  /**
   * True for this peer, and for the servers that should store the pin. Only their errors are reported, because other
   * servers rarely have a copy.
   */
  readonly isHolder: boolean
}

async function acceptOn (
  { rpc, clock }: EditorContext,
  { id, name, isHolder }: Server,
  cid: CID,
  abort: AbortOptions
): Promise<AcceptedLoss> {
  const server = { peer: id.toString(), name }
  try {
    const call = async (limited: AbortOptions) => await rpc.call(id, 'IPFSConnector.AcceptLoss', cid, limited)
    return { ...server, paths: await within(clock, acceptTimeout, abort, call) }
  } catch (cause) {
    abort.signal?.throwIfAborted()
    const error = errorCodeOf(cause) === 'unknown_method'
      ? 'it runs Go IPFS Cluster or an earlier pinswarm'
      : errorText(cause)
    return { ...server, paths: [], error: isHolder ? error : undefined }
  }
}

async function* acceptLoss (
  components: EditorContext,
  cid: CID,
  { force = false, signal }: ForceOptions
): AsyncGenerator<AcceptedLoss> {
  const { self, options, consensus: { log: { pinset } }, members } = components
  const pin = await pinset.get(cid, { signal })
  const others = members().filter(({ id, kind }) => kind === 'server' && !id.equals(self))
    .map((member) => ({ ...member, isHolder: pin !== undefined && isAllocatedTo(pin, member.id) }))
  const offline = others.filter(({ isHolder, state }) => isHolder && state !== 'present')
  if (offline.length > 0 && !force) {
    const names = offline.map(({ id, name }) => name === '' ? id.toString() : name).join(', ')
    throw new PinRefusedError(
      `nothing was accepted, because an offline server may still have the content: ${names}. Start it, or add --force`
    )
  }
  const online = others.filter(({ state }) => state === 'present')
  const servers = [{ id: self, name: options.peername, isHolder: true }, ...online]
  const results = await Promise.all(servers.map(async (server) => await acceptOn(components, server, cid, { signal })))
  yield* results.filter(({ paths, error }) => paths.length > 0 || error !== undefined)
}

export const recovery = (components: EditorContext): Recovery => ({
  unclaimed: (options) => components.connector.unclaimed(options),
  releaseUnclaimed: async ({ force = false, signal }) => {
    const doubt = force ? undefined : await doubtOf(components, { signal })
    if (doubt !== undefined) {
      throw new PinRefusedError(
        `nothing was deleted, because the cluster may still list this content. The pinset is not synchronized: ${doubt}. `
          + 'To delete it regardless, add --force'
      )
    }
    await components.connector.releaseUnclaimed({ signal })
  },
  acceptLoss: (cid, options) => acceptLoss(components, cid, options),
  repairCopies: (cids, options) => repairCopies(components, cids, options),
  hashCopies: (cids, options) => hashCopies(components, cids, options)
})
