/** The actions on the page of a name. Each asks for confirmation where needed, and reports its outcome. */
import { clientOf } from '../../../../src/api/client/client-of.ts'
import { relatedLinks } from '../../../../src/api/client/sharing/related-links.ts'
import { type LinkInfo, linksApi } from '../../../../src/api/definitions/links.ts'
import { sharingApi } from '../../../../src/api/definitions/sharing.ts'
import { toArray } from '../../../../src/base/async/to-array.ts'
import { folderOf, nodeAt } from '../../../../src/content/versions/merge/nodes.ts'
import type { NameState, NameVersion } from '../../../../src/content/versions/names.ts'
import { fileKey, type Shareable, shareableOf } from '../../../../src/features/sharing/titles.ts'
import { removeVersions, repin } from '../../actions.ts'
import { hrefOfName, type Path } from '../../content/location.ts'
import type { Folder } from '../../content/read.ts'
import { keyringOf } from '../../encryption/keyring.ts'
import { treeOf } from '../../encryption/version-blocks.ts'
import { listText, nameTitle, plural, timeOfVersion } from '../../format.ts'
import { confirmChange, publishChange } from '../../name-changes.ts'
import { redirect } from '../../route.ts'
import { unlessNotFound } from '../../session/optional-route.ts'
import { mayShare } from '../../session/permissions.ts'
import type { Session } from '../../session/session.ts'
import { confirm, toast } from '../../ui/index.ts'
import type { UploadItem } from '../../uploads/uploads.ts'
import { together } from '../add/items.ts'
import { queueUpload } from '../name-uploads.ts'
import { planBetween, planOf } from '../plan.tsx'
import { searchFor } from '../share/state.ts'

export interface NameProps {
  readonly session: Session
  readonly state: NameState
  /** The reason why the name cannot be changed now. Uploads wait instead. */
  readonly blocked?: string | undefined
}

/** The format of a version's date. It includes seconds, because edits often follow each other within a minute. */
const dateFormat = new Intl.DateTimeFormat(undefined, { dateStyle: 'medium', timeStyle: 'medium' })
export const dateOf = (version: NameVersion): string => dateFormat.format(timeOfVersion(version))

/** Returns a path of the current version as links and requests have it. */
export const storedPathOf = ({ session, state }: NameProps, path: Path): Path =>
  keyringOf(session).keys.storedPath(state.current, path)

/** Waits for `work` and then shows `href`, unless the user has gone to another page in the meantime. */
export async function thenShow<T> (href: string, work: Promise<T>): Promise<T> {
  const before = location.hash
  const result = await work
  if (location.hash === before) redirect(href)
  return result
}

/** Uploads files and folders into the folder at `path` in the current version. `folder` lists what is already there. */
export async function addItems (
  { session, state }: NameProps,
  path: Path,
  folder: Folder,
  items: readonly UploadItem[]
): Promise<void> {
  const titles = items.map(({ title }) => title)
  const existing = new Set(folder.entries.map(({ name }) => name))
  const clashes = titles.filter((title) => existing.has(title))
  const all = together(items, items.length === 1 ? titles.join() : plural(items.length, 'item'))
  const entries = all.entries.map((entry) => ({ ...entry, path: [...path, entry.path].join('/') }))
  const note = clashes.length === 0
    ? ''
    : `This folder already has ${
      listText(clashes)
    }. Where a file differs, you can replace the stored one, or keep both, which renames the new one.`
  const item = { ...all, entries, isFolder: items.some(({ isFolder }) => isFolder) }
  const paths = clashes.map((title) => [...path, title].join('/'))
  await queueUpload(session, { name: state.name, seen: state, kind: 'edit', item, note, clashes: paths })
}

/** Lists the private links that have not expired. Returns an empty list if a tab cannot ask a server. */
async function activeLinks (session: Session): Promise<readonly LinkInfo[]> {
  const { mode, client } = session
  if (!mayShare(session)) return []
  const listing = toArray(clientOf(linksApi, client.json).links())
  const links = await (mode === 'tab' ? listing.catch(() => []) : unlessNotFound(listing)) ?? []
  return links.filter(({ expired }) => !expired)
}

/** Counts the links within a name that may open the item. If the search fails, all of them count. */
async function countLinks (session: Session, item: Shareable): Promise<number> {
  const links = (await activeLinks(session)).filter((link) => fileKey(link) === fileKey(item))
  if (links.length === 0) return 0
  try {
    const info = await clientOf(sharingApi, session.client.json).sharing()
    return relatedLinks(item, links, await searchFor(session, item, { info })).length
  } catch {
    return links.length
  }
}

/** Returns the quoted name of a single entry, or else the number of entries. */
export const titleOfEntries = (names: readonly string[]): string =>
  names.length === 1 ? `“${names.join()}”` : plural(names.length, 'item')

