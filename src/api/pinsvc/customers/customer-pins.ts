/** The pins of one customer in the Pinning Service API: the versions that requests have become, and the waiting requests. */
import { CID } from 'multiformats/cid'
import type { AbortOptions } from '../../../base/component.ts'
import { formatGoTime } from '../../../base/encoding/go/time.ts'
import { errorCodeOf } from '../../../base/error-codes.ts'
import { nodeOf } from '../../../content/ipfs/dag/dag-walk.ts'
import { minVersionBytes } from '../../../content/versions/names.ts'
import { type ListedPin, stateOfPins } from '../../../content/versions/reader.ts'
import { requestKey, versionPrefix } from '../../../content/versions/syntax.ts'
import { beyondDailyUploads, beyondQuota, suspended } from '../../../features/publishing/quota-errors.ts'
import { accountOf } from '../../../features/publishing/upload-quota.ts'
import { hasScope } from '../../auth/scopes.ts'
import { type Grant, uploadQuota } from '../../auth/tokens.ts'
import { ApiError, forbidden } from '../../errors.ts'
import type { PinBody } from '../body.ts'
import { createdOf } from '../created.ts'
import { pinNotFound, type PinService } from '../service.ts'
import type { PinView } from '../status.ts'
import { type PinRequests, requestLifetime } from './pin-requests.ts'
import {
  decodeDescription,
  type Description,
  encodeRequest,
  maxRequestLength,
  nameOfRequest,
  newRequestId,
  type PinRequest,
  pinsPrefix,
  slotOf
} from './request-record.ts'

export function customerPins (requests: PinRequests, grant: Grant, { signal }: AbortOptions): PinService {
  const [{ owner }, { consensus: { log }, names, outside, clock }] = [grant, requests.components]
  const delegates = (): readonly string[] => outside?.delegates() ?? []
  const viewOf = (
    { id: key, name, meta, created, cid, origins = [] }: Description & { cid: string, origins?: readonly string[] },
    progress: PinView['progress']
  ): PinView => ({ key, cid, name, meta, created, origins, progress, delegates, info: {} })

  /** Returns the pins in all slots, or in one. A waiting request hides the pin that it replaces, unless it has failed. */
  async function views (slot = ''): Promise<readonly PinView[]> {
    // The requests are read first, because one is deleted only after its version was written.
    const waiting = requests.of(owner).filter(({ request }) => request.id.startsWith(slot))
      .map(({ request, progress }) => ({ ...viewOf(request, progress), hasFailed: request.failure !== undefined }))
    const pins: ListedPin[] = []
    const namePrefix = versionPrefix + pinsPrefix(owner) + slot
    for await (const chunk of log.pinset.listed({ namePrefix, neverScans: true, signal })) pins.push(...chunk)
    const stored = [...Map.groupBy(pins, ({ name }) => name).values()].flatMap((versions) => {
      const state = stateOfPins(versions)
      const { cid, content } = typeof state === 'object' ? state.current : {}
      const request = decodeDescription(versions.find((pin) => pin.cid.toString() === cid)?.metadata?.[requestKey])
      if (cid === undefined || content === undefined || request === undefined) return []
      return viewOf({ ...request, cid: content }, cid)
    })
    const keys = new Set(stored.map(({ key }) => key))
    const open = waiting.filter(({ key }) => !keys.has(key))
    const replaced = new Set(open.flatMap(({ key, hasFailed }) => hasFailed ? [] : slotOf(key)))
    return [...open, ...stored.filter(({ key }) => !replaced.has(slotOf(key)))]
  }

  async function find (id: string): Promise<PinView | undefined> {
    const slot = slotOf(id)
    return slot === undefined ? undefined : (await views(slot)).find(({ key }) => key === id)
  }

  /** Throws if the request is certain to fail, so that the client sees the reason. */
  async function requireAllowed (): Promise<void> {
    if (outside === undefined) {
      throw forbidden(
        'this server cannot fetch pins for an upload token. Its operator must use the embedded store, and set ipfs_connector.helia.network to "public"'
      )
    }
    if (grant.requiresEncryption === true) {
      throw forbidden('this token accepts only encrypted files, which a pin cannot declare')
    }
    const { bytes, maxBytes, today, ...account } = await accountOf(requests.components, uploadQuota(grant), { signal })
    if (account.suspended === true) throw suspended()
    if (bytes + minVersionBytes > maxBytes) throw beyondQuota(minVersionBytes, Math.max(0, maxBytes - bytes), maxBytes)
    if (today.uploads >= today.maxUploads) throw beyondDailyUploads(today.maxUploads)
  }

  async function add ({ cid, options: { name, metadata, origins } }: PinBody, slot?: string): Promise<PinView> {
    await requireAllowed()
    const [id, now] = [newRequestId(slot), Math.floor(clock.now())]
    const request: PinRequest = {
      id,
      name,
      meta: metadata,
      created: createdOf(formatGoTime(now), id),
      cid: cid.toString(),
      origins: origins.map(String),
      owner,
      maxBytes: uploadQuota(grant).maxBytes,
      share: hasScope(grant, 'share'),
      deadline: now + requestLifetime
    }
    if (encodeRequest(request).length > maxRequestLength) {
      throw new ApiError(
        413,
        `the name, meta and origins of a pin can have about ${maxRequestLength} characters together`
      )
    }
    await requests.add(request)
    return viewOf(request, { status: 'queued' })
  }

  return {
    async *list ({ cids }) {
      const wanted = new Set(cids.map((cid) => nodeOf(cid)))
      yield* (await views()).filter(({ cid }) => wanted.size === 0 || wanted.has(nodeOf(CID.parse(cid))))
    },
    get: find,
    add: async (body) => await requests.locks.run(owner, async () => await add(body)),
    replace: async (id, read) => {
      const body = await read()
      return await requests.locks.run(owner, async () => {
        if (await find(id) === undefined) throw pinNotFound()
        return await add(body, slotOf(id))
      })
    },
    remove: async (id) =>
      await requests.locks.run(owner, async () => {
        const [view, name] = [await find(id), nameOfRequest({ owner, id })]
        if (view === undefined) throw pinNotFound()
        await requests.cancel(name)
        // The pin that a failed request was to replace is listed again, so it stays.
        if (typeof view.progress === 'object' && view.progress.status === 'failed') return
        await names.remove(name, { isLimited: true }).catch((error: unknown) => {
          if (errorCodeOf(error) !== 'name_not_found') throw error
        })
      })
  }
}
