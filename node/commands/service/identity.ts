/** `ipfs-cluster-service identity new`: gives a copied peer folder its own identity. */
import { join } from 'node:path'
import type { Folder } from '../../folder/folder.ts'
import { createIdentity, saveIdentity } from '../../folder/identity.ts'
import { exists } from '../../folder/setup.ts'
import { rename } from '../../system/rename.ts'
import type { ServiceContext } from './context.ts'
import { CommandError, doing } from './context.ts'
import { loadConfig, withLock } from './folder-access.ts'

const creating = 'creating a new identity'

/** Renames a file to an unused backup name, and returns the new path. */
async function backUp (folder: Folder, path: string): Promise<string> {
  for (let number = 1;; number++) {
    const backup = folder.at(path.replace(/\.json$/, `-former-${number}.json`))
    if (await exists(backup)) continue
    await rename(folder.at(path), backup)
    return backup
  }
}

export async function newIdentity (context: ServiceContext): Promise<void> {
  const { folder, environment, err, out } = context
  const name = ['CLUSTER_ID', 'CLUSTER_PRIVATEKEY'].find((each) => (environment[each] ?? '') !== '')
  if (name !== undefined) {
    throw new CommandError(
      creating,
      `${name} is set and overrides ${folder.identity}. Unset CLUSTER_ID and CLUSTER_PRIVATEKEY, or give them new values`
    )
  }
  await withLock(folder, async () => {
    const { config, identity: former } = await loadConfig(context)
    const next = await createIdentity()
    const { ipfsConnector: ipfs } = config
    // The embedded IPFS node has its own identity file. Once that file is moved to a backup, the node generates a new
    // identity at the next start.
    const storeIdentity = ipfs.kind === 'helia' ? join(ipfs.helia.folder, 'identity.json') : undefined
    await doing(creating, async () => {
      if (storeIdentity !== undefined && await exists(folder.at(storeIdentity))) await backUp(folder, storeIdentity)
      const backup = await backUp(folder, 'identity.json')
      await saveIdentity(folder.identity, next)
      err(`Saved the previous identity (${former.peerId.toString()}) to ${backup}.\n`)
    })
    out(`${next.peerId.toString()}\n`)
    err(
      `At its next start, this server joins as a new member. Its name is still ${
        JSON.stringify(config.cluster.peername)
      } (cluster.peername). If other machines list IDs in trusted_peers, add the new ID there.\n`
    )
    if (ipfs.kind === 'ipfshttp') {
      err('If the kubo repository was also copied, give it a new identity: ipfs key rotate --oldkey former\n')
    }
  })
}
