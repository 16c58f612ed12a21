/** `pinswarm name log NAME/PATH`. */
import { hasStatus } from '../../../../src/api/errors.ts'
import { formatBytes } from '../../../../src/api/overview/format.ts'
import { mapInOrder } from '../../../../src/base/async/concurrently.ts'
import { toArray } from '../../../../src/base/async/to-array.ts'
import { errorText } from '../../../../src/base/component.ts'
import { plural } from '../../../../src/base/encoding/counts.ts'
import { printable } from '../../../../src/base/encoding/printable.ts'
import { errorCodeOf } from '../../../../src/base/error-codes.ts'
import { replaces } from '../../../../src/content/versions/history.ts'
import type { NameState, NameVersion } from '../../../../src/content/versions/names.ts'
import { versionId } from '../../../../src/content/versions/version-ids.ts'
import { peek } from '../../../client/content-source.ts'
import { storedPath, versionPin } from '../../../client/named-pins.ts'
import { targetSource } from '../../../client/target-source.ts'
import { nameReader } from '../../../client/upload-token.ts'
import { quoted } from '../../invocation.ts'
import type { backupFlags } from '../backup/backup-flags.ts'
import { type CommandContext, type CtlContext, UsageError } from '../command.ts'
import { typedNameFinder } from '../lookup/requests.ts'
import { meaningsOf, withoutPrefix } from '../lookup/resolve.ts'
import { nameRestoreCommand } from '../lookup/restore-advice.ts'
import { storedSpelling } from '../lookup/stored-spelling.ts'
import { printLog } from './version-table.ts'

/** The content of one version at the path. It has neither member if the path does not exist there. */
interface Found {
  readonly version: NameVersion
  readonly entry?: Awaited<ReturnType<typeof peek>>
  readonly error?: string
}

/** `present` means that the earlier versions are gone or unreadable, so that the kind of change is unknown. */
type PathChange = 'added' | 'changed' | 'removed' | 'present' | 'unreadable'

/**
 * Splits an argument into the longest name that exists and the path after it. Returns undefined if the argument has no
 * slash, or starts with no name. With `hasVersion`, the name may be followed by `@` and the `tag` of a version.
 */
export async function findPath (
  context: CtlContext,
  text: string,
  hasVersion = false
): Promise<{ readonly state: NameState, readonly tag: string, readonly path: string } | undefined> {
  if (!text.includes('/')) return undefined
  const findName = typedNameFinder(context)
  for (const parts of Array.from(new Set([text, withoutPrefix(text)]), (each) => each.split('/'))) {
    for (let length = parts.length; length > 0; length--) {
      for (const { name, tag } of meaningsOf(parts.slice(0, length).join('/')).slice(0, hasVersion ? undefined : 1)) {
        const state = await findName(name).catch((error: unknown) => {
          // A path may be invalid as a name, and an upload token may not ask for the names of others.
          if (errorCodeOf(error) !== 'invalid_request' && !hasStatus(error, 403)) throw error
          return undefined
        })
        if (state !== undefined) {
          return { state, tag, path: parts.slice(length).filter((part) => part !== '').join('/') }
        }
      }
    }
  }
  return undefined
}

async function find (context: CtlContext, state: NameState, version: NameVersion, path: string): Promise<Found> {
  const [pin, { client, signal }] = [versionPin(version, state), context]
  try {
    // Read by name, which an upload token may do too.
    const source = targetSource(context, { pin, reader: nameReader(client, pin) })
    const stored = await storedSpelling(source, `${storedPath(pin)}/${path}`, { signal })
    return { version, entry: await peek(source, stored, { signal }) }
  } catch (error) {
    signal.throwIfAborted()
    const isLocked = version.cid === state.current.cid && errorCodeOf(error) === 'names_hidden'
    if (isLocked || hasStatus(error, 0, 400, 401, 403)) throw error
    return errorCodeOf(error) === 'path_not_found' ? { version } : { version, error: errorText(error) }
  }
}

/** Compares a version with the newest one that it replaces. After a conflict, that is not always the previous one. */
function changeOf ({ version, entry, error }: Found, all: readonly Found[]): PathChange | undefined {
  if (error !== undefined) return 'unreadable'
  const before = all.find((each) => each.error === undefined && replaces(version, each.version))
  if (entry?.cid === before?.entry?.cid) return undefined
  if (entry === undefined) return 'removed'
  if (before === undefined && Object.keys(version.seen).length > 0) return 'present'
  return before?.entry === undefined ? 'added' : 'changed'
}

/** Returns the advice on how to get the latest content that differs from the current one, if there is any. */
function adviceOf (
  context: CommandContext<typeof backupFlags>,
  { name, current, versions }: NameState,
  path: string,
  all: readonly Found[]
): string {
  const { program, flags } = context
  const now = all.find(({ version }) => version.cid === current.cid)?.entry
  const earlier = all.find(({ entry }) => entry !== undefined && entry.cid !== now?.cid)
  if (earlier === undefined) return ''
  const source = `${name}@${versionId(earlier.version, versions)}/${path}`
  const words = [
    ...earlier.version.recipientsHash === undefined ? [] : ['--identity', 'KEYFILE'],
    ...flags.backup === undefined ? [] : ['--backup', flags.backup],
    ...flags.snapshot === 0 ? [] : ['--snapshot', String(flags.snapshot)],
    source
  ]
  const intoName = flags.backup === undefined
    ? `To put it back into the name, run: ${nameRestoreCommand(context, source)}\n`
    : ''
  return `To get ${now === undefined ? 'it' : 'its previous content'} back, run: ${program} get ${
    printable(words.map((word) => quoted(word)).join(' '))
  }\nTo replace an existing copy with it, add --update -o PATH.\n${intoName}`
}

/** Lists the versions in which a path was added, changed or removed, the newest first. */
export async function logPath (
  context: CommandContext<typeof backupFlags>,
  state: NameState,
  path: string,
  roleOf: (version: NameVersion) => string
): Promise<void> {
  const [{ out, err, sameMachine }, { name, versions }] = [context, state]
  const all = await toArray(mapInOrder(versions, async (version) => await find(context, state, version, path)))
  const changes = all.flatMap((found) => {
    const change = changeOf(found, all)
    return change === undefined ? [] : { ...found, change }
  })
  if (changes.length === 0) {
    throw new UsageError(
      `no version of ${JSON.stringify(name)} has the path ${JSON.stringify(path)}. ${
        context.backup?.hint
          ?? `Removed versions may still be in the bin: \`${sameMachine} pin restore --list\` lists them. To list the current files, run: ${sameMachine} ls -r ${
            quoted(name)
          }`
      }`
    )
  }
  const rows = changes.map(({ version, change, entry }) => ({
    version,
    size: entry?.size === undefined ? '-' : formatBytes(Number(entry.size)),
    note: roleOf(version) === 'conflict' ? `${change}, conflict` : change,
    json: { state: roleOf(version), change, entry: entry === undefined ? null : { ...entry, size: entry.size ?? null } }
  }))
  await printLog(context, rows, versions, 'CHANGE')
  if (out.encoding === 'text') err(adviceOf(context, state, path, all))
  const errors = all.flatMap(({ error }) => error ?? [])
  if (errors.length > 0) {
    throw new Error(
      `the list may be incomplete, because ${plural(errors.length, 'version')} could not be read: ${errors[0]}`
    )
  }
}
