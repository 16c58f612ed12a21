/** Decides whether a removal needs confirmation, and says what it would remove. */
import { isShared } from '../../src/pin/sharing.ts'
import { inspect } from './content/read.ts'
import { plural, titleOf } from './format.ts'
import { pinListOf } from './pin-list/pin-list.ts'
import type { Session } from './session/session.ts'
import { confirm } from './ui/dialog.tsx'

/** The time in ms to wait for the content's first block, which tells a file from a folder. */
const inspectTimeout = 5_000

const restorable =
  'Removed files stay restorable for 30 days, unless the space is needed. kubo and browsers may delete them sooner.'

const ask = async (title: string, notes: ReadonlyArray<string | false>): Promise<boolean> =>
  await confirm({ title, text: [...notes, restorable].filter(Boolean).join(' '), action: 'Remove', danger: true })

/** Resolves to undefined if the content cannot be read. */
async function isFolder (session: Session, cid: string): Promise<boolean | undefined> {
  if (pinListOf(session).inventory.folders.has(cid)) return true
  return await inspect(session.client, cid, { signal: AbortSignal.timeout(inspectTimeout) })
    .then(({ kind }) => kind === 'directory', () => undefined)
}

async function confirmOne (session: Session, cid: string): Promise<boolean> {
  const [pin, folder] = await Promise.all([session.client.pinGet(cid), isFolder(session, cid)])
  const hasLink = isShared(pin) || pinListOf(session).links.of({ cid, name: pin.name }).length > 0
  if (folder === false && !hasLink) return true
  return await ask(`Remove ${folder === true ? 'the folder ' : ''}${titleOf(pin)}?`, [
    folder === true && 'This removes the whole folder, with every file in it, from all machines.',
    hasLink && 'It is shared, and its link will stop working.'
  ])
}

/** Resolves to true if the removal may go ahead. Only a single file that is not shared needs no confirmation. */
export async function confirmRemoval (session: Session, cids: readonly string[]): Promise<boolean> {
  if (cids[0] !== undefined && cids.length === 1) return await confirmOne(session, cids[0])
  const { table, inventory } = pinListOf(session)
  const titles = cids.slice(0, 3).map((cid) => titleOf({ cid, name: table.names[table.row(cid) ?? -1] ?? '' }))
  if (cids.length > titles.length) titles.push(plural(cids.length - titles.length, 'other'))
  const folders = cids.filter((cid) => inventory.folders.has(cid)).length
  const shared = cids.filter((cid) => pinListOf(session).sharingOf(table.row(cid) ?? -1) !== '').length
  return await ask(`Remove ${plural(cids.length, 'file')}?`, [
    `This removes ${new Intl.ListFormat('en').format(titles)} from all machines.`,
    folders > 0 && `That includes everything in ${plural(folders, 'folder')}.`,
    shared > 0 && `${plural(shared, 'share link')} will stop working.`
  ])
}
