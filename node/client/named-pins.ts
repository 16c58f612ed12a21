/** Lists pins as users know them: without the parts of sharded files, and with one entry for each published name. */
import type { JsonClient } from '../../src/api/client/json-client.ts'
import { absent } from '../../src/api/client/many.ts'
import type { SelectionRequest } from '../../src/api/client/requests/query.ts'
import { toArray } from '../../src/base/async/to-array.ts'
import { asObject, asText, type JsonObject } from '../../src/base/encoding/go/json.ts'
import { type EncryptionMark, markIn, markInMetadata } from '../../src/content/versions/encryption-mark.ts'
import { stateOf } from '../../src/content/versions/history.ts'
import type { NameState, NameVersion } from '../../src/content/versions/names.ts'
import { versionPrefix } from '../../src/content/versions/syntax.ts'
import type { PinSearch } from '../../src/model/pin/search.ts'
import type { ClientContext } from './context.ts'

export interface PinSource extends Pick<ClientContext, 'client' | 'signal' | 'backup'> {
  /** Lists the pins in which names are looked up. @default the pins of the backup if one is open, or else the pinset */
  readonly listPins?: (filter: SelectionRequest) => AsyncIterable<JsonObject>
}

export interface NamedPin {
  readonly cid: string
  readonly name: string
  /** Unix time in ms. It is not positive if the pin has no date. */
  readonly time: number
  /** Set if the pin is a version of a published name. */
  readonly version?: NameVersion | undefined
  /** Set if this entry represents a whole published name. The other fields then describe its current version. */
  readonly published?: NameState | undefined
  /** Set if the content is encrypted. */
  readonly mark?: EncryptionMark | undefined
  /** True if its file names are hidden, or those of another version of its name, which has similar paths. */
  readonly hasSecretPaths?: boolean | undefined
}

function namedPinOf ({ cid, name, timestamp, metadata }: JsonObject): NamedPin {
  const entries = Object.entries(asObject(metadata ?? {}, 'metadata'))
  const mark = markInMetadata(Object.fromEntries(entries.map(([key, value]) => [key, asText(value, key)])))
  return {
    cid: asText(cid, 'cid'),
    name: asText(name, 'name'),
    time: Date.parse(asText(timestamp, 'timestamp')) || 0,
    mark,
    hasSecretPaths: mark?.nameKey !== undefined
  }
}

const hasNameKey = ({ nameKey }: NameVersion): boolean => nameKey !== undefined

/** `state` has the other versions of the name. */
export const versionPin = (version: NameVersion, state?: Pick<NameState, 'versions'>): NamedPin => ({
  cid: version.cid,
  name: version.name,
  time: version.time ?? version.number,
  version,
  mark: markIn(version),
  hasSecretPaths: hasNameKey(version) || state?.versions.some(hasNameKey)
})

/** Returns the entry that represents a whole published name. */
export const publishedPin = (published: NameState): NamedPin => ({
  ...versionPin(published.current, published),
  published
})

/**
 * Returns the path of the content that the user stored. For a version, the path ends in `/content`, because the root of
 * a version holds both the content and the version record.
 */
export const storedPath = ({ cid, version }: NamedPin): string =>
  `/ipfs/${cid}${version === undefined ? '' : '/content'}`

/**
 * Takes pins that have the same name, and merges those that are versions into one entry for the published name. The
 * client parses the version records itself, so this also works through a Go peer.
 */
async function combined (listed: readonly JsonObject[]): Promise<readonly NamedPin[]> {
  // Import these modules on demand, because they are slow to load and most commands never see a version.
  const [{ hasUnknownFormat, versionOf }, { pinFromJson }] = await Promise.all([
    import('../../src/content/versions/record.ts'),
    import('../../src/model/pin/pin-json.ts')
  ])
  const pins = listed.map((pin) => pinFromJson(pin))
  // If a record has the format of a later release, the current version is unknown, so treat all pins as ordinary pins.
  const versions = pins.some(hasUnknownFormat) ? [] : pins.map((pin) => pin.maxDepth < 0 ? versionOf(pin) : undefined)
  const published = stateOf(versions.filter((version) => version !== undefined))
  const others = listed.filter((_, at) => versions[at] === undefined).map(namedPinOf)
  return published === undefined ? others : [...others, publishedPin(published)]
}

