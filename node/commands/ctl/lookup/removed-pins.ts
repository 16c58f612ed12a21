/** Resolves the names of removed files. Also warns before a removal revokes private links, which cannot be restored. */
import { clientOf } from '../../../../src/api/client/client-of.ts'
import { linksApi } from '../../../../src/api/definitions/links.ts'
import { toArray } from '../../../../src/base/async/to-array.ts'
import { plural } from '../../../../src/base/encoding/counts.ts'
import { asText, type JsonObject } from '../../../../src/base/encoding/go/json.ts'
import { printable } from '../../../../src/base/encoding/printable.ts'
import { newestFirst } from '../../../../src/content/versions/history.ts'
import type { NameVersion } from '../../../../src/content/versions/names.ts'
import { publishedName } from '../../../../src/features/sharing/titles.ts'
import { sameRemoval } from '../../../../src/model/pin/versions.ts'
import { allVersions, type NamedPin, namedPins, type PinSource, versionPin } from '../../../client/named-pins.ts'
import { isPinswarm } from '../../cli/command.ts'
import { quoted } from '../../invocation.ts'
import { type CtlContext, isForPerson, UsageError } from '../command.ts'
import { supported } from '../editing.ts'
import { parseCid } from '../ids.ts'
import { isFound, isName, type Match, matchNames, onlyPin, publishedPrefix, suggestionOr, withTag } from './resolve.ts'
import { nameAround, nameRestoreCommand, pathRestoreAdvice } from './restore-advice.ts'

const listCommand = 'pin restore --list'

/**
 * Returns true if an argument is a name to look up among the removed pins. `ipfs-cluster-ctl` accepts only the form
 * `/name/NAME`, which its `name rm` command prints.
 */
export const isRemovedName = ({ program }: CtlContext, text: string): boolean =>
  isPinswarm(program) ? isName(text) : text.startsWith(publishedPrefix)

/**
 * Returns the removed pins that match each name in `args`, and the removal time of each pin by CID. Throws if a name
 * matches no whole pin, with the message from `explain` if that returns one.
 */
async function findRemoved (
  context: CtlContext,
  args: readonly string[],
  since?: string,
  explain?: (text: string, match: Match) => Promise<string | undefined>
) {
  const { client, program, signal } = context
  const times = new Map<string, number>()
  const listPins: PinSource['listPins'] = async function* (filter) {
    for await (const pin of supported(client.removedPins({ ...filter, since, signal }))) {
      times.set(asText(pin['cid'], 'cid'), Date.parse(asText(pin['removed_at'], 'removed_at')))
      yield pin
    }
  }
  const matches = await matchNames({ client, signal, listPins }, args.filter((text) => isRemovedName(context, text)))
  for (const [text, match] of matches) {
    if (isFound(match) && match.segments.length === 0) continue
    throw new UsageError(
      await explain?.(text, match)
        ?? `no removed file has the name or CID ${JSON.stringify(text)}${
          suggestionOr(match.suggestion, `To list them, run: ${program} ${listCommand}`)
        }`
    )
  }
  return { matches, times }
}

/** Returns the advice for an argument that is a path inside a published name, or inside a removed version of one. */
async function explainPath (context: CtlContext, text: string, removed: Match): Promise<string | undefined> {
  const [advice, name] = [await pathRestoreAdvice(context, text), nameAround(removed)]
  if (advice !== undefined || name === undefined) return advice
  const version = removed.pins.find((pin) => pin.version !== undefined && pin.published === undefined)
  const whole = version === undefined ? name : withTag(version)
  const restore = `${context.sameMachine} pin restore ${printable(quoted(publishedPrefix + whole))}`
  return `${JSON.stringify(text)} is a path inside ${JSON.stringify(whole)}, which was removed. First run: ${restore}. `
    + `Then, unless the current version has what you need, run: ${nameRestoreCommand(context, text)}`
}

/** Adds the kept versions to the removed ones among which a time selects, because one of them may be closer to it. */
async function withKept (context: CtlContext, match: Match): Promise<Match> {
  if (match.timed === undefined) return match
  const { state, time } = match.timed
  const pins = await toArray(namedPins(context, { name: state.name }))
  const all = [...state.versions, ...pins.flatMap(({ published }) => published?.versions ?? [])]
  const versions = [...new Map(all.map((version) => [version.cid, version])).values()].sort(newestFirst)
  return { ...match, timed: { state: { ...state, versions }, time } }
}

