/**
 * Resolves the names of files in arguments. A file is given as `NAME`, or as `NAME@TAG` if several have that name. The
 * tag is the end of the CID, so it keeps its meaning when other files are added or removed. A published name
 * can also be given as `/name/NAME`, and its tags select its versions. So do dates and durations, as in `NAME@3d`.
 */
import { ApiError } from '../../../../src/api/errors.ts'
import { mapInOrder } from '../../../../src/base/async/concurrently.ts'
import { toArray } from '../../../../src/base/async/to-array.ts'
import { readContentName } from '../../../../src/base/encoding/content-name.ts'
import { formatCount } from '../../../../src/base/encoding/counts.ts'
import { printable } from '../../../../src/base/encoding/printable.ts'
import { errorCodeOf } from '../../../../src/base/error-codes.ts'
import type { NameState, NameVersion } from '../../../../src/content/versions/names.ts'
import { sitePrefix } from '../../../../src/content/versions/syntax.ts'
import { hasId, tagLength } from '../../../../src/content/versions/version-ids.ts'
import { isTime } from '../../../../src/content/versions/version-times.ts'
import type { ClientContext } from '../../../client/context.ts'
import {
  firstSegment,
  type NamedPin,
  namedPins,
  type NameFilter,
  type PinSource,
  storedPath,
  type Target,
  versionPin
} from '../../../client/named-pins.ts'
import { targetSource } from '../../../client/target-source.ts'
import { type SelectionContext, selectVersionAt, versionForms } from '../../../client/version-at.ts'
import { isPinswarm } from '../../cli/command.ts'
import { didYouMean } from '../../cli/suggest.ts'
import { quoted } from '../../invocation.ts'
import { type CtlContext, UsageError } from '../command.ts'
import { timeoutOf } from '../flags/duration.ts'
import { formatDate, table } from '../format/table.ts'
import { parseCid, parseTarget } from '../ids.ts'
import { pinnedPath, storedContentPath, targetOfPath } from './encrypted-cids.ts'
import { storedSpelling } from './stored-spelling.ts'

export type NameContext = Pick<CtlContext, 'client' | 'signal'> & SelectionContext

type ReadContext = ClientContext & { readonly flags: { readonly searchTimeout: number } }

type Named = Pick<NamedPin, 'name' | 'cid' | 'published'>

/** The pins that an argument can mean, and the path that follows their name. */
export interface Match {
  readonly pins: readonly NamedPin[]
  readonly segments: readonly string[]
  /** Set if no pin matches, but the argument is a published name with a date or duration. */
  readonly timed?: { readonly state: NameState, readonly time: string } | undefined
  /** Set if no pin matches, but one would match this argument. */
  readonly suggestion?: string
}

/** Returns true if an argument means something, even if it is ambiguous or no version is old enough. */
export const isFound = (match: Match | undefined): boolean =>
  match !== undefined && (match.pins.length > 0 || match.timed !== undefined)

export const namesNote = 'Only pinswarm accepts a NAME. `pinswarm ls` lists the names.'

/** The prefix that distinguishes a published name from a file with the same name. */
export const publishedPrefix = '/name/'
const tagForm = new RegExp(`^[a-z\\d]{${tagLength},}$`, 'i')
/**
 * The maximum number of separate queries. Each scans the pinset on the peer, so beyond this number, one complete
 * listing is cheaper.
 */
const maxQueries = 8
const maxCandidates = 20

/**
 * Returns true if an argument is a name, which is anything but a CID, a content path, a gateway URL or an empty string.
 */
export function isName (text: string): boolean {
  try {
    readContentName(text)
    return false
  } catch {
    return text !== ''
  }
}

/**
 * Returns true if a name needs a tag, because it is empty, ends with a slash like a folder, or can be parsed as a CID.
 * The regular expression is only an optimization that skips the slow parsing for most names.
 */
const needsTag = (name: string): boolean => name === '' || name.endsWith('/') || (/\w{40}/.test(name) && !isName(name))

