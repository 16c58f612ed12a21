/** Writes the folders `crdt` and `raft` of the archive. */
import { cpSync } from 'node:fs'
import { join } from 'node:path'
import type { NodePeer } from '../../../../node/node-peer.ts'
import type { ClusterPeer } from '../../../../src/cluster/peer.ts'
import { collect } from '../../../contract/values.ts'
import { eventually } from '../../../runs/raft/processes.ts'
import type { Release } from '../release.ts'
import { pinsAfter, pinsBefore } from './manifest.ts'
import { storeOf } from './store-of.ts'

const hasPins = async (peer: NodePeer, names: readonly string[]): Promise<boolean> =>
  (await collect(peer.pins())).map(({ name }) => name).sort().join() === names.join()

async function addPins (peer: NodePeer): Promise<void> {
  for (const name of pinsBefore) await peer.put(name, { name })
}

/** Changes `pinsBefore` into `pinsAfter`. `padding` is the number of changes of 100 kB in between. */
async function changePins (peer: NodePeer, padding: number): Promise<void> {
  const pins = new Map((await collect(peer.pins())).map((pin) => [pin.name, pin]))
  const [kept, renamed, removed, restored] = pinsBefore.map((name) => pins.get(name))
  if (!kept || !renamed || !removed || !restored) throw new Error('a pin is missing')
  for (const { cid } of [removed, restored]) await peer.unpin(cid)
  await peer.pin(renamed.cid, { name: 'new name' })
  await peer.put('added', { name: 'added' })
  const { log } = (peer.cluster as ClusterPeer).consensus
  for (let count = 0; count < padding; count++) {
    await log.put({ ...kept, metadata: { padding: `${count}`.padEnd(100_000) } })
  }
  for (const pin of [kept, restored]) await log.put(pin)
}

/** Calls `copy` after the first write of the pinset that has this key. The folder is then as `kill -9` would leave it. */
function afterWriting (peer: NodePeer, prefix: string, copy: () => void): void {
  const store = storeOf(peer)
  const { batch } = store
  store.batch = async (operations, options) => {
    await batch.call(store, operations, options)
    if (!operations.some(({ type, key }) => type === 'put' && key.startsWith(prefix))) return
    store.batch = batch
    copy()
  }
}

const copier = ({ root }: Release) => (from: string, to: string): void =>
  cpSync(join(root, from), join(root, to), { recursive: true })

export async function writeCrdtReplays (release: Release): Promise<void> {
  const copy = copier(release)
  const source = await release.start('crdt-source')
  const bootstrap = source.addresses()
  await addPins(source)
  const returning = await release.start('crdt-returning', { bootstrap })
  await eventually(async () => await hasPins(returning, pinsBefore))
  await returning.stop()
  // A bulk sync merges 4 MiB at once.
  await changePins(source, 45)
  for (const name of ['returning', 'new']) {
    const peer = await release.start(
      `crdt-${name}`,
      { bootstrap },
      (started) => afterWriting(started, '/c/p', () => copy(`crdt-${name}/leveldb`, `crdt/${name}`))
    )
    await eventually(async () => await hasPins(peer, pinsAfter))
    await peer.stop()
  }
  await source.stop()
  copy('crdt-source/leveldb', 'crdt/source')
}

export async function writeRaftReplay (release: Release): Promise<void> {
  const copy = copier(release)
  for (const name of ['leader', 'third', 'returning']) {
    await release.pinswarm(`raft-${name}`, ...'service init --consensus raft --ipfs helia'.split(' '))
  }
  const leader = await release.start('raft-leader')
  const third = await release.start('raft-third', { bootstrap: leader.addresses() })
  const before = await release.start('raft-returning', { bootstrap: leader.addresses() })
  await addPins(leader)
  await eventually(async () => await hasPins(before, pinsBefore))
  await before.stop()
  // A voter applies 128 KiB at once.
  await changePins(leader, 6)
  const after = await release.start(
    'raft-returning',
    {},
    (started) => afterWriting(started, '/r/x/h', () => copy('raft-returning', 'raft/returning'))
  )
  await eventually(async () => await hasPins(after, pinsAfter))
  for (const peer of [leader, third, after]) await peer.stop()
  copy('raft-leader', 'raft/leader')
}
