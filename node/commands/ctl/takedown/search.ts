/** Searches the stored folders for a CID, and describes where it is. */
import { clientOf } from '../../../../src/api/client/client-of.ts'
import { type LinkInfo, linksApi } from '../../../../src/api/definitions/links.ts'
import { takedownApi } from '../../../../src/api/definitions/takedown.ts'
import { toArray } from '../../../../src/base/async/to-array.ts'
import { formatCount, plural } from '../../../../src/base/encoding/counts.ts'
import { printable } from '../../../../src/base/encoding/printable.ts'
import { shortList } from '../../../../src/base/format-list.ts'
import { isWithin } from '../../../../src/content/ipfs/dag/path-below.ts'
import { ownerOfName } from '../../../../src/content/versions/syntax.ts'
import { publishedName } from '../../../../src/features/sharing/titles.ts'
import type { CtlContext } from '../command.ts'
import { withTag } from '../lookup/resolve.ts'
import { withProgress } from '../progress/with-progress.ts'

export interface FoundPin {
  readonly cid: string
  readonly name: string
  readonly removed: boolean
}

export interface Place extends FoundPin {
  /** The paths from the root of the pin. In a version, they begin with `content`. */
  readonly paths: readonly string[]
}

export interface Found {
  /** The CID, and the other CIDs of the same file. */
  readonly aliases: readonly string[]
  readonly places: readonly Place[]
  readonly unsearched: ReadonlyArray<FoundPin & { readonly error: string }>
}

/** The maximum number of lines in one list of the text output. */
const maxShown = 50

/** With `reencode`, it also finds the same file under the CIDs that `add` and `publish` give it. */
export async function search (context: CtlContext, cid: string, reencode = false): Promise<Found> {
  const found = { aliases: [cid], places: [] as Place[], unsearched: [] as Array<Found['unsearched'][number]> }
  const lines = clientOf(takedownApi, context.client, context).findContent({ body: { cid, reencode } })
  await withProgress(context, async (progress) => {
    for await (const { aliases, searched, pin, paths, error } of lines) {
      if (aliases !== undefined) found.aliases = [...aliases]
      if (searched !== undefined) progress.update(`Searched ${plural(searched, 'pin')}.`)
      if (pin !== undefined && paths !== undefined) found.places.push({ ...pin, paths })
      if (pin !== undefined && error !== undefined) found.unsearched.push({ ...pin, error })
    }
  })
  return found
}

/** Returns the argument that selects a pin or a version. */
export const labelOf = (pin: Pick<FoundPin, 'cid' | 'name'>): string =>
  pin.name === '' ? pin.cid : withTag({ cid: pin.cid, name: publishedName(pin) ?? pin.name })

/** Returns a path as users give it, which in a version is relative to its content. */
export const userPath = (pin: FoundPin, path: string): string =>
  publishedName(pin) === undefined ? path : path.replace(/^content(?:\/|$)/, '')

export const placeLines = (places: readonly Place[]): readonly string[] =>
  places.flatMap((place) =>
    place.paths.map((path) =>
      [labelOf(place), userPath(place, path)].filter((part) => part !== '').join('/')
      + (place.removed ? ' (removed)' : '')
    )
  )

/** Formats an indented list under a heading. An empty list has no heading. */
export function listText (heading: string, lines: readonly string[], total = lines.length): string {
  const shown = [...lines.slice(0, maxShown), ...total > maxShown ? [`and ${formatCount(total - maxShown)} more`] : []]
  return total === 0 ? '' : `${heading}\n${shown.map((line) => `  ${printable(line)}\n`).join('')}`
}

export const customersOf = (places: readonly Place[]): readonly string[] => [
  ...new Set(places.flatMap((place) => ownerOfName(publishedName(place) ?? '') ?? []))
]

export async function linksTo (
  { client, signal }: CtlContext,
  pins: readonly FoundPin[]
): Promise<readonly LinkInfo[]> {
  const cids = new Set(pins.map(({ cid }) => cid))
  const links = cids.size === 0 ? [] : await toArray(clientOf(linksApi, client, { signal }).links())
  return links.filter(({ cid, expired }) => cids.has(cid) && !expired)
}

/** Returns true if a link opens the content, a folder around it, or a part of it. */
export const opens = (link: LinkInfo, { cid, paths }: Place): boolean =>
  link.cid === cid && paths.some((path) => isWithin(path, link.path) || isWithin(link.path, path))

export const linkLine = (link: LinkInfo): string =>
  `${link.id} to ${
    [labelOf(link), userPath({ ...link, removed: false }, link.path)].filter((part) => part !== '').join('/')
  }`

/** Returns the problem of an incomplete search, if there is one. */
export const unsearchedProblems = ({ unsearched }: Found): readonly string[] =>
  unsearched.length === 0
    ? []
    : [`${shortList(unsearched.map(labelOf))} could not be searched (${unsearched[0]?.error})`]
