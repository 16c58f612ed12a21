/** Compares what the peers report about replication with the copies that the oracle counts. */
import type { CID } from 'multiformats/cid'
import { checkDag } from '../../../../src/content/ipfs/dag/check-dag.ts'
import type { SimCluster } from '../../simulation/sim-cluster.ts'
import type { BlockDisk } from '../disks/block-disk.ts'
import { type EmbeddedIpfs, gracePeriod, scrubInterval } from '../embedded-ipfs.ts'
import { type Actions, type Member, pinOf } from '../workloads/actions.ts'
import type { SimFile } from '../workloads/files.ts'
import type { Oracle, Violate } from './oracle.ts'

/** How long a pin may still be reported as safe after a holder or its storage has failed, in ms. */
const detectionTime = 2 * 60_000
/** The time to find silent damage, replace a holder and fetch its content, with a margin. In ms. */
const repairTime = 2 * scrubInterval + 3 * gracePeriod
/** How long nothing may change before the cluster counts as settled, in ms. */
const quietTime = 1.5 * gracePeriod

const isRunning = ({ isUp, life }: Member): boolean => isUp && !life.isPaused
/** Counts damaged blocks too, because only reading them shows the damage. */
const seemsIntact = (disk: BlockDisk, key: string): boolean => disk.isIntact(key) || disk.isDamaged(key)

export class HealthCheck {
  readonly #cluster: SimCluster<EmbeddedIpfs>
  readonly #oracle: Oracle
  readonly #actions: Actions
  readonly #violate: Violate
  /** The time since which each file has visibly had too few copies. */
  readonly #shortSince = new Map<SimFile, number>()

  constructor (cluster: SimCluster<EmbeddedIpfs>, oracle: Oracle, actions: Actions, violate: Violate) {
    this.#violate = violate
    this.#cluster = cluster
    this.#oracle = oracle
    this.#actions = actions
  }

  /** Fails if a peer reports no problem although a file has visibly had too few copies for `detectionTime`. */
  async observe (): Promise<void> {
    const { clock } = this.#cluster
    const observer = this.#actions.members.find(isRunning)
    const short = observer === undefined ? [] : await this.#short(observer, seemsIntact)
    for (const file of this.#shortSince.keys()) if (!short.includes(file)) this.#shortSince.delete(file)
    for (const file of short) if (!this.#shortSince.has(file)) this.#shortSince.set(file, clock.now())
    const [file] = [...this.#shortSince].find(([, since]) => clock.now() - since > detectionTime) ?? []
    if (observer === undefined || file === undefined || !await this.#reportsSafe(observer)) return
    // The report takes time, in which a copy may have arrived.
    if ((await this.#short(observer, seemsIntact)).includes(file)) {
      this.#violate('reported safe', `${this.#describe(file)}, according to ${observer.name}`)
    }
  }

  /** After the faults, fails unless each file gets its minimum, or an alert is raised where repair cannot help. */
  async expectRepair (): Promise<void> {
    const [observer] = this.#actions.members
    if (observer === undefined) return
    const isRepaired = async (): Promise<boolean> => (await this.#short(observer)).length === 0
    if (!await this.#cluster.within(isRepaired, repairTime, 60_000)) {
      await this.#cluster.complete('the last report', this.#explain(observer))
    }
  }

  async #explain (observer: Member): Promise<void> {
    const { members, draining } = this.#actions
    const withRoom = members.filter((member) => member.ipfs.settings.budget === 0 && !draining.has(member))
    const repairs = members.some(({ ipfs }) => ipfs.settings.repair)
    for (const file of await this.#short(observer)) {
      if (await this.#reportsSafe(observer)) {
        this.#violate('reported safe', `${this.#describe(file)} after the faults, according to ${observer.name}`)
      } else if (repairs && withRoom.length >= await this.#minimum(observer, file)) {
        const { reconciler, caveats } = await observer.ipfs.replication.report()
        const state = `reconciler: ${reconciler?.name ?? 'none'}, caveats: ${caveats.join() || 'none'}`
        this.#violate('not repaired', `${this.#describe(file)} (${state})`)
      } else if (!members.some(({ peer }) => peer.alerts().some(({ name }) => name === 'replication'))) {
        this.#violate('no alert', `${this.#describe(file)}`)
      }
    }
  }

  /** Fails unless the peers stop writing blocks and pins. */
  async expectQuiet (): Promise<void> {
    const { clock } = this.#cluster
    let last = { state: '', since: 0 }
    const isQuiet = async (): Promise<boolean> => {
      const state = this.#actions.members.map(({ ipfs, peer }) => `${ipfs.blocks.changes} ${peer.sync().known}`).join()
      if (state !== last.state) last = { state, since: clock.now() }
      return clock.now() - last.since >= quietTime
    }
    if (!await this.#cluster.within(isQuiet, repairTime + quietTime, 60_000)) {
      this.#violate('not quiet', 'blocks or pins keep changing')
    }
  }

  /** Fails unless some peer returns each block of each kept file, whatever its earlier reads have returned. */
  async expectReadable (): Promise<void> {
    const connectors = this.#actions.members.map(({ ipfs }) => ipfs.peer.context.connector)
    for (const file of this.#oracle.kept()) {
      const get = async (cid: CID): Promise<Uint8Array | undefined> =>
        (await Promise.all(connectors.map(async (each) => await each.blockGetLocal(cid)))).find(Boolean)
      const damage = await checkDag({ cid: file.root, maxDepth: -1 }, { get }, {})
      if (damage !== undefined) this.#violate('unreadable', `no peer returns an intact block of ${file.name}`)
    }
  }

  /** Returns true if `health replication` would exit with 0, and without a caveat. */
  async #reportsSafe (observer: Member): Promise<boolean> {
    const report = await observer.ipfs.replication.report().catch(() => undefined)
    return report?.counts.under_replicated === 0 && report.caveats.length === 0
  }

  /**
   * Returns 0 if the observer does not know the pin. A pin for all peers needs at least one copy. The report may come
   * from a peer with another version of the pin, so the lowest minimum counts.
   */
  async #minimum (observer: Member, file: SimFile): Promise<number> {
    if (await pinOf(observer, file) === undefined) return 0
    const pins = await Promise.all(this.#actions.members.map(async (member) => await pinOf(member, file)))
    return Math.max(1, Math.min(...pins.flatMap((pin) => pin?.replicationFactorMin ?? [])))
  }

  async #short (observer: Member, counts?: typeof seemsIntact): Promise<readonly SimFile[]> {
    const short: SimFile[] = []
    for (const file of this.#oracle.kept()) {
      if (this.#oracle.copies(file, this.#readable(), counts) < await this.#minimum(observer, file)) short.push(file)
    }
    return short
  }

  #readable (): readonly BlockDisk[] {
    return this.#actions.members.filter(isRunning).map(({ ipfs }) => ipfs.blocks).filter(({ state }) =>
      state !== 'failed'
    )
  }

  #describe (file: SimFile): string {
    return `${file.name} (${file.kind}) has only ${this.#oracle.copies(file, this.#readable())} readable copies`
  }
}
