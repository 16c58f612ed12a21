/** Decides whether a removal needs confirmation, and shows a dialog that describes what it would remove. */
import type { NameState } from '../../src/content/versions/names.ts'
import { shareableOf } from '../../src/features/sharing/titles.ts'
import { isShared } from '../../src/model/pin/sharing.ts'
import { sentences } from '../../src/model/problem.ts'
import { inspect } from './content/read.ts'
import { listText, plural, titleOf } from './format.ts'
import { pinListOf } from './pin-list/pin-list.ts'
import type { Session } from './session/session.ts'
import { confirm } from './ui/dialog.tsx'

/** For each file that is a published name, maps the CID of the version shown for it to the state of that name. */
export type NamesByCid = ReadonlyMap<string, NameState>

/** Timeout in ms for reading the content's first block, which shows whether the content is a file or a folder. */
const inspectTimeout = 5_000

const restorable =
  'Removed files stay restorable for 30 days, unless the space is needed. Some machines may delete them sooner.'

async function ask ({ account }: Session, title: string, notes: ReadonlyArray<string | false>): Promise<boolean> {
  const text = sentences(...notes, account === undefined ? restorable : 'You cannot undo this.')
  return await confirm({ title, text, action: 'Remove', danger: true })
}

/** Resolves to true if the content is a folder, or to undefined if it cannot be read. */
async function isFolder (session: Session, cid: string): Promise<boolean | undefined> {
  if (pinListOf(session).inventory.folders.has(cid)) return true
  return await inspect(session.client, cid, { signal: AbortSignal.timeout(inspectTimeout) })
    .then(({ kind }) => kind === 'directory', () => undefined)
}

async function confirmOne (session: Session, cid: string, named: NameState | undefined): Promise<boolean> {
  const [pin, folder] = await Promise.all([
    named === undefined ? session.client.pinGet(cid) : shareableOf(named.current),
    named === undefined ? isFolder(session, cid) : undefined
  ])
  const isPublic = 'metadata' in pin ? isShared(pin) : named?.current.shared === true
  const hasLink = isPublic || pinListOf(session).links.of({ cid, name: pin.name }).length > 0
  if (folder === false && !hasLink) return true
  return await ask(session, `Remove ${folder === true ? 'the folder ' : ''}${titleOf(pin, session)}?`, [
    named !== undefined && (session.account === undefined
      ? `This removes the name and its ${plural(named.versions.length, 'version')} from all machines.`
      : 'This removes all of its content.'),
    folder === true && 'This removes the whole folder, with every file in it, from all machines.',
    hasLink && 'It is shared, and its link will stop working.'
  ])
}

/** Resolves to true if the removal may go ahead. Asks the user, unless only one plain, unshared file is removed. */
export async function confirmRemoval (session: Session, cids: readonly string[], names: NamesByCid): Promise<boolean> {
  if (cids[0] !== undefined && cids.length === 1) return await confirmOne(session, cids[0], names.get(cids[0]))
  const { table, inventory } = pinListOf(session)
  const titles = cids.map((cid) => titleOf({ cid, name: table.names[table.row(cid) ?? -1] ?? '' }, session))
  const folders = cids.filter((cid) => inventory.folders.has(cid)).length
  const shared = cids.filter((cid) => pinListOf(session).sharingOf(table.row(cid) ?? -1) !== '').length
  return await ask(session, `Remove ${plural(cids.length, 'item')}?`, [
    `This removes ${listText(titles)}${session.account === undefined ? ' from all machines' : ''}.`,
    folders > 0 && `That includes everything in ${plural(folders, 'folder')}.`,
    names.size > 0 && `All versions of ${plural(names.size, 'name')} are removed.`,
    shared > 0 && `${plural(shared, 'share link')} will stop working.`
  ])
}
