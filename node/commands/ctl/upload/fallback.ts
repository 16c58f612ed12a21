/**
 * Emulates the `keep-options` parameter in the client, so that adding content again keeps the options of its existing
 * pin. This is needed for Go peers and pinswarm up to 0.3.0, which ignore the parameter, and for pinswarm 0.4.0, which
 * always replaces the expiry.
 */
import type { CID } from 'multiformats/cid'
import type { AddRequest } from '../../../../src/api/client/requests/query.ts'
import type { UploadEntry } from '../../../../src/api/multipart/writer.ts'
import { errorCodeOf } from '../../../../src/base/error-codes.ts'
import { CarImport } from '../../../../src/content/adder/car-import.ts'
import { existingPin } from '../../../../src/content/adder/sinks/sink.ts'
import { UnixFsImport } from '../../../../src/content/adder/unixfs-import.ts'
import { keptOptions, laterExpiry } from '../../../../src/model/pin/kept-options.ts'
import { pinFromJson } from '../../../../src/model/pin/pin-json.ts'
import { defaultPinOptions } from '../../../../src/model/pin/pin.ts'
import { streamedEntries } from '../../../folders/disk/files.ts'
import type { CtlContext } from '../command.ts'

/** Computes the CID that the peer will give to the upload. */
async function rootOf (
  entries: AsyncIterable<UploadEntry>,
  request: AddRequest,
  signal: AbortSignal
): Promise<CID | undefined> {
  const discard = (): undefined => {
    signal.throwIfAborted()
  }
  const content = request.format === 'car'
    ? new CarImport(false, discard, discard)
    : new UnixFsImport({ ...request, hash: request.hash || undefined, pin: defaultPinOptions }, discard, discard)
  for await (const entry of streamedEntries(entries)) await content.add(entry)
  return (await content.finish())[0]
}

/**
 * Hashes the entries to find their existing pin, and returns a request that explicitly sets the options and the holders
 * of that pin.
 */
export async function withExistingOptions (
  { client, signal }: Pick<CtlContext, 'client' | 'signal'>,
  entries: AsyncIterable<UploadEntry>,
  request: AddRequest
): Promise<AddRequest> {
  const root = await rootOf(entries, request, signal)
  const pin = root && await client.allocation(root, { signal }).then(pinFromJson, (error: unknown) => {
    if (errorCodeOf(error) !== 'pin_not_found') throw error
  })
  if (pin?.type !== 'pin' && pin?.type !== 'meta-pin') return request
  request.onExisting?.(existingPin(pin, request))
  const withExpiry = { ...request, onExisting: undefined, expireAt: laterExpiry(request.expireAt, pin.expireAt) }
  if (pin.type === 'meta-pin') return withExpiry
  const { name = '', metadata = {}, replicationFactorMin = 0, replicationFactorMax = 0, userAllocations = [] } = request
  return {
    ...withExpiry,
    ...keptOptions({ name, metadata, origins: [], replicationFactorMin, replicationFactorMax }, pin, request.keepName),
    userAllocations: userAllocations.length > 0 ? userAllocations : pin.allocations
  }
}
