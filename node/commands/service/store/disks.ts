/** `store disk`: lists, adds, empties and forgets the disks of a pack store. */
import { formatCount, plural } from '../../../../src/base/encoding/counts.ts'
import { addConfirmedDisk } from '../../../ipfs/store/add-disk.ts'
import { DiskEditor } from '../../../ipfs/store/disk-editor.ts'
import { moveAllPacks } from '../../../ipfs/store/empty-disk.ts'
import { humanBytes } from '../../ctl/format/humanize.ts'
import { table, wrapped } from '../../ctl/format/table.ts'
import { withProgress } from '../../ctl/progress/with-progress.ts'
import { doing, type ServiceContext } from '../context.ts'
import { locateStore, type StoreFlags } from './locate.ts'

type ForceFlags = StoreFlags & { readonly force: boolean }

const editorOf = async (context: ServiceContext, flags: StoreFlags): Promise<DiskEditor> =>
  await DiskEditor.open(await locateStore(context, flags))

export async function listDisks (
  context: ServiceContext,
  flags: StoreFlags & { readonly json: boolean }
): Promise<void> {
  const disks = await doing('listing the disks', async () => await (await editorOf(context, flags)).list())
  if (flags.json) return context.out(`${JSON.stringify(disks, undefined, 2)}\n`)
  const rows = disks.map(({ folder, state, packs, size, free }) => [
    folder,
    state,
    ...state === 'missing' ? ['-', '-'] : [formatCount(packs), humanBytes(size)],
    free === undefined ? '-' : humanBytes(free)
  ])
  context.out([...table(['FOLDER', 'STATE', 'PACKS', 'SIZE', 'FREE'], rows)].join(''))
  context.err(wrapped(...disks.flatMap(({ error }) => error ?? [])))
}

export async function addDisk (context: ServiceContext, path: string, flags: ForceFlags): Promise<void> {
  const { isChanged, isConfirmed } = await doing(
    'adding the disk',
    async () => await addConfirmedDisk(await locateStore(context, flags), path, flags.force)
  )
  if (!isChanged) return context.out(wrapped(`Nothing to add: the store already uses ${path}.`))
  context.out(wrapped(
    isConfirmed
      ? `Added ${path}. The running server uses it.`
      : `Added ${path}. Start the server, and check with \`pinswarm store disk ls\` that it can write there.`,
    'To raise the limit, run `pinswarm settings set storage-limit=SIZE`.'
  ))
}

export async function forgetDisk (context: ServiceContext, path: string, flags: ForceFlags): Promise<void> {
  const isRemoved = await doing(
    'giving up the disk',
    async () => await (await editorOf(context, flags)).forget(path, flags.force)
  )
  if (!isRemoved) return context.out(wrapped(`Nothing to give up: the store no longer uses ${path}.`))
  context.out(wrapped(`Gave up ${path}. The server fetches what is missing, now or at its next start.`))
}

export async function emptyDisk (context: ServiceContext, path: string, flags: StoreFlags): Promise<void> {
  const folders = await locateStore(context, flags)
  const components = { folders, reserves: folders.reserves, log: context.logger.forComponent('helia') }
  await doing('emptying the disk', async () => {
    await withProgress(context, async ({ update }) => {
      await moveAllPacks(components, path, (left) => {
        update(left === undefined ? 'Counting the packs' : `${plural(left, 'pack')} left`)
      })
    })
  })
  context.out(
    wrapped(`No pack is left in ${path}, and the store no longer uses it.`, `The databases remain in ${folders.store}.`)
  )
}
