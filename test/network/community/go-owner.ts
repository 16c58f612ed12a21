/** An owner who runs Go IPFS Cluster and kubo on a test host. */
import { readFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { initKubo, kuboEnv } from '../../kubo/repository.ts'
import { goProgram } from '../../prerequisites.ts'
import { BlockFolder } from '../../runs/repair/acceptance/stores.ts'
import type { Host } from '../host.ts'
import type { Internet } from '../internet.ts'
import { eventually } from '../schedule.ts'
import type { Member } from './community.ts'
import { documented } from './manual.ts'

/** Starts both daemons with the commands in docs/community.md. They end when the host is removed. */
export async function startGoOwner (internet: Internet, host: Host, secret: string, payer: string): Promise<Member> {
  const home = join(internet.folder, host.name)
  const repository = `${home}-kubo`
  const env = {
    ...kuboEnv(repository),
    HOME: home,
    PATH: `${dirname(goProgram('ipfs-cluster-service') ?? '')}:${process.env['PATH']}`
  }
  let log = ''
  const start = async (command: readonly string[], probe: readonly string[]): Promise<void> => {
    await internet.assertClosed()
    const child = host.spawn(command, env)
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (data: Buffer) => log += data.toString())
    await eventually(async () => await host.run(probe, env))
  }
  await initKubo(repository, [
    ['Addresses.API', '/ip4/127.0.0.1/tcp/5001'],
    ['Addresses.Swarm', ['/ip4/0.0.0.0/tcp/4001']],
    ['Datastore.StorageMax', '10GB']
  ])
  await start(['ipfs', 'daemon'], ['curl', '-fsSX', 'POST', 'http://127.0.0.1:5001/api/v0/id'])
  await host.run(
    documented('docs/community.md', '--consensus crdt', { '=SECRET': `=${secret}`, PAYER_ADDRESS: payer }),
    env
  )
  // Go's API crashes if it gets a request while it starts, so the probe is the proxy, which starts after it.
  const daemon = documented('docs/community.md', 'ipfs-cluster-service daemon')
  await start(daemon, ['curl', '-fsSX', 'POST', 'http://127.0.0.1:9095/api/v0/id'])
  const { id } = JSON.parse(await readFile(join(home, '.ipfs-cluster/identity.json'), 'utf8')) as { id: string }
  return { name: host.name, id, host, blocks: new BlockFolder(join(repository, 'blocks'), 'kubo'), log: () => log }
}