/** Removes entries of the folder `parent`, in one version. */
export async function removeEntries (
  props: NameProps,
  parent: Path,
  names: readonly string[]
): Promise<void> {
  const { session, state } = props
  const { name } = state
  const title = titleOfEntries(names)
  const [subject, pronoun] = names.length === 1 ? [title, 'it'] : [listText(names), 'them']
  // For several entries, one search covers their folder.
  const count = await countLinks(
    session,
    shareableOf(state.current, storedPathOf(props, names.length === 1 ? [...parent, ...names] : parent))
  )
  const warning = count === 0
    ? ''
    : `${
      plural(count, 'private link')
    } may still open ${pronoun} in an earlier version. To revoke links, open the Share dialog of “${
      nameTitle(session, name)
    }”. `
  const limit = session.account === undefined ? `as long as a version that has ${pronoun} is kept` : 'for about an hour'
  const text = `${warning}You can get ${subject} back from the history, ${limit}.`
  // Content that cannot be read must not prevent its removal.
  const details = await removalPlan(props, parent, names).catch(() => undefined)
  const question = {
    title: `Remove ${title} from “${nameTitle(session, name)}”?`,
    text,
    details,
    action: 'Remove',
    danger: true
  }
  if (await confirmChange(state, 'edit', question) === undefined) return
  const remove = names.map((each) => [...parent, each].join('/'))
  const { state: after } = await thenShow(
    hrefOfName(name, storedPathOf(props, parent)),
    publishChange(session, { name, seen: state, source: { kind: 'edit', entries: [], remove } })
  )
  toast({ text: `Removed ${title}`, undo: after && (async () => await putBack(session, after, state.current, remove)) })
}

/** Lists the files that a removal covers. Returns undefined for a single file, which the question already names. */
async function removalPlan ({ session, state }: NameProps, parent: Path, names: readonly string[]) {
  const entries = await (await nodeAt(treeOf(session, state.current, {}), parent.join('/')))?.entries()
  const chosen = new Set(names)
  const removed = new Map([...entries ?? []].filter(([name]) => chosen.has(name)))
  if (names.length === 1 && await removed.values().next().value?.entries() === undefined) return undefined
  return await planOf(folderOf(removed), folderOf(new Map()), state)
}

/** Puts paths back as `version` has them. It fails if one of them has changed since the state `seen`. */
async function putBack (
  session: Session,
  seen: NameState,
  version: NameVersion,
  paths: readonly string[]
): Promise<void> {
  const restore = paths.map((path) => ({ path, version: version.cid }))
  await publishChange(session, { name: seen.name, seen, source: { kind: 'edit', entries: [], restore } })
  toast({ text: `Restored ${titleOfEntries(paths)}` })
}

/** Puts a path back as `version` has it, and changes nothing else. Asks first if that replaces a file. */
export async function restorePath (
  { session, state }: NameProps,
  version: NameVersion,
  path: string
): Promise<boolean> {
  const isReplacing = await nodeAt(treeOf(session, state.current, {}), path) !== undefined
  const question = {
    title: `Restore “${path}” as it was on ${dateOf(version)}?`,
    text: isReplacing ? 'This replaces its current content, which stays in the history. No other file changes.' : '',
    action: 'Restore'
  }
  if (await confirmChange(state, 'edit', question) === undefined) return false
  await putBack(session, state, version, [path])
  return true
}

/**
 * Makes a version current by publishing its content again. If it is already current, this only resolves the name's
 * conflicts.
 */
export async function makeCurrent ({ session, state }: NameProps, version: NameVersion): Promise<void> {
  const { name } = state
  const [isCurrent, conflict] = [version.cid === state.current.cid, state.conflicts[0]]
  const question = isCurrent
    ? {
      title: 'Keep the current version?',
      text: 'The content stays as it is. Compared with the latest other version, these files differ:',
      details: conflict && await planBetween(session, conflict, version),
      action: 'Keep'
    }
    : {
      title: `Restore the version of ${dateOf(version)}?`,
      text: 'Its content is published as a new version. The current version moves to the history. These files change:',
      details: await planBetween(session, state.current, version),
      action: 'Restore'
    }
  if (await confirmChange(state, 'path', question) === undefined) return
  // A customer may name only the content that is current.
  const source = { kind: 'path', path: session.account ? version.content : `/ipfs/${version.cid}/content` } as const
  await thenShow(
    hrefOfName(name),
    publishChange(session, { name, seen: state, source }, { recipientsHash: version.recipientsHash })
  )
  toast({ text: `“${nameTitle(session, name)}” now has the content of ${dateOf(version)}` })
}

export async function removeVersion ({ session, state: { name } }: NameProps, version: NameVersion): Promise<void> {
  const title = `the version of ${dateOf(version)}`
  const { length } = (await activeLinks(session)).filter(({ cid }) => cid === version.cid)
  const warning = length === 0 ? '' : ` This revokes ${plural(length, 'private link')} for good.`
  const text = `Files that no other version has are removed${session.account ? '' : ' from all machines'}.${warning}`
  if (!await confirm({ title: `Remove ${title}?`, text, action: 'Remove', danger: true })) return
  await thenShow(
    hrefOfName(name),
    removeVersions(session, name, version.cid).then((pins) => {
      toast({ text: `Removed ${title}`, undo: pins.length === 0 ? undefined : async () => await repin(session, pins) })
    })
  )
}