export const withTag = ({ name, cid }: Pick<NamedPin, 'name' | 'cid'>, length = tagLength): string =>
  `${name}@${cid.slice(-length)}`

/** Returns a function that maps one of these pins to the shortest command-line argument that identifies it. */
export function selectorsOf (pins: readonly Named[]): (pin: Named) => string {
  const uses = new Map<string, number>()
  for (const pin of pins) {
    for (const text of [pin.name.normalize(), withTag(pin).normalize()]) uses.set(text, (uses.get(text) ?? 0) + 1)
  }
  const isUnique = (text: string): boolean => uses.get(text.normalize()) === 1
  return (pin) => {
    if (!needsTag(pin.name) && isUnique(pin.name)) return pin.name
    if (pin.published !== undefined) return publishedPrefix + pin.name
    return isUnique(withTag(pin)) ? withTag(pin) : withTag(pin, Infinity)
  }
}

/**
 * Lists the ways to parse an argument as a name and a tag, with the names in Unicode form NFC. A name may itself
 * contain an @, so `a@TAG` is either the name `a` with a tag, or the name `a@TAG` without one. The tag may also be a
 * time, so compare it with `hasId`.
 */
export function meaningsOf (text: string): ReadonlyArray<{ readonly name: string, readonly tag: string }> {
  const [, name = '', tag = ''] = /^(.*)@([^@]*)$/s.exec(text.normalize()) ?? []
  const isTagged = tagForm.test(tag) || (name !== '' && isTime(tag))
  return [...text === '' ? [] : [{ name: text.normalize(), tag: '' }], ...isTagged ? [{ name, tag }] : []]
}

/** Lists the ways to split an argument into a name and a path, the longest name first. */
const readingsOf = (text: string) =>
  text.split('/').map((_, at, parts) => ({
    selectors: meaningsOf(parts.slice(0, at + 1).join('/')),
    segments: parts.slice(at + 1).filter((segment) => segment !== '')
  })).reverse()

export const withoutPrefix = (text: string): string =>
  text.startsWith(publishedPrefix) && text !== publishedPrefix ? text.slice(publishedPrefix.length) : text

/** Converts an argument that starts with a host name, such as `example.com/a`, to `site:example.com/a`. */
export function asSite (text: string): string | undefined {
  const [, host, rest] = /^([\w.-]+)([/@].*)?$/s.exec(withoutPrefix(text)) ?? []
  return host === undefined ? undefined : `${sitePrefix}${host.toLowerCase()}${rest ?? ''}`
}

/** Returns the end of an error message about an unknown name: the suggestion if there is one, or else `advice`. */
export const suggestionOr = (suggestion: string | undefined, advice: string): string =>
  suggestion === undefined ? `. ${advice}` : didYouMean([printable(quoted(suggestion))])

/**
 * Returns the pins whose CID ends with `tag`. The candidates are all versions if `pin` is a published name, and
 * otherwise only `pin`. An empty tag selects `pin` itself.
 */
const taggedPins = (pin: NamedPin, tag: string): readonly NamedPin[] =>
  tag === ''
    ? [pin]
    : (pin.published?.versions.map((each) => versionPin(each, pin.published)) ?? [pin]).filter(({ cid }) =>
      hasId(cid, tag)
    )

/**
 * When reading a backup, extends a published name with its versions from earlier snapshots, unless it already has a
 * version with this tag.
 */
async function withEarlierVersions ({ backup }: PinSource, pin: NamedPin, tag: string): Promise<NamedPin> {
  if (backup === undefined || pin.published === undefined || taggedPins(pin, tag).length > 0) return pin
  return { ...pin, published: await backup.withEarlier(pin.published) }
}

/**
 * Finds the pins that match each argument in `texts`. Names may contain slashes, so `a/b` can be a name, or the path
 * `b` in the pin `a`. The longest name that exists is used. Among names of that length, a time has the lowest priority.
 * No request contains more of an argument than its first segment.
 */
