/** Identifiers inside JSON: CIDs, peer IDs and multiaddrs. */
import type { PeerId } from '@libp2p/interface'
import type { Multiaddr } from '@multiformats/multiaddr'
import { multiaddr } from '@multiformats/multiaddr'
import type { CID } from 'multiformats/cid'
import { decodeCid } from '../../base/encoding/content-name.ts'
import type { Json, JsonObject } from '../../base/encoding/go/json.ts'
import { asList, asObject, asText } from '../../base/encoding/go/json.ts'
import { peerIdOfText } from '../../base/encoding/parse-address.ts'
import { DecodeError, InvalidValueError } from '../../base/errors.ts'

/** Encodes an optional peer ID. An unknown ID is omitted, because the Go decoder rejects an empty string. */
export const optionalId = (id: PeerId | undefined): string | undefined => id?.toString()
export const idsToJson = (ids: readonly PeerId[]): Json => ids.map((id) => id.toString())
export const addressesToJson = (addresses: readonly Multiaddr[]): Json => addresses.map((address) => address.toString())

export function peerIdOf (value: Json | undefined, at: string): PeerId {
  try {
    return peerIdOfText(asText(value, at))
  } catch (cause) {
    throw new InvalidValueError(at, 'not a peer ID', { cause })
  }
}
export const optionalPeerIdOf = (value: Json | undefined, at: string): PeerId | undefined =>
  value == null ? undefined : peerIdOf(value, at)
export const peerIdsOf = (value: Json | undefined, at: string): readonly PeerId[] =>
  asList(value, at).map((item) => peerIdOf(item, at))

export function addressOf (value: Json | undefined, at: string): Multiaddr {
  try {
    return multiaddr(asText(value, at))
  } catch (cause) {
    throw new InvalidValueError(at, 'not a multiaddr', { cause })
  }
}
/** Decodes multiaddrs, skipping those with unknown protocols so that one address cannot invalidate a whole peer. */
export const addressesOf = (value: Json | undefined, at: string): readonly Multiaddr[] =>
  asList(value, at).flatMap((item) => {
    const text = asText(item, at)
    try {
      return [multiaddr(text)]
    } catch {
      return []
    }
  })

export function cidOf (value: Json | undefined, at: string): CID {
  try {
    return decodeCid(asText(value, at))
  } catch (cause) {
    if (cause instanceof DecodeError) throw new InvalidValueError(at, cause.message, { cause })
    throw cause
  }
}
export const optionalCidOf = (value: Json | undefined, at: string): CID | undefined =>
  value == null ? undefined : cidOf(value, at)

/** Parses the `id` of a decoded response, in which identifiers are strings. */
export const withPeerId = <T extends { readonly id: string }>({ id, ...rest }: T) => ({
  id: peerIdOf(id, 'id'),
  ...rest
})
/** Parses the `cid` of a decoded response. */
export const withCid = <T extends { readonly cid?: string | undefined }>({ cid, ...rest }: T) => ({
  cid: cidOf(cid, 'cid'),
  ...rest
})
/** Converts the `cid` of a result to a string. */
export const withCidText = <T extends { readonly cid: CID }>({ cid, ...rest }: T) => ({ cid: cid.toString(), ...rest })

/** Returns the entries of an object used as a map. Null counts as empty. */
export const entriesOf = (value: Json | undefined, at: string): ReadonlyArray<readonly [string, Json]> =>
  value == null ? [] : Object.entries(asObject(value, at) as Readonly<Record<string, Json>>)

/** Converts a map to an object with sorted keys, as Go encodes maps. */
export const mapToJson = <V>(map: ReadonlyMap<string, V>, encode: (value: V) => Json): JsonObject =>
  Object.fromEntries(
    [...map].toSorted(([a], [b]) => a < b ? -1 : a > b ? 1 : 0).map(([key, value]) => [key, encode(value)])
  )
