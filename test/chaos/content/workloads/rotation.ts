/**
 * The last phase of a seed: small stores take a rotating backup, and then a pin that one of them cannot fit. It starts
 * from whatever the faults have left. Its files share no blocks, so the space that each store needs is known exactly.
 */
import { writeSlack } from '../../../../src/content/ipfs/space/collector.ts'
import { collect } from '../../../contract/values.ts'
import type { SimCluster } from '../../simulation/sim-cluster.ts'
import { largeDisk } from '../disks/block-disk.ts'
import type { EmbeddedIpfs } from '../embedded-ipfs.ts'
import type { Violate } from '../oracles/oracle.ts'
import { factor, hasCopy, minute } from '../scripted.ts'
import type { Actions, Member } from './actions.ts'
import { addArguments, chunkSize, type SimFile, uniqueFile } from './files.ts'

/** The free bytes of each store at the start. */
const room = 8000

const sizeOf = (files: readonly SimFile[]): number => files.reduce((sum, { size }) => sum + size, 0)

export class Rotation {
  readonly #cluster: SimCluster<EmbeddedIpfs>
  readonly #actions: Actions
  readonly #violate: Violate
  readonly #holders: readonly Member[]
  readonly #pinned: SimFile[] = []
  /** Oldest first. */
  readonly #removed: SimFile[] = []

  constructor (cluster: SimCluster<EmbeddedIpfs>, actions: Actions, violate: Violate) {
    this.#cluster = cluster
    this.#actions = actions
    this.#violate = violate
    this.#holders = actions.members.filter(({ ipfs }) => ipfs.settings.budget === 0)
  }

  async run (): Promise<void> {
    const [first, second] = this.#holders
    if (first === undefined || second === undefined) return
    for (const { ipfs: { blocks } } of this.#holders) blocks.capacity = blocks.used + room
    for (let round = 1; round <= 12; round++) await this.#rotate(round)
    await this.#oversize(first, second)
  }

  async #rotate (round: number): Promise<void> {
    const { dice, clock } = this.#cluster
    const [member, file] = [dice.of(this.#holders), await uniqueFile(`backup ${round}`, dice.between(2, 14))]
    while (sizeOf([...this.#pinned, file]) > room || dice.chance(0.4)) {
      await clock.advance(1000)
      for (const old of this.#pinned.splice(dice.below(this.#pinned.length), 1)) {
        this.#cluster.note(`${member.name}: remove ${old.name}`)
        this.#removed.push(old)
        await this.#finish(member.peer.unpin(old.root).then(async () => await member.peer.settled()))
      }
    }
    const before = this.#holders.map((holder) => ({ holder, binned: this.#binned(holder) }))
    await this.#add(member, file, dice.chance(0.3), this.#holders)
    for (const { holder, binned } of before) this.#checkBin(holder, binned)
    if (!dice.chance(0.15)) return
    await this.#actions.crash(member, false)
    await this.#finish(member.start())
    await clock.advance(minute)
  }

  /** Fails unless the peer has lost only its oldest removals, and needed the space of each. */
  #checkBin (holder: Member, before: readonly SimFile[]): void {
    const { name, ipfs: { blocks: { used, capacity } } } = holder
    const lost = before.filter((file) => !hasCopy(holder, file))
    const last = lost.at(-1)
    if (lost.some((file, index) => file !== before[index])) {
      this.#violate('bin', `${name} deleted ${last?.name} before an older removal`)
    } else if (last !== undefined && used + last.size <= (1 - writeSlack) * capacity) {
      this.#violate('bin', `${name} deleted ${last.name}, which would have fitted`)
    }
  }

  async #oversize (source: Member, small: Member): Promise<void> {
    const others = this.#holders.filter((holder) => holder !== small)
    for (const { ipfs } of others) ipfs.blocks.capacity = largeDisk
    const file = await uniqueFile('the large file', Math.ceil(1.2 * small.ipfs.blocks.capacity / chunkSize))
    const rootSize = file.size - file.bytes.length
    small.ipfs.blocks.capacity += rootSize
    const [binned, fetchedBefore] = [this.#binned(small), small.ipfs.fetchedBytes]
    await this.#add(source, file, true, others)
    await this.#cluster.clock.advance(30 * minute)
    const wasted = small.ipfs.fetchedBytes - fetchedBefore
    if (wasted > 2 * rootSize) {
      this.#violate('traffic', `${wasted} bytes were fetched for a pin that cannot fit on ${small.name}`)
    }
    if (this.#binned(small).length < binned.length) {
      this.#violate('bin', `a pin that cannot fit evicted on ${small.name}`)
    }
    small.ipfs.blocks.capacity = largeDisk
    await this.#expectCopies(file, [small])
  }

  async #add ({ name, peer }: Member, file: SimFile, local: boolean, holders: readonly Member[]): Promise<void> {
    this.#cluster.note(`${name}: add ${file.name} (${file.size} bytes${local ? ', local' : ''})`)
    this.#pinned.push(file)
    await this.#finish(
      collect(peer.add(...addArguments(file, factor(-1), local))).then(async () => await peer.settled())
        .catch((error: unknown) => this.#violate('add failed', `${file.name} had room: ${String(error)}`))
    )
    await this.#expectCopies(file, holders)
  }

  async #expectCopies (file: SimFile, holders: readonly Member[]): Promise<void> {
    const lacking = (): readonly string[] => holders.flatMap((holder) => hasCopy(holder, file) ? [] : holder.name)
    await this.#cluster.clock.advance(2000)
    if (await this.#cluster.within(async () => lacking().length === 0, 2 * minute, 1000)) return
    this.#violate('add failed', `${file.name} did not reach ${lacking().join()}, although there was room`)
  }

  #binned (holder: Member): readonly SimFile[] {
    return this.#removed.filter((file) => hasCopy(holder, file))
  }

  async #finish (work: Promise<unknown>): Promise<void> {
    await this.#cluster.complete('a step of the rotation', work)
  }
}