export async function matchNames (
  context: PinSource,
  texts: readonly string[],
  list: (
    context: PinSource,
    filter: NameFilter | undefined,
    isWanted: (name: string) => boolean
  ) => AsyncIterable<NamedPin> = namedPins
): Promise<ReadonlyMap<string, Match>> {
  const wanted = texts.flatMap(readingsOf).flatMap(({ selectors }) => selectors)
  const byName = new Map<string, NamedPin[]>(wanted.map(({ name }) => [name, []]))
  const names = new Set([...byName.keys()].flatMap((name) => [name, withoutPrefix(name)]))
  const filters = Array.from(
    new Set(Array.from(names, firstSegment)),
    (name): NameFilter => name.endsWith('/') ? { namePrefix: name } : { name }
  )
  for (const filter of filters.length > maxQueries || byName.has('') ? [undefined] : filters) {
    for await (const pin of list(context, filter, (name) => names.has(name))) {
      byName.get(pin.name.normalize())?.push(pin)
      if (pin.published !== undefined) byName.get(publishedPrefix + pin.name)?.push(pin)
    }
  }
  for (const { name, tag } of wanted) {
    // Skip the search of earlier snapshots if a file is literally named NAME@TAG, as a restored version may be.
    if ((byName.get(`${name}@${tag}`) ?? []).length > 0) continue
    const pins = byName.get(name) ?? []
    for (const [at, pin] of pins.entries()) pins[at] = await withEarlierVersions(context, pin, tag)
  }
  const found = new Map(texts.map((text): [string, Match] => {
    const matches = readingsOf(text).map(({ selectors, segments }) => ({
      pins: selectors.flatMap(({ name, tag }) => byName.get(name)?.flatMap((pin) => taggedPins(pin, tag)) ?? []),
      timed: selectors.flatMap(({ name, tag }) => {
        const states = isTime(tag) ? byName.get(name)?.flatMap((pin) => pin.published ?? []) ?? [] : []
        const state = states.find((each) => each.name === name) ?? states[0]
        return state === undefined ? [] : { state, time: tag }
      })[0],
      segments
    }))
    const { segments = [], timed } = matches.find(isFound) ?? {}
    // `segments` is the path after the longest name that exists. Collect the pins of all names that are followed by
    // this path. There can be several names, because `a/b` matches both `a` and `a/`, each with the path `b`.
    const pins = matches.flatMap((each) => each.segments.length === segments.length ? each.pins : [])
    return [text, { segments, pins, timed: pins.length === 0 ? timed : undefined }]
  }))
  const sites = texts.flatMap((text) => isFound(found.get(text)) ? [] : asSite(text) ?? [])
  if (sites.length === 0) return found
  const ofSites = await matchNames(context, sites, list)
  return new Map(Array.from(found, ([text, match]) => {
    const suggestion = asSite(text) ?? ''
    return [text, isFound(ofSites.get(suggestion)) ? { ...match, suggestion } : match]
  }))
}

/** Returns a sentence about the forms of a version, if an argument that matched nothing may have tried to give one. */
const versionAdvice = (text: string): string =>
  text.includes('@') ? `After a published name and @, give ${versionForms}. ` : ''

/**
 * Returns the only pin of a match, or the version that its time selects. Otherwise lists the candidates on stderr, and
 * throws UsageError.
 */
