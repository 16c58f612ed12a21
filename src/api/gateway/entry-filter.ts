/** Leaves denied entries out of archives. */
import * as dagPb from '@ipld/dag-pb'
import { CID } from 'multiformats/cid'
import { plainCidOf } from '../../content/ipfs/dag/plain-file.ts'
import type { ValueKind } from './content-cache.ts'
import type { Read } from './reader.ts'
import { extended, isDenied, type Trail } from './trail.ts'

/**
 * Decides about an entry of an archive. Returns the filter for the entries below it, or undefined to omit it. A part of
 * the same file or folder has an empty name.
 */
export type EntryFilter = (name: string, cid: CID) => Promise<EntryFilter | undefined>

/** The value is a copy of the CID's bytes. It is empty for a block without attributes. */
const plainCids: ValueKind<Uint8Array> = { name: 'plain', sizeOf: ({ length }) => length }

/** Returns the trail of a file without its attributes, which is empty if it has none. */
export async function plainTrail (cid: CID, read: Read): Promise<Trail> {
  if (cid.code !== dagPb.code) return []
  const plain = await read.cached(
    plainCids,
    cid,
    async () => await read.map(cid, (bytes) => new Uint8Array(plainCidOf({ cid, bytes })?.bytes ?? []))
  )
  return plain.length === 0 ? [] : [[CID.decode(plain), '']]
}

/** Returns the filter for an archive of a resolved path, or undefined if nothing is denied. */
export function filterOf (top: CID, read: Read): EntryFilter | undefined {
  const below = (trail: Trail): EntryFilter => async (name, cid) => {
    if (name === '') return await isDenied(read.denied(), [[cid, '']]) ? undefined : below(trail)
    const next: Trail = [...extended(trail, name), [cid, '']]
    const isOmitted = await isDenied(read.denied(), next) || await isDenied(read.denied(), await plainTrail(cid, read))
    return isOmitted ? undefined : below(next)
  }
  return read.denied() && below(read.trails.get(top.toString()) ?? [[top, '']])
}
