/** The pins of the cluster, for every caller of the Pinning Service API but a customer. A request ID is a CID. */
import type { CID } from 'multiformats/cid'
import { type AbortOptions, type Clock, errorText } from '../../base/component.ts'
import { decodeCid } from '../../base/encoding/content-name.ts'
import { formatGoTime } from '../../base/encoding/go/time.ts'
import { errorCodeOf } from '../../base/error-codes.ts'
import type { Cluster } from '../../cluster/cluster.ts'
import type { Pin } from '../../model/pin/pin.ts'
import { badRequest } from '../errors.ts'
import type { PinBody } from './body.ts'
import { createdOf } from './created.ts'
import { delegatesOf } from './delegates.ts'
import type { PinService } from './service.ts'
import type { PinView } from './status.ts'

const info = {
  source: 'IPFS cluster API',
  warning1: 'CID used for requestID. Conflicts possible',
  warning2: 'experimental'
}

function cidOf (id: string): CID {
  try {
    return decodeCid(id)
  } catch (error) {
    throw badRequest(`error decoding requestID: ${errorText(error)}`, error)
  }
}

/** The parts of a sharded file are not pins of their own. */
const isWhole = ({ type }: Pin): boolean => type === 'pin' || type === 'meta-pin'

export function clusterPins (cluster: Cluster, clock: Clock, { signal }: AbortOptions): PinService {
  function viewOf (pin: Pin): PinView {
    const cid = pin.cid.toString()
    return {
      key: cid,
      cid,
      created: createdOf(formatGoTime(pin.timestamp ?? clock.now()), cid),
      name: pin.name,
      origins: pin.origins.map(String),
      meta: pin.metadata,
      delegates: () => delegatesOf(cluster, pin),
      progress: cid,
      info
    }
  }

  async function find (cid: CID): Promise<PinView | undefined> {
    const pin = await cluster.pinGet(cid, { signal }).catch((error: unknown) => {
      if (errorCodeOf(error) !== 'pin_not_found') throw error
    })
    return pin && isWhole(pin) ? viewOf(pin) : undefined
  }

  /** Pins the same CID again. The options of the request override those of the pin, which keeps all others. */
  async function renew (old: Pin, { cid, options }: PinBody): Promise<Pin> {
    const { replicationFactorMin, replicationFactorMax, mode, expireAt } = old
    return await cluster.pin(
      cid,
      {
        replicationFactorMin,
        replicationFactorMax,
        mode,
        expireAt,
        name: options.name === '' ? old.name : options.name,
        origins: options.origins.length === 0 ? old.origins : options.origins,
        metadata: Object.keys(options.metadata).length === 0 ? old.metadata : options.metadata
      },
      { signal }
    )
  }

  // A pin that was just accepted may still wait in a batch, so each read waits for the pending writes first.
  return {
    async *list ({ cids, conditions }) {
      await cluster.settled()
      for (const cid of cids) yield* [await find(cid) ?? []].flat()
      if (cids.length > 0) return
      for await (const pin of cluster.pins({ ...conditions, signal })) if (isWhole(pin)) yield viewOf(pin)
    },
    get: async (id) => {
      const cid = cidOf(id)
      await cluster.settled()
      return await find(cid)
    },
    add: async ({ cid, options }) => viewOf(await cluster.pin(cid, options, { signal })),
    replace: async (id, read) => {
      const [from, body] = [cidOf(id), await read()]
      const old = await cluster.pinGet(from, { signal })
      if (body.cid.equals(from)) return viewOf(await renew(old, body))
      const pin = await cluster.pin(body.cid, { ...body.options, pinUpdate: from }, { signal })
      // Do not pass the abort signal, because the old CID must be unpinned even if the client disconnects now.
      await cluster.unpin(from)
      return viewOf(pin)
    },
    remove: async (id) => void await cluster.unpin(cidOf(id), { signal })
  }
}