export function onlyPin (
  context: NameContext,
  text: string,
  { pins, timed, segments, suggestion }: Match,
  listCommand?: string
): NamedPin {
  if (timed !== undefined) return versionPin(selectVersionAt(context, timed.state, timed.time), timed.state)
  const { err, program, backup } = context
  const sorted = pins.toSorted((one, other) => other.time - one.time)
  const [newest] = sorted
  if (newest === undefined) {
    // If the text looks like a mistyped CID or path, throw the parse error, which is more helpful than the error below.
    if (/^(?:Qm\w{30}|baf\w{30}|\/ip(?:fs|ns|ld)\/)/i.test(text)) parseTarget(text)
    const advice = backup?.hint ?? `To search, also inside folders, run: ${program} ls -r --search TEXT`
    throw new UsageError(
      `no file is named ${JSON.stringify(text)}${suggestionOr(suggestion, versionAdvice(text) + advice)}`
    )
  }
  if (pins.length === 1) return newest
  const selectorOf = selectorsOf(pins)
  const argumentOf = (pin: NamedPin): string => {
    // A specific version always needs its tag, because the name alone would select the current version.
    const isOneVersion = pin.version !== undefined && pin.published === undefined
    return quoted([isOneVersion ? publishedPrefix + withTag(pin) : selectorOf(pin), ...segments].join('/'))
  }
  const rows = sorted.slice(0, maxCandidates).map((pin) => [argumentOf(pin), formatDate(pin.time, 'seconds')])
  err([...table(['NAME', 'ADDED'], rows)].join(''))
  const listAll = listCommand ?? `ls ${quoted(newest.name)}`
  if (pins.length > rows.length) err(`To list the older ones, run: ${program} ${listAll}\n`)
  throw new UsageError(
    `${formatCount(pins.length)} files are named ${JSON.stringify(newest.name)}. Choose one, such as ${
      argumentOf(newest)
    }`
  )
}

/** Converts a match to a content path. Throws UsageError unless the match has exactly one pin. */
export function targetOf (context: NameContext, text: string, match: Match): Target & { readonly pin: NamedPin } {
  const pin = onlyPin(context, text, match)
  return { path: [storedPath(pin), ...match.segments].join('/'), pin }
}

/** Prepares a target for `targetSource`. Its path gets the Unicode form in which it is stored. */
export async function asReadable (context: ClientContext, given: Target, timeout?: number): Promise<Target> {
  const target = given.pin === undefined ? await targetOfPath(context, given.path, timeout) : given
  const path = await storedSpelling(targetSource(context, target), target.path, { signal: context.signal, timeout })
  return { ...target, path }
}

/** Returns the target with its path exactly as it is stored, for a request other than a read. */
export async function asStored (context: ClientContext, target: Target): Promise<Target> {
  const [source, options] = [targetSource(context, target), { signal: context.signal }]
  const given = target.pin === undefined ? await storedContentPath(context, target.path) : target.path
  return { ...target, path: await source.storedPath(await storedSpelling(source, given, options), options) }
}

/**
 * Rethrows an error. If a path was not found in a version, the message shows the user's argument instead of the
 * internal path.
 */
export function explainMissing (cause: unknown, { pin }: Target, argument = ''): never {
  if (pin?.version === undefined || errorCodeOf(cause) !== 'path_not_found') throw cause
  const message = `${argument} was not found`
  throw cause instanceof ApiError ? new ApiError(cause.code, message, { cause }) : new UsageError(message, { cause })
}

/** Looks up the arguments that are names. `ipfs-cluster-ctl` accepts no names, as in the Go implementation. */
const matchArguments = async (context: NameContext, args: readonly string[]): Promise<ReadonlyMap<string, Match>> =>
  await matchNames(context, isPinswarm(context.program) ? args.filter(isName) : [])

/** This also works with an upload token, for its own published names. */
async function findTargets (context: NameContext & ClientContext, args: readonly string[]): Promise<readonly Target[]> {
  return await matchArguments(context, args).then((matches) =>
    args.map((text) => {
      const match = matches.get(text)
      return match === undefined ? { path: parseTarget(text) } : targetOf(context, text, match)
    }), async (error: unknown) => {
    const { isForbidden, nameReader, ownNames } = await import('../../../client/upload-token.ts')
    if (!isForbidden(error) || !args.every(isName)) throw error
    const matches = await matchNames(context, args, ownNames)
    return args.map((text) => {
      const match = matches.get(text)
      if (match === undefined || !isFound(match)) {
        throw new UsageError(
          `this token has no file named ${JSON.stringify(text)}${
            suggestionOr(match?.suggestion, `${versionAdvice(text)}To list its files, run: ${context.program} name ls`)
          }`
        )
      }
      const target = targetOf(context, text, match)
      return { ...target, reader: nameReader(context.client, target.pin) }
    })
  })
}

