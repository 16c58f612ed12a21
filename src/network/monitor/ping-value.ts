/** Encodes and decodes the JSON value of a `ping` metric. Absent fields are unknown. */
import type { PeerId } from '@libp2p/interface'
import type { Multiaddr } from '@multiformats/multiaddr'
import { CID } from 'multiformats/cid'
import { stringifyGo } from '../../base/encoding/go/json.ts'
import { nilList } from '../../base/encoding/go/nil.ts'
import { isAmount, isObject } from '../../base/encoding/object-fields.ts'
import { addressesAmong, peerIdOfText } from '../../base/encoding/parse-address.ts'
import { DecodeError } from '../../base/errors.ts'
import { lagCauses, lagStates } from '../../model/log-progress.ts'
import { type LogPosition, type PingValue, traitsIn } from './metric.ts'

const maxPingLength = 256 * 1024
const maxAddresses = 1024
/** Maximum length of an instance ID or a host ID, in UTF-16 code units. */
export const maxInstance = 64
export const maxPositionHeads = 8
const maxHeadLength = 128
export const maxIpnsAddresses = 32
const maxNameLength = 255
/** Maximum length of the field `ipns` in JSON. Receivers drop a ping that is more than twice as long. */
const maxIpnsLength = 8192

/** Omits the addresses that do not fit, because a dropped ping would make its sender look offline. */
function fittingAddresses (ipns: NonNullable<PingValue['ipns']>): NonNullable<PingValue['ipns']> {
  let length = 0
  return Object.fromEntries(
    Object.entries(ipns).filter((entry) => (length += stringifyGo(entry).length) <= maxIpnsLength)
  )
}

/** Encodes a ping value as JSON, omitting empty fields. */
export const encodePingValue = (
  {
    peerName,
    ipfsId,
    ipfsAddresses,
    light,
    instance,
    life,
    reconciler,
    partial,
    storageFailed,
    verifies,
    kubo,
    host,
    memberList,
    position,
    lag,
    lagCause,
    ipns = {},
    traits = []
  }: PingValue
): string =>
  stringifyGo({
    ...(peerName === '' ? {} : { peer_name: peerName }),
    ...(ipfsId === undefined ? {} : { ipfs_id: ipfsId.toString() }),
    ...(ipfsAddresses.length === 0 ? {} : { ipfs_addresses: ipfsAddresses.map(String) }),
    ...(light === true ? { light: true } : {}),
    ...(instance === undefined ? {} : { instance }),
    ...(life === undefined ? {} : { life }),
    ...(reconciler === true ? { reconciler } : {}),
    ...(partial === true ? { partial } : {}),
    ...(storageFailed === true ? { storage_failed: true } : {}),
    ...(verifies === true ? { verifies } : {}),
    ...(kubo === true ? { kubo } : {}),
    ...(memberList === undefined ? {} : { member_list: memberList }),
    ...(host === undefined ? {} : { host }),
    ...(position === undefined ? {} : { position: { ...position, heads: position.heads.map(String) } }),
    ...(lag === undefined ? {} : { lag }),
    ...(lagCause === undefined ? {} : { lag_cause: lagCause }),
    ...(Object.keys(ipns).length === 0 ? {} : { ipns: fittingAddresses(ipns) }),
    ...(traits.length === 0 ? {} : { traits })
  })

/**
 * Reads the value of a ping. Throws DecodeError when it is not a JSON object. An ID, an address or a position that
 * does not parse counts as absent.
 */
export function decodePingValue (text: string): PingValue {
  if (text.length > maxPingLength) throw new DecodeError(`ping value is too long (${text.length} characters)`)
  const value = parse(text)
  if (!isObject(value)) throw new DecodeError('ping value is not a JSON object')
  const { peer_name: peerName, ipfs_id: ipfsId, ipfs_addresses: addresses, light, instance, life, reconciler } = value
  const { host, member_list: memberList } = value
  const position = parsePosition(value['position'])
  // An unknown lag state from a later release counts as `catching_up`, so that it is not mistaken for "no lag".
  const lag = typeof value['lag'] === 'string'
    ? lagStates.find((each) => each === value['lag']) ?? 'catching_up'
    : undefined
  const lagCause = lagCauses.find((each) => each === value['lag_cause'])
  const [ipns, traits] = [parseIpnsAddresses(value['ipns']), traitsIn(value['traits'])]
  let ipfsAddresses: readonly Multiaddr[] | undefined
  return {
    peerName: typeof peerName === 'string' ? peerName : '',
    ipfsId: typeof ipfsId === 'string' ? parsePeerId(ipfsId) : undefined,
    // Parse the addresses on first use. Twenty of them take milliseconds, and most are never needed.
    get ipfsAddresses () {
      return ipfsAddresses ??= Array.isArray(addresses) ? addressesAmong(addresses.slice(0, maxAddresses)) : nilList
    },
    ...light === true ? { light } : {},
    ...typeof instance === 'string' && instance.length <= maxInstance ? { instance } : {},
    ...isAmount(life) ? { life } : {},
    ...reconciler === true ? { reconciler } : {},
    ...value['partial'] === true ? { partial: true } : {},
    ...value['storage_failed'] === true ? { storageFailed: true } : {},
    ...value['verifies'] === true ? { verifies: true } : {},
    ...value['kubo'] === true ? { kubo: true } : {},
    ...typeof memberList === 'string' ? { memberList } : {},
    ...typeof host === 'string' && host !== '' && host.length <= maxInstance ? { host } : {},
    ...position && { position },
    ...lag && { lag },
    ...lagCause && { lagCause },
    ...ipns && { ipns },
    ...traits.length > 0 && { traits }
  }
}

/** Returns the well-formed entries of the field `ipns`, or undefined if there are none. */
export function parseIpnsAddresses (value: unknown): PingValue['ipns'] {
  const entries = Object.entries(isObject(value) ? value : {}).slice(0, maxIpnsAddresses).filter(
    (entry): entry is [string, string] =>
      /^k[\da-z]{1,127}$/.test(entry[0]) && typeof entry[1] === 'string' && entry[1].length <= maxNameLength
  )
  return entries.length === 0 ? undefined : Object.fromEntries(entries)
}

function parsePosition (value: unknown): LogPosition | undefined {
  if (!isObject(value)) return undefined
  const { log, applied, heads } = value
  if (typeof log !== 'string' || log.length > maxInstance || !isAmount(applied)) return undefined
  if (!Array.isArray(heads) || heads.length > maxPositionHeads) return undefined
  if (!heads.every((head): head is string => typeof head === 'string' && head.length <= maxHeadLength)) return undefined
  try {
    return { log, applied, heads: heads.map((head) => CID.parse(head)) }
  } catch {
    return undefined
  }
}

function parse (text: string): unknown {
  try {
    return JSON.parse(text) as unknown
  } catch (error) {
    throw new DecodeError('ping value is not JSON', { cause: error })
  }
}

/** Parses a peer ID. Returns undefined if it is invalid. */
export function parsePeerId (text: string): PeerId | undefined {
  try {
    return peerIdOfText(text)
  } catch {
    return undefined
  }
}
