/** Test helpers for a Raft cluster of real processes. */
import { CID } from 'multiformats/cid'
import * as raw from 'multiformats/codecs/raw'
import { identity } from 'multiformats/hashes/identity'
import { randomBytes } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, onTestFailed, onTestFinished } from 'vitest'
import { freshCid } from '../../../../bench/load/load.ts'
import { pinnedAt, wait } from '../../../../interop/members.ts'
import { eventually, type RaftProcess, RaftProcesses } from '../../../../runs/raft/processes.ts'

export const shortLog = {
  CLUSTER_RAFT_SNAPSHOTINTERVAL: '1s',
  CLUSTER_RAFT_SNAPSHOTTHRESHOLD: '20',
  CLUSTER_RAFT_TRAILINGLOGS: '5'
}

export function openProcesses (env: NodeJS.ProcessEnv = {}): RaftProcesses {
  const cluster = new RaftProcesses({ CLUSTER_PEERWATCHINTERVAL: '1s', ...env })
  onTestFailed(() => void process.stderr.write(cluster.logs()))
  onTestFinished(async () => await cluster.close())
  return cluster
}

/**
 * Pins a new CID. It contains its own block, so that even a stand-in for kubo passes a check of its content. Retries on
 * failure, because a leader may lose its lease on a busy machine.
 */
export async function pinAt ({ base }: Pick<RaftProcess, 'base'>, query = ''): Promise<string> {
  const cid = CID.createV1(raw.code, identity.digest(randomBytes(32))).toString()
  return await eventually(async () => await pinOnce(base, cid, query))
}

export async function pinOnce (base: string, cid: string, query = ''): Promise<string> {
  const response = await fetch(`${base}/pins/${cid}?${query}`, { method: 'POST' })
  const text = await response.text()
  if (!response.ok) throw new Error(text)
  return cid
}

export async function expectEverywhere (
  members: ReadonlyArray<Pick<RaftProcess, 'get'>>,
  cids: readonly string[]
): Promise<void> {
  for (const member of members) {
    await expect.poll(async () => {
      const has = new Set(await pinnedAt(member))
      return cids.filter((cid) => !has.has(cid)).length
    }, wait).toBe(0)
  }
}

/**
 * Keeps pinning through all members while each member in turn is killed, paused and partitioned. Resolves with the
 * acknowledged CIDs.
 */
export async function pinUnderFaults (cluster: RaftProcesses, count: number): Promise<readonly string[]> {
  const cids: string[] = []
  let [isOver, isPaused] = [false, false]
  /** The member that is starting. It gets no requests, because a Go peer crashes on a request during startup. */
  let starting: RaftProcess | undefined
  const clients = cluster.members.flatMap((member) => Array.from({ length: 4 }, async () => {
    while (!isOver) {
      if (member !== starting && !isPaused) {
        await pinOnce(member.base, freshCid()).then((cid) => cids.push(cid), async () => await sleep(100))
      }
      await sleep(10)
    }
  }))
  try {
    for (const fault of ['kill', 'pause', 'silent'] as const) {
      for (const member of cluster.members) {
        const enough = cids.length + count / 3 / cluster.members.length
        if (fault === 'kill') starting = member
        const from = member.log().length
        await cluster.injectFault(member, fault, 3000)
        // A restarted Go peer shuts down unless it has applied its whole log within 20 s. Under constant writes on a
        // busy machine that never happens, so pause the clients until the peer is ready.
        isPaused = fault === 'kill' && member.side === 'go'
        if (isPaused) await eventually(() => member.log().includes('IPFS Cluster is READY', from))
        isPaused = false
        starting = undefined
        await pinAt(member)
        // The rate depends on the machine, so only a lack of progress is a failure.
        for (let before = cids.length; before < enough; before = cids.length) {
          await eventually(() => cids.length > before)
        }
      }
    }
  } finally {
    isOver = true
    await Promise.all(clients)
  }
  return cids
}