/** Resolves `NAME[/path]` and `CID[/path]` to stored paths. Throws UsageError unless each has exactly one meaning. */
export const resolveTargets = async (context: ClientContext, args: readonly string[]): Promise<readonly Target[]> =>
  await toArray(mapInOrder(await findTargets(context, args), async (target) => await asStored(context, target)))

/** Resolves the same arguments for `targetSource`. */
export async function resolveReadable (context: ReadContext, args: readonly string[]): Promise<readonly Target[]> {
  const targets = await findTargets(context, args)
  return await toArray(mapInOrder(targets, async (each) => await asReadable(context, each, timeoutOf(context.flags))))
}

/**
 * Resolves arguments that must refer to whole pins, not to paths inside them. A name is replaced by its CID, and then
 * every argument is passed through `parse`. Throws UsageError unless every argument has exactly one meaning.
 * `adviceFor` returns the remedy for an argument that is a path inside a published name.
 */
export async function resolvePins (
  context: NameContext & ClientContext,
  args: readonly string[],
  parse: (text: string) => string = parseCid,
  adviceFor?: (state: NameState, path: string) => string
): Promise<ReadonlyArray<Pick<NamedPin, 'cid' | 'published'>>> {
  const matches = await matchArguments(context, args)
  const pins = args.map((text): Pick<NamedPin, 'cid' | 'published'> => {
    const match = matches.get(text)
    if (match === undefined) return { cid: parse(text) }
    if (match.segments.length === 0) {
      const { cid, published } = onlyPin(context, text, match)
      return { cid: parse(cid), published }
    }
    const published = match.pins.find((pin) => pin.published !== undefined)?.published
    const advice = (published && adviceFor?.(published, match.segments.join('/')))
      ?? `This command applies only to a whole file or folder, as \`${context.program} ls\` lists it`
    const { name } = match.timed?.state ?? match.pins[0] ?? {}
    throw new UsageError(`${JSON.stringify(text)} is a path inside ${JSON.stringify(name)}. ${advice}`)
  })
  return await toArray(mapInOrder(pins, async (pin) => ({ ...pin, cid: await pinnedPath(context, pin.cid) })))
}

/** Returns the advice for a user who tried to remove a path of a published name as if it were a pin or a version. */
export const pathRemovalAdvice = ({ program }: NameContext, { name, current }: NameState, path: string): string =>
  `To remove a file or folder, run: ${
    printable(`${program} name rm ${quoted(name)} --path ${quoted(path)}${current.shared ? ' --share' : ''}`)
  }`

/**
 * Resolves arguments to CIDs, as `resolvePins` does. A published name resolves to the versions that `versionsOf`
 * returns, by default all of its versions.
 */
export const resolveCids = async (
  context: NameContext & ClientContext,
  args: readonly string[],
  versionsOf = (state: NameState): readonly NameVersion[] => state.versions
): Promise<string[]> =>
  (await resolvePins(context, args)).flatMap(({ cid, published }) =>
    published === undefined ? cid : versionsOf(published).map((version) => version.cid)
  )

/**
 * Returns a note for the user if a file that was just added has the same name as another file. The lookup makes the
 * peer scan its pinset.
 */
export async function sameNameNote (context: NameContext, name: string, cid: string): Promise<string> {
  const pins = name === '' ? [] : await toArray(namedPins(context, { name }))
  if (!pins.some((pin) => pin.cid !== cid) || !pins.some((pin) => pin.cid === cid)) return ''
  return `Stored as ${
    printable(withTag({ name, cid }))
  }, because other content has the same name.\nEach has its own options. To compare them, run: ${context.program} ls\n`
}
