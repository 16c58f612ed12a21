/** `store accept`: makes the peer use the folders at its store's path as its store, as after replacing a disk. */
import { DiskEditor } from '../../../ipfs/store/disk-editor.ts'
import { hasAddedDisks, readDisks } from '../../../ipfs/store/disk-list.ts'
import { acceptStore } from '../../../ipfs/store/store-id.ts'
import { doing, type ServiceContext } from '../context.ts'
import { locateStore } from './locate.ts'

export async function accept (context: ServiceContext, given: string | undefined): Promise<void> {
  const located = await locateStore(context, { store: given }, 'store accept helia')
  const { store, format } = located
  await doing('accepting the store', async () => {
    const isAccepted = await acceptStore(located, format)
    if (isAccepted) {
      context.out(
        `Accepted ${store}. The server checks its files and fetches what is missing, now or at its next start.\n`
      )
    }
    const disks = hasAddedDisks(await readDisks(store)) ? await (await DiskEditor.open(located)).list() : []
    for (const { error } of disks) if (error !== undefined) throw new Error(error)
    if (!isAccepted) context.out(`Nothing to accept: the server can already use ${store}.\n`)
  })
}
