/**
 * Tests repair in a cluster of two Go and two pinswarm peers by killing one peer of each kind in turn. The surviving
 * pinswarm peers must raise alerts, and one of them must replace the lost holder. After a restart, the killed peer
 * must unpin the content that was moved to other peers.
 */
import { randomBytes } from 'node:crypto'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { beforeAll, describe, expect, test, vi } from 'vitest'
import { untilCandidates } from '../../candidates.ts'
import { has, needs } from '../../prerequisites.ts'
import { fastFailureDetection } from '../../processes.ts'
import type { Member, MixedCluster } from '../members.ts'
import { sides, startMixed, statusOf, wait } from '../members.ts'

vi.setConfig({ testTimeout: 300_000, hookTimeout: 240_000 })

describe.runIf(has('go', 'kubo'))(
  `repair in a cluster of two Go and two pinswarm peers${needs('go', 'kubo')}`,
  () => {
    let cluster: MixedCluster
    const contents = new Map<string, Buffer>()

    beforeAll(async () => {
      const env = (): NodeJS.ProcessEnv => ({
        ...fastFailureDetection,
        CLUSTER_REPLICATION_REPAIR: 'true',
        CLUSTER_REPLICATION_GRACEPERIOD: '24s',
        CLUSTER_REPLICATIONFACTORMIN: '2',
        CLUSTER_REPLICATIONFACTORMAX: '2'
      })
      cluster = await startMixed([
        { name: 'go a', side: 'go', ipfs: 'kubo', env },
        { name: 'our a', side: 'ours', ipfs: 'kubo', env },
        { name: 'go b', side: 'go', ipfs: 'kubo', env },
        { name: 'our b', side: 'ours', ipfs: 'kubo', env }
      ])
      return async () => {
        await cluster.close()
      }
    })

    const holders = async (from: Member, cid: string): Promise<string[]> =>
      (JSON.parse(await from.get(`/allocations/${cid}`)) as { allocations: string[] }).allocations
    const nameOf = (id: string): string => cluster.members.find((member) => member.id === id)?.name ?? id

    /** Creates pins that are each allocated to `victim` and one other peer, then kills and restarts `victim`. */
    const killAndRestart = async (victim: Member): Promise<void> => {
      const others = cluster.members.filter((member) => member !== victim)
      for (const member of cluster.members) await untilCandidates(member, 4)
      const folder = await mkdtemp(join(tmpdir(), 'pinswarm-repin-'))
      const cids: string[] = []
      for (let i = 0; i < 9; i++) {
        const bytes = randomBytes(100_000)
        const [member, other] = [others[i % 3], others[(i + 1) % 3]]
        if (member === undefined || other === undefined) throw new Error('too few members')
        await writeFile(join(folder, 'file'), bytes)
        const cid = (await member.ctl('add', '-Q', '--allocations', `${victim.id},${other.id}`, join(folder, 'file')))
          .trim()
        contents.set(cid, bytes)
        cids.push(cid)
      }
      await rm(folder, { recursive: true })
      await vi.waitFor(async () => {
        for (const cid of cids) {
          expect(await statusOf(others[0] as Member, cid), cid).toMatchObject({ [victim.name]: 'pinned' })
        }
      }, wait)

      await victim.stop('SIGKILL')
      // Wait until each pin again has two replicas on the surviving peers, according to every peer's status and to
      // kubo.
      await vi.waitFor(async () => {
        for (const cid of cids) {
          const now = await holders(others[0] as Member, cid)
          expect(now).not.toContain(victim.id)
          expect(now).toHaveLength(2)
          const expected = Object.fromEntries(
            others.map(({ id, name }) => [name, now.includes(id) ? 'pinned' : 'remote'])
          )
          for (const member of others) expect(await statusOf(member, cid), `${cid} at ${member.name}`).toEqual(expected)
        }
      }, wait)
      for (const cid of cids) {
        for (const id of await holders(others[0] as Member, cid)) {
          const kubo = others.find((member) => member.id === id)?.kubo
          expect(
            Buffer.from(await kubo?.cat(cid) ?? []).equals(contents.get(cid) ?? Buffer.of(1)),
            `${cid} at ${nameOf(id)}`
          ).toBe(true)
        }
      }

      // Check the alerts with both the Go and the pinswarm ctl. A Go peer with `disable_repinning` stops recording alerts
      // after the first expired ping.
      await vi.waitFor(async () => {
        for (const member of others.filter(({ side }) => side === 'ours')) {
          for (const side of sides) {
            const alerts = await cluster.ctl(side, member, 'health', 'alerts')
            for (const metric of ['ping', 'freespace', 'tag:group']) {
              expect(alerts, `${side} ctl at ${member.name}`).toContain(`${victim.id}: ${metric}. Expired at: `)
            }
          }
        }
      }, wait)

      await victim.start()
      await vi.waitFor(async () => {
        for (const member of cluster.members) {
          expect((await member.get('/peers')).trim().split('\n'), member.name).toHaveLength(4)
        }
        for (const cid of cids) {
          expect(await holders(victim, cid)).toEqual(await holders(others[0] as Member, cid))
          for (const member of cluster.members) {
            expect(await statusOf(member, cid), `${cid} at ${member.name}`).toMatchObject({ [victim.name]: 'remote' })
          }
          await expect(victim.kubo?.call(`pin/ls?arg=${cid}`)).rejects.toThrow('not pinned')
        }
      }, wait)
    }

    test('replaces a killed Go peer', async () => {
      await killAndRestart(cluster.member('go b'))
    })
    test('replaces a killed pinswarm peer', async () => {
      await killAndRestart(cluster.member('our a'))
    })
  }
)