async function* query (
  { client, signal, backup, listPins = backup?.listPins }: PinSource,
  filter: SelectionRequest & PinSearch
): AsyncGenerator<NamedPin> {
  const groups = new Map<string, JsonObject[]>()
  for await (const json of listPins?.(filter) ?? client.allocations({ ...filter, filter: 'pin,meta-pin', signal })) {
    const pin = namedPinOf(json)
    if (!pin.name.startsWith(versionPrefix)) yield pin
    else if (groups.get(pin.name)?.push(json) === undefined) groups.set(pin.name, [json])
  }
  for (const group of groups.values()) yield* await combined(group)
}

export type NameFilter = { readonly name: string } | { readonly namePrefix: string }

/**
 * Returns a name that a user has typed, up to and including its first slash. The rest may be a path with hidden file
 * names, so a lookup sends only this part, and selects among the results.
 */
export const firstSegment = (text: string): string => text.replace(/(?<=\/).*/s, '')

/** Lists all files and published names, or those with one name or prefix. */
export async function* namedPins (context: PinSource, filter?: NameFilter): AsyncGenerator<NamedPin> {
  if (filter === undefined) return yield* query(context, {})
  const ofVersions = 'name' in filter
    ? { name: versionPrefix + filter.name }
    : { namePrefix: versionPrefix + filter.namePrefix }
  for await (const pin of query(context, filter)) if (pin.published === undefined) yield pin
  for await (const pin of query(context, ofVersions)) if (pin.published !== undefined) yield pin
}

/** Returns the versions of all published names. */
export async function allVersions (context: PinSource): Promise<readonly NameVersion[]> {
  const pins = await toArray(query(context, { namePrefix: versionPrefix }))
  return pins.flatMap(({ published }) => published?.versions ?? [])
}

async function findPin ({ client, signal, backup }: PinSource, cid: string): Promise<NamedPin | undefined> {
  for await (const pin of backup?.listPins({}) ?? []) if (pin['cid'] === cid) return namedPinOf(pin)
  const pin = backup === undefined ? await client.allocation(cid, { signal }).catch(absent) : undefined
  return pin && namedPinOf(pin)
}

/** Looks up the pin of a CID. If the CID is not pinned, returns an entry without a name or a date. */
export const pinOf = async (context: PinSource, cid: string): Promise<NamedPin> =>
  await findPin(context, cid) ?? namedPinOf({ cid })

/** Returns the version that has this CID or this content, or else the pin with this CID, if there is one. */
export async function pinAround (context: PinSource, cid: string): Promise<NamedPin | undefined> {
  const pin = await findPin(context, cid)
  if (pin !== undefined && !pin.name.startsWith(versionPrefix)) return pin
  const filter = pin === undefined ? { namePrefix: versionPrefix, search: cid } : { name: pin.name }
  const found = (await toArray(query(context, filter))).flatMap(({ published }) =>
    (published?.versions ?? []).filter((version) => version.cid === cid || version.content === cid)
      .map((version) => versionPin(version, published))
  )
  return found.find(isEncrypted) ?? found[0] ?? pin
}

export interface Target {
  /** A content path: `/ipfs/<CID>[/path]`. */
  readonly path: string
  /** The pin that the argument selects. Set only if the argument was a name. */
  readonly pin?: NamedPin | undefined
  /** The encrypted pin that `path` leads into. Set only if the argument was a CID. */
  readonly around?: NamedPin | undefined
  /** Reads `path` and the paths below it. Set only if the token cannot read content by CID. */
  readonly reader?: Pick<JsonClient, 'content'> | undefined
}

/** Returns the pin whose content a target is part of, if it is known. */
export const enclosingPin = ({ pin, around }: Pick<Target, 'pin' | 'around'>): NamedPin | undefined => pin ?? around

export const isEncrypted = (pin: NamedPin | undefined): boolean => pin?.mark !== undefined
