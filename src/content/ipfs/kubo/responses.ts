/** Decodes and validates kubo's JSON responses. */
import type { PeerId } from '@libp2p/interface'
import { base64pad } from 'multiformats/bases/base64'
import { CID } from 'multiformats/cid'
import { canonicalKey } from '../../../base/encoding/ipns-key.ts'
import { isAmount } from '../../../base/encoding/object-fields.ts'
import { addressesAmong, peerIdOfText } from '../../../base/encoding/parse-address.ts'
import { DecodeError, InvalidValueError } from '../../../base/errors.ts'
import { kuboBlockIn } from '../../../base/foreign-errors.ts'
import type { IpfsId, RepoGcKey, RepoStat } from '../../../model/blocks/connector.ts'
import { textKey } from '../../../model/pin/keys.ts'

/** Returns a field of a response, or undefined if the response is not an object or lacks the field. */
const field = (value: unknown, name: string): unknown =>
  typeof value === 'object' && value !== null && Object.hasOwn(value, name)
    ? (value as Readonly<Record<string, unknown>>)[name]
    : undefined

function text (value: unknown, name: string): string {
  const found = field(value, name)
  if (typeof found !== 'string') throw new DecodeError(`IPFS response has no valid ${name} field`)
  return found
}

const list = (value: unknown, name: string): readonly unknown[] => {
  const found = field(value, name)
  return Array.isArray(found) ? found as unknown[] : []
}

function named<T> (what: string, read: () => T): T {
  try {
    return read()
  } catch (error) {
    throw new DecodeError(`IPFS response contains an invalid ${what}`, { cause: error })
  }
}

const cidFrom = (value: string): CID => named('CID', () => CID.parse(value))
const peerFrom = (value: string): PeerId => named('peer ID', () => peerIdOfText(value))
const maxUint64 = 2n ** 64n - 1n

export const decodeId = (value: unknown): IpfsId => ({
  id: peerFrom(text(value, 'ID')),
  addresses: addressesAmong(list(value, 'Addresses')),
  error: ''
})

const bytesOf = (value: unknown, name: string): bigint => {
  const found = field(value, name)
  if (!isAmount(found)) throw new DecodeError(`IPFS response has no valid ${name} field`)
  const count = BigInt(Math.floor(found))
  return count > maxUint64 ? maxUint64 : count
}

export const decodeRepoStat = (value: unknown): RepoStat => ({
  repoSize: bytesOf(value, 'RepoSize'),
  storageMax: bytesOf(value, 'StorageMax')
})

/**
 * Decodes the repository path and the free disk space from a `diag/sys` response. The free space is read from
 * `total_space`, which despite its name is the space available to unprivileged users. `free_space` also includes space
 * that is reserved for root.
 */
export function decodeSystem (value: unknown): { readonly repo: string, readonly free: bigint } {
  const disk = field(value, 'diskinfo')
  const [free, available] = [bytesOf(disk, 'free_space'), bytesOf(disk, 'total_space')]
  const repo = field(field(value, 'environment'), 'IPFS_PATH')
  return { repo: typeof repo === 'string' && repo !== '' ? repo : '~/.ipfs', free: available < free ? available : free }
}

/**
 * Decodes the block folder, relative to the repository, from the response to `config?arg=Datastore.Spec`. Returns
 * undefined if the blocks are not stored in a folder.
 */
export function decodeBlocksFolder (value: unknown): string | undefined {
  const path = field(blockStoreIn(value), 'path')
  return typeof path === 'string' ? path : undefined
}

/** Decodes from the same response whether kubo syncs each block when it writes it. */
export const decodeSyncsBlocks = (value: unknown): boolean =>
  ['sync', 'syncWrites'].some((name) => field(blockStoreIn(value), name) === true)

/** Returns the configuration of the datastore that holds the blocks, without wrappers such as `measure` or `log`. */
function blockStoreIn (value: unknown): unknown {
  const mounts = list(field(value, 'Value'), 'mounts')
  let store = mounts.find((mount) => field(mount, 'mountpoint') === '/blocks')
    ?? mounts.find((mount) => field(mount, 'mountpoint') === '/') ?? field(value, 'Value')
  while (typeof field(store, 'path') !== 'string' && field(store, 'child') !== undefined) store = field(store, 'child')
  return store
}

/** Decodes one line of `pin/ls?stream=true`. */
export const decodePinLine = (value: unknown): { readonly cid: CID, readonly type: string } => ({
  cid: cidFrom(text(value, 'Cid')),
  type: text(value, 'Type')
})

/** Returns the name in one line of `pin/ls?stream=true&names=true`. It is empty before kubo 0.26. */
export const decodePinName = (value: unknown): string => field(value, 'Name') === undefined ? '' : text(value, 'Name')

