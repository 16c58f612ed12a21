/** A Go peer knows only the share marks, and writes one again after its withdrawal. */
import { expect, onTestFinished, test } from 'vitest'
import { shareKey } from '../../../src/model/pin/sharing.ts'
import { freshCid } from '../../bench/load/load.ts'
import { has, needs } from '../../prerequisites.ts'
import { startReady } from '../../runs/raft/processes.ts'
import { type Member, startMixed, wait } from '../members.ts'

test.runIf(has('go')).for(['crdt', 'raft'] as const)(
  `only a share on a server with withdrawals makes a file public again (%s)${needs('go')}`,
  { timeout: 600_000 },
  async (consensus) => {
    const cluster = await startMixed([
      { name: 'go', side: 'go', ipfs: 'stand-in' },
      { name: 'home', side: 'ours', ipfs: 'stand-in' },
      { name: 'laptop', side: 'ours', ipfs: 'stand-in' }
    ], { consensus })
    onTestFinished(cluster.close)
    const [[go, home, laptop], cid] = [cluster.members as [Member, Member, Member], freshCid()]
    const stateOn = async ({ get }: Member) => {
      const { name, metadata } = JSON.parse(await get(`/allocations/${cid}`)) as {
        name: string,
        metadata: object | null
      }
      return `${name} ${shareKey in (metadata ?? {}) ? 'public' : 'private'}`
    }
    const mark = ['--metadata', `${shareKey}=${cid}`]
    const pin = async (member: Member, name: string) =>
      await member.ctl('pin', 'add', '--no-status', '--name', name, ...mark, cid)
    await pin(home, 'first')
    for (const member of cluster.members) {
      await expect.poll(async () => await stateOn(member), wait).toBe('first public')
    }

    // Without a ping, a server counts as one of an unknown release.
    await expect.poll(async () => await home.get('/members'), wait).toMatch(/^(?=.*"laptop")(?=.*"go")/s)
    await laptop.stop()
    await home.ctl('unshare', cid)
    await startReady(laptop)
    await expect.poll(async () => await stateOn(laptop), wait).toBe('first private')
    await pin(go, 'again')
    await expect.poll(async () => await stateOn(home), wait).toMatch(/^again/)
    expect(await stateOn(home)).toBe('again private')
    // A Go voter keeps the metadata of the previous entry of the log if the next one has none.
    for (const member of consensus === 'raft' ? [laptop] : [laptop, go]) {
      await expect.poll(async () => await stateOn(member), wait).toBe('again private')
    }

    await pin(laptop, 'shared')
    for (const member of cluster.members) {
      await expect.poll(async () => await stateOn(member), wait).toBe('shared public')
    }
  }
)
