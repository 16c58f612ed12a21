/** Fills the disk with a peer's pinset while another peer adds a file, and checks what every peer then reports. */
import { headlineOf } from '../../../../src/api/overview/headline.ts'
import { isOutdated } from '../../../../src/features/repair/reconciler/report.ts'
import { collect } from '../../../contract/values.ts'
import type { SimCluster } from '../../simulation/sim-cluster.ts'
import type { EmbeddedIpfs } from '../embedded-ipfs.ts'
import type { Oracle, Violate } from '../oracles/oracle.ts'
import { type Actions, type Member, pinOf } from '../workloads/actions.ts'
import { addArguments, type SimFile, uniqueFile } from '../workloads/files.ts'

/** The time in ms to reconnect after a partition, and then to notice a peer that is behind. */
const detectionTime = 3 * 60_000

const isRunning = ({ isUp, life }: Member): boolean => isUp && !life.isPaused

/** Returns the answer of a peer that tells an operator that all is well, if there is one. */
async function reassuranceOf ({ ipfs: { replication } }: Member): Promise<string | undefined> {
  const report = await replication.report()
  if (report.counts.under_replicated === 0 && !isOutdated(report)) return 'the report exits with 0'
  const { tone, sentence } = headlineOf({ kind: 'loaded', inventory: await replication.inventory.summary() })
  return tone === 'good' || sentence === 'No files yet' ? `the overview says "${sentence}"` : undefined
}

export class FullPinsets {
  readonly #cluster: SimCluster<EmbeddedIpfs>
  readonly #oracle: Oracle
  readonly #actions: Actions
  readonly #violate: Violate
  #files = 0

  constructor (cluster: SimCluster<EmbeddedIpfs>, oracle: Oracle, actions: Actions, violate: Violate) {
    this.#cluster = cluster
    this.#oracle = oracle
    this.#actions = actions
    this.#violate = violate
  }

  /** Usually hits the reconciler, whose report all peers show. The disk may stay full until the faults end. */
  async fill (chosen: Member): Promise<void> {
    const [cluster, actions] = [this.#cluster, this.#actions]
    if (!isRunning(chosen)) return
    const running = actions.members.filter(isRunning)
    const reconciler = running.find(({ id }) => id.toString() === chosen.ipfs.replication.active)
    const victim = cluster.dice.chance(0.7) ? reconciler ?? chosen : chosen
    const writer = running.find((each) => each !== victim && !each.disk.full)
    if (writer === undefined) return
    // A peer that is cut off cannot know what it lacks.
    cluster.healNetwork()
    victim.disk.full = true
    cluster.note(`${victim.name} cannot write its pinset`)
    const file = await uniqueFile(`file for a full pinset ${++this.#files}`, 1)
    const pin = { replicationFactorMin: 2, replicationFactorMax: 2, userAllocations: [writer.id, victim.id] }
    actions.run(
      writer,
      `add ${file.name}`,
      async ({ peer }) => await collect(peer.add(...addArguments(file, pin, true)))
    )
    await cluster.clock.advance(detectionTime)
    // A command that was still running may have restarted or removed a peer.
    await this.#check(file, writer, running.filter((each) => actions.members.includes(each)))
    actions.run(writer, `remove ${file.name}`, async ({ peer }) => await peer.unpin(file.root))
    if (cluster.dice.chance(0.3)) return
    victim.disk.full = false
    cluster.note(`${victim.name} can write its pinset again`)
  }

  async #check (file: SimFile, writer: Member, observers: readonly Member[]): Promise<void> {
    const isShort = async (): Promise<boolean> =>
      await pinOf(writer, file) !== undefined
      && this.#oracle.copies(file, this.#actions.members.map(({ ipfs }) => ipfs.blocks)) < 2
    let pending = 0
    for (const observer of observers.filter(isRunning)) {
      pending++
      const judge = async (): Promise<void> => {
        const reassurance = await reassuranceOf(observer)
        // The report takes time, in which a copy may have arrived.
        if (reassurance === undefined || !await isShort()) return
        this.#violate('reported safe', `${file.name} lacks a copy, but on ${observer.name}, ${reassurance}`)
      }
      this.#cluster.spawn(`the report of ${observer.name}`, judge().finally(() => pending--))
    }
    await this.#cluster.within(async () => pending === 0)
  }
}
