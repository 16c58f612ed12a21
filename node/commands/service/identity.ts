/** `ipfs-cluster-service identity new`: gives a copied peer folder its own identity. */
import { rename } from 'node:fs/promises'
import { join } from 'node:path'
import type { Folder } from '../../folder/folder.ts'
import { loadFolder } from '../../folder/folder.ts'
import { createIdentity, saveIdentity } from '../../folder/identity.ts'
import { lockFolder } from '../../folder/lock.ts'
import { exists } from '../../folder/setup.ts'
import type { ServiceContext } from './context.ts'
import { CommandError, doing } from './context.ts'

const making = 'making a new identity'

/** Renames a file to an unused backup name, and returns the new path. */
async function backUp (folder: Folder, path: string): Promise<string> {
  for (let number = 1;; number++) {
    const aside = folder.at(path.replace(/\.json$/, `-former-${number}.json`))
    if (await exists(aside)) continue
    await rename(folder.at(path), aside)
    return aside
  }
}

export async function newIdentity (context: ServiceContext): Promise<void> {
  const { folder, environment, logger, tell, out } = context
  const name = ['CLUSTER_ID', 'CLUSTER_PRIVATEKEY'].find((each) => (environment[each] ?? '') !== '')
  if (name !== undefined) {
    throw new CommandError(
      making,
      `${name} is set and counts in place of ${folder.identity}: unset CLUSTER_ID and CLUSTER_PRIVATEKEY, or give them new values`
    )
  }
  const lock = await doing('obtaining execution lock', async () => await lockFolder(folder.path))
  try {
    const { config, identity: former } = await doing(
      'loading configurations',
      async () => await loadFolder(folder, environment, logger.forComponent('config'))
    )
    const next = await createIdentity()
    const { ipfsConnector: ipfs } = config
    // The embedded store generates a new identity at the next start.
    const ofStore = ipfs.kind === 'helia' ? join(ipfs.helia.folder, 'identity.json') : undefined
    await doing(making, async () => {
      if (ofStore !== undefined && await exists(folder.at(ofStore))) await backUp(folder, ofStore)
      const aside = await backUp(folder, 'identity.json')
      await saveIdentity(folder.identity, next)
      tell(`The former identity, ${former.peerId.toString()}, is kept as ${aside}.\n`)
    })
    out(`${next.peerId.toString()}\n`)
    tell(
      `This peer is a new member from its next start on; its name is still ${
        JSON.stringify(config.cluster.peername)
      } (cluster.peername). Members that name trusted_peers must add its ID.\n`
    )
    if (ipfs.kind === 'ipfshttp') {
      tell('If kubo was copied, too, it needs a new identity of its own: ipfs key rotate --oldkey former\n')
    }
  } finally {
    await lock.release()
  }
}
