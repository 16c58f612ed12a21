/** Runs a cluster once, and saves its folders before and after a day's changes. */
import { rename } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, vi } from 'vitest'
import { folderAt } from '../../../node/folder/folder.ts'
import { exists, setUpFolder } from '../../../node/folder/setup.ts'
import { namesIn } from '../../../node/store/level-folder.ts'
import { untilCandidates } from '../../candidates.ts'
import { eventually } from '../../runs/raft/processes.ts'
import { isPinned } from '../stored/content.ts'
import { type Access, grantAccess, login, removal, rewardsOf } from './access.ts'
import { Cluster, secondDisk, type Setup, type Snapshot, type Topology } from './cluster.ts'
import { addFile, type StoredFile } from './files.ts'

export interface State extends Snapshot {
  /** The files that nobody removes. */
  readonly files: readonly StoredFile[]
}

export interface Prepared {
  /** Every access works here. */
  readonly older: State
  /** Every access has ended here, and each disk has a further file. */
  readonly current: State
  readonly accesses: readonly Access[]
  /** The file that is in the older pinset, and in the current bin. It is on the first disk. */
  readonly removed: StoredFile
  /** The storage limit at which the current store is 93% full. */
  readonly limit: number
}

const firstDisk = 'subject/helia/blocks/packs'
const shortEpochs = {
  slots: 2,
  slotSeconds: 1,
  minAgeSeconds: 0,
  deadlineMs: 500,
  retryAfterMs: [],
  closeAfterMs: 1000
}

/** Waits until the servers are ready, and the payer signs. Without members, its operator must tell it to. */
export async function untilReady ({ servers, subject, other, setup }: Cluster): Promise<void> {
  await Promise.all(servers.map(async ({ peer }) => await peer.ready()))
  for (const { peer } of servers) await untilCandidates(peer.cluster, servers.length)
  if (setup !== 'rewards') return
  if (other === undefined) await rewardsOf(subject).rewardsResume()
  await eventually(async () => {
    const { now, problems } = await rewardsOf(subject).rewards()
    return now !== null && !problems.join().includes('signs nothing')
  })
}

async function restart (cluster: Cluster): Promise<void> {
  await cluster.stop()
  await cluster.start()
  await untilReady(cluster)
}

async function found (cluster: Cluster): Promise<void> {
  const { subject, other, setup, root } = cluster
  await setUpFolder(folderAt(subject.folder), {
    ipfs: 'helia',
    consensus: setup === 'raft' ? 'raft' : 'crdt',
    repair: true,
    manager: setup !== 'raft',
    environment: {
      ...subject.environment,
      CLUSTER_RESTAPI_BASICAUTHCREDENTIALS: `${login.user}:${login.password}`,
      CLUSTER_HELIA_FORMAT: setup === 'files' ? 'files' : 'packs',
      // The pinset then depends on a snapshot.
      ...setup === 'raft' && { CLUSTER_RAFT_TRAILINGLOGS: '1', CLUSTER_RAFT_SNAPSHOTTHRESHOLD: '1' }
    }
  })
  if (setup === 'rewards') {
    await subject.must('service rewards init --rate 1 --pool 10 --unit EUR --only-this-peer-pins --statements')
    await cluster.edit(
      'rewards.json',
      (text) => JSON.stringify({ ...JSON.parse(text), ...shortEpochs, start: Date.now() }, undefined, 2)
    )
  }
  await subject.start()
  await subject.peer.ready()
  if (setup !== 'files') await subject.must(`service store disk add ${join(root, secondDisk)}`)
  if (other !== undefined) {
    const [invitation] = /eyJ\S+/.exec(await subject.must('invite --uses 1 --role member')) ?? []
    const owner = setup === 'rewards' ? ' --max-storage 1GB --pay-to test:other' : ''
    await other.must(`service join --yes ${invitation}${owner}`)
    await other.start(setup === 'raft' ? [subject] : [])
  }
  await untilReady(cluster)
  if (setup === 'packs') await eventually(async () => await exists(join(subject.folder, 'helia/disks-report.json')))
  if (setup === 'rewards' && other !== undefined) {
    await eventually(async () => await rewardsOf(subject).rewardsAdmit({ peer: other.peer.peerId.toString() }))
  }
  if (setup !== 'raft') await subject.must('peers mode closed --yes')
}

