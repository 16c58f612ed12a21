/** `ipfs-cluster-service store accept`: makes the peer use the folders that are now in the place of its store. */
import { acceptStore } from '../../ipfs/store/store-id.ts'
import type { ServiceContext } from './context.ts'
import { CommandError, doing } from './context.ts'
import { loadConfig } from './folder-access.ts'

const accepting = 'accepting the store'

async function configuredFolder (context: ServiceContext): Promise<string> {
  const { ipfsConnector: ipfs } = (await loadConfig(context)).config
  if (ipfs.kind === 'helia') return ipfs.helia.folder
  throw new CommandError(
    accepting,
    'this peer is configured for kubo. For a follower that runs with `--ipfs helia`, name its store: `store accept helia`'
  )
}

export async function storeAccept (context: ServiceContext, given: string | undefined): Promise<void> {
  const { folder, out } = context
  const store = folder.at(given ?? await configuredFolder(context))
  out(
    await doing(accepting, async () => await acceptStore({ peer: folder.path, store }))
      ? `Accepted ${store}. The peer checks its pins and fetches what is missing, now or at its next start.\n`
      : `Nothing to accept: the peer can already use ${store}.\n`
  )
}
