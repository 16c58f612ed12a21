/** Implements `helia.pins` with the application's pin records in the embedded store. */
import type { Pin, Pins } from '@helia/interface'
import { InvalidParametersError, NotFoundError } from '@libp2p/interface'
import type { CID } from 'multiformats/cid'
import type { AbortOptions } from '../../../base/component.ts'
import type { AppPin, HeliaBackend } from '../embedded/backend.ts'
import { progressEvent } from './progress.ts'

/** The application has already pinned the CID. Helia's error for this case has the same name. */
class AlreadyPinnedError extends Error {
  override name = 'AlreadyPinnedError'
}

const toPin = ({ cid, maxDepth, metadata }: AppPin): Pin => ({
  cid,
  depth: maxDepth < 0 ? Infinity : maxDepth,
  metadata
})

export function storePins (backend: HeliaBackend): Pins {
  const get = async (cid: CID, { signal }: AbortOptions = {}): Promise<Pin> => {
    const pin = await backend.pinOf(cid, { signal })
    if (pin === null) throw new NotFoundError(`${cid} is not pinned with helia.pins; the cluster's pins are separate`)
    return toPin(pin)
  }
  return {
    get,
    async *add (cid, { signal, onProgress, depth = Infinity, metadata = {} } = {}) {
      if (!(depth >= 0)) throw new InvalidParametersError('the depth of a pin must be 0 or more')
      if (await backend.pinOf(cid, { signal }) !== null) throw new AlreadyPinnedError(`${cid} is already pinned`)
      const maxDepth = depth === Infinity ? -1 : Math.round(depth)
      for (const block of await backend.pin({ cid, maxDepth, metadata }, { signal })) {
        onProgress?.(progressEvent('helia:pin:add', block))
        yield block
      }
    },
    async *rm (cid, { signal } = {}) {
      await get(cid, { signal })
      yield* await backend.unpin(cid, { signal })
    },
    async *ls ({ cid, signal } = {}) {
      const pins = cid === undefined ? await backend.pins(null, { signal }) : [await backend.pinOf(cid, { signal })]
      for await (const pin of pins) if (pin !== null) yield toPin(pin)
    },
    isPinned: async (cid, { signal } = {}) => await backend.isPinned(cid, { signal }),
    setMetadata: async (cid, metadata, { signal } = {}) => {
      await get(cid, { signal })
      await backend.setMetadata({ cid, metadata: metadata ?? {} }, { signal })
    }
  }
}