/**
 * Resolves arguments to the CIDs to restore. A published name selects those of its versions that were removed together
 * most recently. With `since`, it selects all of its versions that were removed from that time on.
 */
export async function cidsToRestore (
  context: CtlContext,
  args: readonly string[],
  since: string | undefined
): Promise<readonly string[]> {
  const { matches, times } = await findRemoved(
    context,
    args,
    since,
    async (text, match) => await explainPath(context, text, match)
  )
  const candidates = new Map<string, Match>()
  for (const [text, match] of matches) candidates.set(text, await withKept(context, match))
  const timeOf = (cid = ''): number => times.get(cid) ?? 0
  return args.flatMap((text) => {
    const match = candidates.get(text)
    if (match === undefined) return parseCid(text)
    const pin = onlyPin(context, text, match, listCommand)
    const cids = (pin.published?.versions ?? [pin]).map(({ cid }) => cid).sort((one, other) =>
      timeOf(other) - timeOf(one)
    )
    const gap = cids.findIndex((cid, at) => at > 0 && timeOf(cids[at - 1]) - timeOf(cid) >= sameRemoval)
    return since !== undefined || gap < 0 ? cids : cids.slice(0, gap)
  })
}

/**
 * Resolves arguments to the CIDs to erase. Erasing cannot be undone, so a name must match exactly one removed pin, and
 * no pin that is still in the pinset.
 */
export async function cidsToErase (context: CtlContext, args: readonly string[]): Promise<readonly string[]> {
  const { matches } = await findRemoved(context, args)
  const stored = await matchNames(context, [...matches.keys()])
  return args.map((text) => {
    const [match, other] = [matches.get(text), stored.get(text)]
    if (match === undefined) return parseCid(text)
    const pins = match.pins.flatMap((each): readonly NamedPin[] =>
      each.published?.versions.map((version) => versionPin(version)) ?? [each]
    )
    const pin = onlyPin({ ...context, needsId: true }, text, { ...match, pins }, listCommand)
    if (other === undefined || other.pins.length === 0 || other.segments.length > 0) return pin.cid
    throw new UsageError(
      `a file that is not removed is also named ${JSON.stringify(text)}. To erase the removed one, give ${
        JSON.stringify(withTag(pin))
      }`
    )
  })
}

/** Returns the name of a pin. A version is shown as `NAME@VERSION`. */
export function nameOfPin (json: JsonObject): string {
  const pin = { cid: asText(json['cid'], 'cid'), name: asText(json['name'], 'name') }
  const name = publishedName(pin)
  return name === undefined ? pin.name : withTag({ ...pin, name })
}

/**
 * Maps each CID of a version, or of its content, to the other versions that have the same content, even removed ones.
 * Call this before erasing, which deletes the records of removed versions.
 */
export async function versionsKeeping (
  { client, signal }: CtlContext,
  cids: readonly string[]
): Promise<ReadonlyMap<string, readonly NameVersion[]>> {
  const listPins: PinSource['listPins'] = (filter) => client.removedPins({ ...filter, signal })
  // Ignore errors, because the versions only improve a message.
  const lists = await Promise.all([allVersions({ client, signal }), allVersions({ client, signal, listPins })])
    .catch(() => [])
  const [versions, erased] = [new Map(lists.flat().map((version) => [version.cid, version])), new Set(cids)]
  const others = Map.groupBy([...versions.values()].filter(({ cid }) => !erased.has(cid)), ({ content }) => content)
  const known = cids.filter((cid) => versions.has(cid) || others.has(cid))
  return new Map(known.map((cid) => [cid, others.get(versions.get(cid)?.content ?? cid) ?? []]))
}

/** On a terminal, warns that removing these pins revokes their private links. Each pin is a CID or `/ipfs/CID`. */
export async function warnOfLinks (context: CtlContext, pins: readonly string[]): Promise<void> {
  if (!isForPerson(context)) return
  const cids = new Set(pins.map((pin) => pin.replace('/ipfs/', '')))
  // Ignore errors, because the removal must also work if the peer has no private links or the token may not list them.
  const links = await toArray(clientOf(linksApi, context.client, context).links()).catch(() => [])
  const { length } = links.filter(({ cid, expired }) => cids.has(cid) && !expired)
  if (length > 0) {
    context.err(`This revokes ${plural(length, 'private link')} for good, even if you restore the content.\n`)
  }
}
