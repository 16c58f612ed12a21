/** What can happen only to a peer with a pack store. */
import assert from 'node:assert/strict'
import type { Batches } from '../../../node/ipfs/packs/simulator/sim-index.ts'
import type { SimCluster } from '../../simulation/sim-cluster.ts'
import type { EmbeddedIpfs } from '../embedded-ipfs.ts'
import type { Actions, Member } from '../workloads/actions.ts'
import { PackDisks } from './pack-disks.ts'

/** The seeds from this one on store their blocks in packs. */
export const firstPackSeed = 1_000_000

const disksOf = ({ ipfs: { blocks } }: Member): PackDisks =>
  blocks instanceof PackDisks ? blocks : assert.fail('the peer has no pack store')

export function packSteps (
  cluster: SimCluster<EmbeddedIpfs>,
  actions: Actions
): ReadonlyArray<(member: Member) => void | Promise<void>> {
  const { dice, clock } = cluster
  const oldIndexes = new Map<Member, Batches>()

  /** Compacts the packs with dead bytes or all packs of one disk, and may crash meanwhile. */
  const compact = async (member: Member): Promise<void> => {
    const [disks, target] = [disksOf(member), dice.of([0, 0, 1, 'dead'] as const)]
    actions.run(member, target === 'dead' ? 'compact' : `move the packs off disk ${target}`, async () => {
      if (target === 'dead') return await disks.store?.compact()
      await disks.drain(target)
      await disks.store?.maintain()
    })
    if (!dice.chance(0.4)) return
    await clock.advance(dice.below(20))
    await actions.crash(member, dice.chance(0.7))
    cluster.act('start', member)
  }

  const loseIndex = (member: Member): void => {
    const [{ index }, old] = [disksOf(member), dice.chance(0.5) ? oldIndexes.get(member) : undefined]
    actions.restart(member, old === undefined ? 'delete the index' : 'restore an old index', () => {
      oldIndexes.set(member, index.backUp())
      index.restore(old ?? [])
    })
  }

  const changeDisk = (member: Member): void => {
    const disks = disksOf(member)
    if (!disks.hasBothDisks && dice.chance(0.6)) {
      return actions.run(member, 'replace the lost disk', async () => await disks.replaceLostDisk())
    }
    cluster.note(`the second disk of ${member.name} ${disks.hasBothDisks ? 'is lost' : 'returns'}`)
    if (disks.hasBothDisks) disks.loseDisk()
    else disks.returnDisk()
  }

  return [compact, compact, loseIndex, changeDisk, changeDisk]
}
