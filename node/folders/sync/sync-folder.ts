/** Syncs a folder with a name: sends its changes, and receives those of everyone else, from one plan. */
import { isDeepStrictEqual } from 'node:util'
import { markOf } from '../../../src/content/versions/ancestry.ts'
import type { NameVersion } from '../../../src/content/versions/names.ts'
import { hasReceived } from '../../../src/features/folders/merge-changes.ts'
import type { LastSync, ReceivedVersion } from '../../../src/features/folders/record.ts'
import { lastRollback, trashedBy } from '../../../src/features/folders/sync-checks.ts'
import type { PendingEntry } from '../../../src/features/folders/types.ts'
import type { ClientContext } from '../../client/context.ts'
import { isShortUpload } from '../../client/send-version.ts'
import { Trash } from '../record/trash.ts'
import type { Decide, OpenFolder } from '../send/open-folder.ts'
import { type PlannedPublish, planPublish, requireAcceptable, sendFolder } from '../send/publish-folder.ts'
import type { Scan } from '../send/scan.ts'
import { changesSettings } from '../send/unchanged.ts'
import { busyEntryOf, holdBusyFiles } from './busy-files.ts'
import { LocalChanges } from './local-changes.ts'
import { receive } from './receive.ts'

/** The number of times that a run starts again, because another entry could not be read. */
const maxRestarts = 10
/** The maximum number of entries for which a record knows since when they wait. */
const maxRemembered = 100

export interface WaitingEntry extends PendingEntry {
  /** The Unix time in ms of the first of the consecutive runs that have left it. */
  readonly since: number
}

export interface Synced {
  readonly folder: OpenFolder
  /** Undefined if nothing has changed. Except in a dry run, its `incoming` has the changes that were made. */
  readonly plan: PlannedPublish | undefined
  /** Undefined in a dry run for a new name. */
  readonly version: NameVersion | undefined
  /** True if the sync has created that version. */
  readonly changed: boolean
  readonly waiting: readonly WaitingEntry[]
  /** Set if the version was created, but its upload reached too few machines. */
  readonly uploadError?: Error | undefined
}

export interface SyncSteps {
  /** The real path of the folder. */
  readonly root: string
  /** Opens the folder without the given entries. */
  readonly open: (waiting: ReadonlyMap<string, string>) => Promise<OpenFolder & { readonly scan: Scan }>
  readonly decide: Decide
  readonly dryRun: boolean
}

type Scanned = Awaited<ReturnType<SyncSteps['open']>>

/** Returns true if neither side has changed since the last sync. That needs no file, and nothing but the name's versions. */
const isIdle = ({ record, store, origin, state, scan, planOptions, options }: Scanned): boolean =>
  state !== undefined && origin === 'own' && hasReceived({ record, state, options: planOptions })
  && (record.synced?.received?.stamps ?? '') === scan.digest() && !changesSettings(state, options)
  && isDeepStrictEqual([record.identities, record.exclusions], [store.record.identities, store.record.exclusions])

function waitingOf ({ scan, record }: Scanned, { withheld, incoming }: PlannedPublish): readonly WaitingEntry[] {
  const reason = 'someone may have removed or replaced it in the name. Delete it, or send it with --confirm withdrawn'
  const reasons = new Map([
    ...incoming.pending.map((each) => [each.path, each.reason] as const),
    ...withheld.map((path) => [path, reason] as const),
    ...scan.waiting
  ])
  const [known, now] = [new Map(Object.entries(record.synced?.waiting ?? {})), Date.now()]
  return Array.from(reasons, ([path, text]) => ({ path, reason: text, since: Math.min(known.get(path) ?? now, now) }))
    .sort((one, other) => one.since - other.since || (one.path < other.path ? -1 : 1))
}

function stateAfter (folder: Scanned, plan: PlannedPublish, version: NameVersion): LastSync {
  const [{ record, scan, scope, attributes: { flags } }, waiting] = [folder, waitingOf(folder, plan)]
  const isAsScanned = Object.values(plan.incoming).every((steps: readonly unknown[]) => steps.length === 0)
  const received: ReceivedVersion = {
    cid: version.cid,
    scope,
    stamps: isAsScanned ? scan.digest() : undefined,
    storesMode: flags.preserveMode === true,
    storesMtime: flags.preserveMtime === true
  }
  // A rollback that concerns only the waiting files has not been decided yet.
  const hasFollowed = waiting.length === 0 || trashedBy(plan.incoming).length > 0 || record.base.size === 0
  return {
    rolledBack: hasFollowed ? lastRollback(plan.state) : record.synced?.rolledBack ?? 0,
    waiting: Object.fromEntries(waiting.slice(0, maxRemembered).map(({ path, since }) => [path, since])),
    received: waiting.length === 0 ? received : undefined
  }
}

interface Sent extends Pick<Synced, 'changed' | 'uploadError'> {
  readonly plan: PlannedPublish
  readonly version: NameVersion
}

async function send (context: ClientContext, folder: Scanned, decide: Decide): Promise<Sent> {
  let stored = undefined as Sent | undefined
  const onStored = (plan: PlannedPublish, version: NameVersion): void =>
    void (stored = { plan, version, changed: true })
  return await sendFolder(context, folder, { decide, onStored }).catch((error: unknown) => {
    // Such a version is published nevertheless.
    if (!isShortUpload(error) || stored === undefined) throw error
    return { ...stored, uploadError: error }
  })
}

async function apply (context: ClientContext, folder: Scanned, sent: Sent): Promise<Synced> {
  const [{ store, scan, content: { path: root }, keys }, { plan, version }] = [folder, sent]
  const trash = new Trash(root)
  const changes = new LocalChanges({ root, store, scan, trash, version: markOf(version), signal: context.signal })
  const incoming = await receive(context, plan.incoming, { changes, trash, version, decrypt: keys?.decryption.decrypt })
    .catch(async (error: unknown) => {
      // The announcement of the last batch has the same effect if this fails too.
      await changes.save().catch(() => {})
      throw error
    })
  await changes.save([], stateAfter(folder, plan, version))
  return { ...sent, folder, plan: { ...plan, incoming }, waiting: waitingOf(folder, plan) }
}

export async function runSync (context: ClientContext, { root, open, decide, dryRun }: SyncSteps): Promise<Synced> {
  const busy = new Map<string, string>()
  function restart (error: unknown): undefined {
    const found = busyEntryOf(error, root)
    if (found === undefined || busy.has(found[0]) || busy.size === maxRestarts) throw error
    busy.set(...found)
  }
  for (;;) {
    const folder = await open(busy).catch(restart)
    if (folder === undefined) continue
    const unchanged = { folder, version: folder.state?.current, changed: false }
    if (isIdle(folder)) return { ...unchanged, plan: undefined, waiting: [] }
    await folder.cache.load()
    await holdBusyFiles(folder, folder.scan, context.signal)
    if (dryRun) {
      const plan = await planPublish(context, folder, folder.state).catch(restart)
      if (plan?.decisions.length === 0) await requireAcceptable(folder, plan)
      if (plan !== undefined) return { ...unchanged, plan, waiting: waitingOf(folder, plan) }
    } else {
      const sent = await send(context, folder, decide).catch(restart)
      if (sent !== undefined) return await apply(context, folder, sent)
    }
  }
}