/** Returns the CID in a response of `files/stat`. */
export const decodeFilesStat = (value: unknown): CID => cidFrom(text(value, 'Hash'))

/** Returns the names and the IPNS addresses in a response of `key/list`. It always has at least the key `self`. */
export function decodeKeyList (value: unknown): ReadonlyArray<{ readonly name: string, readonly id: string }> {
  const keys = list(value, 'Keys').map((key) => {
    const id = canonicalKey(text(key, 'Id'))
    if (id === undefined) throw new DecodeError('IPFS response contains an invalid key ID')
    return { name: text(key, 'Name'), id }
  })
  if (keys.length === 0) throw new DecodeError('IPFS response has no valid Keys field')
  return keys
}

/** Returns the path in a response of `name/resolve`. */
export const decodeNamePath = (value: unknown): string => text(value, 'Path')

/** Returns the CID in one line of `refs` or `refs/local`, or undefined if the line reports an error. */
export const decodeRef = (value: unknown): CID | undefined =>
  text(value, 'Ref') === '' ? undefined : cidFrom(text(value, 'Ref'))

/** Returns the size in a response of `block/stat`. */
export const decodeBlockSize = (value: unknown): number => Number(bytesOf(value, 'Size'))

/** Returns the pin key from one line of `pin/ls?stream=true`. */
export const decodePinKey = (value: unknown): string => named('CID', () => textKey(text(value, 'Cid')))

/** Decodes one line of `pin/add?progress=true`. The last line lists the pins. */
export function decodePinProgress (
  value: unknown
): { readonly done: boolean, readonly blocks: number, readonly bytes: number | undefined } {
  const blocks = field(value, 'Progress')
  const bytes = field(value, 'Bytes')
  return {
    done: Array.isArray(field(value, 'Pins')),
    blocks: isAmount(blocks) ? blocks : 0,
    bytes: isAmount(bytes) ? bytes : undefined
  }
}

/** Returns the number of pins in a `pin/add` response. */
export const decodePinCount = (value: unknown): number => list(value, 'Pins').length

/** Decodes `bitswap/stat`: the number of blocks received since kubo started, and the wantlist. */
export function decodeExchange (value: unknown): { readonly received: number, readonly wanted: readonly string[] } {
  const received = field(value, 'BlocksReceived')
  if (!isAmount(received)) throw new DecodeError('IPFS response has no valid BlocksReceived field')
  return { received, wanted: list(value, 'Wantlist').map((link) => JSON.stringify(link)) }
}

/** Decodes one line of `repo/gc?stream-errors=true`. */
export function decodeGcLine (value: unknown): RepoGcKey {
  const link = field(field(value, 'Key'), '/')
  const error = field(value, 'Error')
  return { key: typeof link === 'string' ? cidFrom(link) : undefined, error: typeof error === 'string' ? error : '' }
}

/** Returns the message in one line of `repo/verify`. The message is empty in progress lines. */
export const decodeVerifyLine = (value: unknown): string => text(value, 'Msg')

/** Returns the block that a message of `repo/verify` names. */
export const decodeCorruptBlock = (message: string): CID => cidFrom(kuboBlockIn(message) ?? '')

export const decodeSwarmPeers = (value: unknown): readonly PeerId[] =>
  list(value, 'Peers').map((peer) => peerFrom(text(peer, 'Peer')))

/** Returns the CID from `{"Path":"/ipfs/<cid>"}`. */
export function decodeResolved (value: unknown): CID {
  const path = text(value, 'Path')
  const cid = path.split('/')[2]
  if (cid === undefined) throw new InvalidValueError('path', `IPFS resolved the name to an invalid path: ${path}`)
  return cidFrom(cid)
}

/** Decodes the response of `routing/get`. */
export const decodeRoutingValue = (value: unknown): Uint8Array =>
  named('record', () => base64pad.baseDecode(text(value, 'Extra')))

/**
 * Decodes one line of `dag/stat?progress=true` for a single DAG: the bytes read so far, and whether it is the last
 * line. Only the last line has a count of unique blocks.
 */
export function decodeDagStat (value: unknown): { readonly bytes: number, readonly isLast: boolean } {
  const bytes = field(list(value, 'DagStats')[0], 'Size')
  const unique = field(value, 'UniqueBlocks')
  return { bytes: isAmount(bytes) ? bytes : 0, isLast: isAmount(unique) && unique > 0 }
}

/** Returns the CID from one line of a `block/put` response. */
export const decodeBlockPut = (value: unknown): CID => cidFrom(text(value, 'Key'))
