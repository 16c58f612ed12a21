/** Writes the folder `kubo` of the archive. */
import type { CID } from 'multiformats/cid'
import { cp, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { NodePeer } from '../../../../node/node-peer.ts'
import { collect } from '../../../contract/values.ts'
import type { Kubo } from '../../../interop/programs.ts'
import { blockFile } from '../../../kubo/peers.ts'
import { eventually } from '../../../runs/raft/processes.ts'
import { file } from '../add.ts'
import { isPinned } from '../content.ts'
import type { Release } from '../release.ts'

async function add (peer: NodePeer, name: string): Promise<CID> {
  const root = (await collect(peer.add([file(name, name)], { cidVersion: 1, pin: { name } }))).at(-1)?.cid
  if (root === undefined) throw new Error(`adding ${name} returned no CID`)
  await eventually(async () => await isPinned(peer, root))
  return root
}

async function startKubo (kubo: Kubo, syncsBlocks: boolean): Promise<void> {
  const path = join(kubo.folder, 'config')
  await writeFile(path, (await readFile(path, 'utf8')).replace(/"sync": ?\w+/, `"sync":${syncsBlocks}`))
  await kubo.start()
}

export async function writeKuboDamage ({ root, start, pinswarm }: Release, kubo: Kubo): Promise<void> {
  await pinswarm('with-kubo', ...'service init --ipfs kubo'.split(' '))
  // While kubo syncs its blocks, no pin is recorded as recent.
  await startKubo(kubo, true)
  const first = await start('with-kubo')
  await add(first, 'intact')
  for (const name of ['supplied', 'lacking']) {
    const cid = await add(first, name)
    await writeFile(await blockFile(kubo, cid), name.toUpperCase())
    await pinswarm('with-kubo', 'cat', name).catch(() => {})
    await eventually(async () => !await isPinned(first, cid))
  }
  await writeFile(join(root, 'supplied'), 'supplied')
  const outcome = await pinswarm('with-kubo', 'add', '--cid-version', '1', join(root, 'supplied')).catch(String)
  if (!outcome.includes('no intact copy')) throw new Error(`expected a refused repair: ${outcome}`)
  await first.stop()
  await kubo.stop()

  await startKubo(kubo, false)
  const second = await start('with-kubo')
  await add(second, 'recent')
  await second.stop()
  await cp(join(root, 'with-kubo/leveldb'), join(root, 'kubo'), { recursive: true })
}
