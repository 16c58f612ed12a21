/** The faults that leave a peer with old or wrong information about blocks that are intact. */
import { collect } from '../../../contract/values.ts'
import type { SimCluster } from '../../simulation/sim-cluster.ts'
import type { EmbeddedIpfs } from '../embedded-ipfs.ts'
import type { UnclaimedOracle } from '../oracles/unclaimed-oracle.ts'
import type { Actions, Member } from '../workloads/actions.ts'
import { uniqueFile } from '../workloads/files.ts'
import type { DiskCopy } from './block-disk.ts'

/** The second half of each million seeds has these faults: a third each of them, and a third both. */
export function storeFaultsOf (seed: number): Record<'rollback' | 'wrong-reads', boolean> {
  const hasFaults = seed % 1_000_000 >= 500_000
  return { rollback: hasFaults && seed % 3 !== 1, 'wrong-reads': hasFaults && seed % 3 !== 2 }
}

type Step = (member: Member) => void | Promise<void>

/** A copy of a peer's folder, with one function for each part that puts it back. */
interface FolderCopy {
  readonly pinset: () => void
  readonly records: () => void
  readonly guards: () => void
  readonly blocks: DiskCopy
}

export class StoreFaults {
  /** Called when a peer's folder has been rolled back. */
  onRollback: (member: Member) => void = () => {}
  readonly #cluster: SimCluster<EmbeddedIpfs>
  readonly #actions: Actions
  readonly #unclaimed: UnclaimedOracle
  readonly #copies = new Map<Member, FolderCopy>()
  #files = 0

  constructor (cluster: SimCluster<EmbeddedIpfs>, actions: Actions, unclaimed: UnclaimedOracle) {
    this.#cluster = cluster
    this.#actions = actions
    this.#unclaimed = unclaimed
  }

  /** Copies a peer's folder, and adds files that the copy lacks. Often restores the copy soon. */
  async copyFolder (member: Member): Promise<void> {
    const { dice, clock } = this.#cluster
    const { disk, ipfs: { records, blocks } } = member
    const copy = (): void =>
      void this.#copies.set(member, {
        pinset: disk.backUp(),
        records: records.backUp(),
        guards: this.#unclaimed.backUp(member),
        blocks: blocks.backUp()
      })
    if (dice.chance(0.4)) this.#actions.restart(member, 'copy the stopped folder', copy)
    else {
      this.#cluster.note(`copy the folder of ${member.name}`)
      copy()
    }
    await clock.advance(dice.of([1000, 40_000]))
    for (let left = dice.between(1, 3); left > 0; left--) await this.#addOnlyCopy(member)
    if (dice.chance(0.5)) await this.rollBack(member)
  }

  /** Restores the last copy of some peer's folder. A second disk keeps its newer packs. */
  async rollBack (fallback: Member): Promise<void> {
    const copies = [...this.#copies].filter(([member]) => this.#actions.members.includes(member))
    if (copies.length === 0) return await this.copyFolder(fallback)
    const [member, copy] = copies.find(([each]) => each === fallback) ?? this.#cluster.dice.of(copies)
    await this.#replace(member, 'roll the folder back', async () => {
      await this.#actions.excuseUnsharedPins(member)
      copy.pinset()
      copy.records()
      copy.guards()
      this.#unclaimed.guard(member, copy.blocks.restore())
      this.onRollback(member)
    })
  }

  /** Deletes the pin database, as if the operator then ran `store accept`. */
  async loseRecords (member: Member): Promise<void> {
    const { records, blocks } = member.ipfs
    await this.#addOnlyCopy(member)
    await this.#replace(member, 'delete the pin database', async () => {
      records.erase()
      this.#unclaimed.guard(member, blocks.snapshot().keys())
    })
  }

  /** Makes a peer's reads wrong for a while. Meanwhile, the peer reads its blocks or runs one of `steps`. */
  async misread (member: Member, steps: readonly Step[]): Promise<void> {
    const { dice, clock } = this.#cluster
    const [duration, spacing, isStuck] = [dice.of([50, 5000, 60_000]), dice.of([150, 600, 3000]), dice.chance(0.5)]
    if (dice.chance(0.4)) await this.#addOnlyCopy(member)
    const { blocks } = member.ipfs
    const until = clock.now() + duration
    const offset = dice.below(spacing)
    blocks.misread = (bytes, position) => {
      if (clock.now() >= until) return
      const first = isStuck ? (offset + spacing - position % spacing) % spacing : dice.below(spacing)
      for (let at = first; at < bytes.length; at += spacing) bytes[at] = (bytes[at] ?? 0) ^ 0x10
    }
    const where = isStuck ? 'the same places' : 'random places'
    this.#cluster.note(`${member.name} reads 1 of ${spacing} bytes wrongly, in ${where}, for ${duration} ms`)
    const verify: Step = () =>
      this.#actions.run(member, 'verify', async ({ ipfs }) => await collect(ipfs.peer.verify({ full: true })))
    for (let left = dice.between(1, 2); left > 0; left--) await dice.of([verify, ...steps])(member)
  }

  /** Runs `change` while the peer is down. It may return with a nearly full store, or cut off from the others. */
  async #replace (member: Member, text: string, change: () => Promise<void>): Promise<void> {
    const { dice, clock, network } = this.#cluster
    const { blocks } = member.ipfs
    const [isFull, isAlone] = [dice.chance(0.5), dice.chance(0.4)]
    if (!member.isUp || member.life.isPaused) return
    const details = [...isFull ? ['92% full'] : [], ...isAlone ? ['cut off'] : []]
    this.#actions.restart(member, [text, ...details].join(', '), async () => {
      await change()
      // The bin's records are gone, or older.
      member.ipfs.onDeleted()
      if (isFull) blocks.capacity = Math.max(1, Math.ceil(blocks.size / 0.92))
      if (isAlone) network.partition([member.id])
    })
    await clock.advance(dice.of([200, 5000, 30_000]))
    if (dice.chance(0.3)) {
      this.#actions.run(member, 'collect garbage', async ({ peer }) => await peer.repoGc({ local: true }))
    }
    if (!isAlone) return
    await clock.advance(30_000)
    this.#cluster.act('join', member)
  }

  async #addOnlyCopy (member: Member): Promise<void> {
    const { dice, clock } = this.#cluster
    this.#actions.addOnlyCopy(member, await uniqueFile(`only copy ${++this.#files}`, dice.between(2, 6)))
    await clock.advance(dice.of([200, 10_000]))
  }
}