/**
 * Adds a file to one disk, by unmounting the other meanwhile. The store would otherwise choose the emptier one, which
 * is a matter of chance for two folders of one file system.
 */
async function addToDisk (cluster: Cluster, disk: string, name: string): Promise<StoredFile> {
  const { subject, setup, root } = cluster
  const isOnlyCopy = name === 'early-2' || name === 'late-1'
  if (setup !== 'packs') {
    const file = await addFile(subject, name, isOnlyCopy)
    // A server that restarts between an upload and its pin protects the blocks for a day, even from `pin erase`.
    await settle(cluster, { files: [file], accesses: [], works: true })
    return file
  }
  const hidden = disk === firstDisk ? secondDisk : firstDisk
  // The other server stays stopped, because the subject would otherwise fetch the files of the unmounted disk.
  await cluster.stop()
  await rename(join(root, hidden), join(root, 'unmounted'))
  await subject.start()
  await subject.peer.ready()
  const file = await eventually(async () => await addFile(subject, name, isOnlyCopy))
  await eventually(async () => await isPinned(subject.peer, file.cid))
  await subject.stop()
  await rename(join(root, 'unmounted'), join(root, hidden))
  return file
}

/** Adds a file to each disk, and restarts the cluster. */
async function addToEachDisk (cluster: Cluster, age: string): Promise<readonly StoredFile[]> {
  const files = [await addToDisk(cluster, firstDisk, `${age}-1`), await addToDisk(cluster, secondDisk, `${age}-2`)]
  await restart(cluster)
  return files
}

/** Waits until each file has its copies, and each access works or does not. */
async function settle (cluster: Cluster, { files, accesses, works }: Settled): Promise<void> {
  for (const { cid, isOnlyCopy } of files) {
    for (const { peer } of isOnlyCopy ? [cluster.subject] : cluster.servers) {
      await eventually(async () => await isPinned(peer, cid))
    }
  }
  for (const access of accesses) {
    await vi.waitFor(async () => expect(await access.works(cluster), access.name).toBe(works))
  }
}

interface Settled {
  readonly files: readonly StoredFile[]
  readonly accesses: readonly Access[]
  readonly works: boolean
}

async function nextEpoch ({ setup, subject }: Cluster): Promise<void> {
  const saved = async (): Promise<number> =>
    (await namesIn(join(subject.folder, 'rewards'))).filter((name) => /^\d/.test(name)).length
  const before = await saved()
  if (setup === 'rewards') await eventually(async () => await saved() > before)
}

export async function prepare (folder: string, setup: Setup, topology: Topology): Promise<Prepared> {
  const cluster = await Cluster.at(join(folder, 'origin'), setup, topology)
  try {
    await found(cluster)
    const removed = await addToDisk(cluster, firstDisk, 'removed')
    const early = await addToEachDisk(cluster, 'early')
    // A lone payer closes no epoch while it has an admitted owner, because it takes itself to be offline.
    await nextEpoch(cluster)
    const accesses = [...await grantAccess(cluster, early[0] as StoredFile), removal(removed)]
    await settle(cluster, { files: [...early, removed], accesses, works: true })
    const older = { ...await cluster.save(join(folder, 'older')), files: early }

    await restart(cluster)
    if (setup === 'rewards') await cluster.edit('rewards.json', (text) => text.replace('10000000', '20000000'))
    for (const { end, needsRestart = false } of accesses) if (!needsRestart) await end(cluster)
    await settle(cluster, {
      files: early,
      accesses: accesses.filter((each) => each.needsRestart !== true),
      works: false
    })
    for (const { end, needsRestart = false } of accesses) if (needsRestart) await end(cluster)
    await restart(cluster)
    const files = [...early, ...await addToEachDisk(cluster, 'late')]
    await settle(cluster, { files, accesses, works: false })
    await nextEpoch(cluster)
    // The last change stays in the logs of the databases, and the others are in their tables.
    const last = await addFile(cluster.subject, 'last')
    await settle(cluster, { files: [last], accesses: [], works: false })
    const { repoSize } = await cluster.subject.client.storage()
    const current = { ...await cluster.save(join(folder, 'current')), files: [...files, last] }
    return { older, current, accesses, removed, limit: Math.round(Number(repoSize) / 0.93) }
  } catch (cause) {
    throw new Error(`failed to prepare the cluster:\n${cluster.servers.map(({ messages }) => messages).join('\n')}`, {
      cause
    })
  } finally {
    await cluster.stop()
  }
}
