/**
 * Simulates one seed of users who share and withdraw, while servers and a tab are partitioned, restart and join, and
 * while jobs, repair and repeated adds write the share marks that they have saved.
 */
import { errorText, silentLogger } from '../../../src/base/component.ts'
import { MemoryStore } from '../../../src/base/store/memory.ts'
import { PublicContent } from '../../../src/features/sharing/public-content.ts'
import { isShared, shareKey, unshared } from '../../../src/model/pin/sharing.ts'
import { collect } from '../../contract/values.ts'
import { seededRandom } from '../../doubles/random.ts'
import { folder } from '../../src/content/versions/versions.ts'
import { RandomSource } from '../simulation/scenario.ts'
import { SimCluster } from '../simulation/sim-cluster.ts'
import { EmbeddedIpfs, gracePeriod } from './embedded-ipfs.ts'
import { withSimulatedGlobals } from './globals.ts'
import { WithdrawalOracle } from './oracles/withdrawal-oracle.ts'
import { minute } from './scripted.ts'
import { editorOf, type Member } from './workloads/actions.ts'
import { addArguments, type SimFile, uniqueFile } from './workloads/files.ts'
import { namesOf } from './workloads/names.ts'
import { makeOlder } from './workloads/older-server.ts'

const site = 'site'
const copies = { replicationFactorMin: 1, replicationFactorMax: 2 }

/** Undefined stands for the site. */
type Item = SimFile | undefined

class WithdrawalRun {
  readonly cluster: SimCluster<EmbeddedIpfs>
  readonly #dice: RandomSource
  readonly #items: readonly Item[]
  readonly #oracle = new WithdrawalOracle<Member>()
  /** What the gateway of each running server would serve. */
  readonly #gateways = new Map<Member, PublicContent>()
  readonly #older: Member | undefined
  readonly #newcomer: Member
  readonly #tab: Member
  #groups: ReadonlyArray<readonly Member[]>
  #edits = 0

  constructor (seed: number, files: readonly SimFile[], hasOlder: boolean) {
    const dice = this.#dice = new RandomSource(seed)
    const scenario = { members: 5, crdtOf: () => ({ sync: true }) }
    this.cluster = new SimCluster(seed, dice, scenario, (each) => new EmbeddedIpfs(each.clock, each.random))
    const { members } = this.cluster
    const [, , third, newcomer, tab] = members as [Member, Member, Member, Member, Member]
    this.#items = [...files, undefined]
    this.#groups = [members]
    this.#newcomer = newcomer
    this.#tab = tab
    this.#older = hasOlder ? third : undefined
    this.cluster.healNetwork()
    tab.ipfs.isTab = tab.ipfs.unpinsLikeTab = true
    if (seed % 2 === 0) tab.ipfs.usedPinset = { pinset: 'used' }
    for (const member of members) if (this.#isUpgraded(member)) this.#watch(member)
    if (hasOlder) makeOlder(third, members)
  }

  readonly #isUpgraded = (member: Member): boolean => member !== this.#older && member !== this.#tab

  #watch (member: Member): void {
    member.ipfs.traits = ['public', 'jobs']
    member.ipfs.onCreated = (peer) => {
      const { self, consensus: { log: { pinset } }, connector, clock } = peer.context
      const log = silentLogger.forComponent('gateway')
      const content = new PublicContent({ self, pinset, connector, store: new MemoryStore(), clock, log }, 'shared')
      this.#gateways.set(member, content)
      peer.addEventListener('pin:removed', ({ detail }) => content.removed(detail))
      peer.addEventListener('pin:added', ({ detail }) => {
        content.changed(detail)
        const item = this.#items.find((each) => each?.root.equals(detail.cid))?.name ?? site
        if (isShared(detail) && this.#oracle.mustHide(member, item)) this.cluster.fail(`${member.name} reports ${item}`)
      })
    }
  }

  async #serves (member: Member, item: Item): Promise<boolean> {
    const content = this.#gateways.get(member)
    const found = item === undefined ? content?.named(site) : content?.access(item.root, 'shared')
    const result = { isServed: false }
    await this.cluster.complete(
      'a visit',
      Promise.resolve(found).then((access) => result.isServed = access !== undefined)
    )
    return result.isServed
  }

  async #check (): Promise<void> {
    for (const member of this.cluster.members.filter((each) => each.isUp && this.#isUpgraded(each))) {
      for (const item of this.#items) {
        if (this.#oracle.mustHide(member, item?.name ?? site) && await this.#serves(member, item)) {
          this.cluster.fail(`${member.name} serves ${item?.name ?? site} after its withdrawal`)
        }
      }
    }
  }

  async run (): Promise<void> {
    const [{ cluster }, dice] = [this, this.#dice]
    const [first] = cluster.members as [Member]
    for (const member of cluster.members) if (member !== this.#newcomer) await cluster.complete('start', member.start())
    await this.#partition(1)
    await cluster.clock.advance(minute)
    for (const item of this.#items) await this.#share(first, item)
    await this.#rest()
    await cluster.runSteps(50, [0, 200, 4000, 20_000], async () => {
      await this.#step(dice.of(cluster.members.filter(({ isUp }) => isUp)), this.#items[dice.below(this.#items.length)])
      await this.#check()
    })
    await this.#join()
    await this.#partition(1)
    await this.#rest(4 * minute)
    await this.#check()
    await this.#expectNoMarks()
    const sharer = dice.of(cluster.members.filter(this.#isUpgraded))
    for (const item of this.#items) await this.#share(sharer, item)
    await this.#rest()
    for (const member of cluster.members.filter(this.#isUpgraded)) {
      for (const item of this.#items) {
        if (!await this.#serves(member, item)) cluster.fail(`${member.name} does not serve ${item?.name ?? site} again`)
      }
    }
  }

  /** The older server and the tab know only the marks. */
  async #expectNoMarks (): Promise<void> {
    const [first] = this.cluster.members as [Member]
    const { pinset } = this.#older?.consensus.log ?? first.ipfs.peer.context.withdrawals.pinset?.stored
      ?? first.consensus.log
    for (const pin of await collect(pinset.pins())) {
      const item = this.#items.find((each) => each?.root.equals(pin.cid))?.name ?? site
      if (isShared(pin) && this.#oracle.mustHide(first, item)) this.cluster.fail(`${item} keeps its mark`)
    }
  }

  async #step (member: Member, item: Item): Promise<void> {
    const dice = this.#dice
    const actions = {
      partition: async () => await this.#partition(dice.of([1, 2, 2, 3])),
      restart: async () => await this.#restart(member),
      join: async () => await this.#join(),
      rest: async () => await this.#rest(dice.chance(0.25) ? 2 * gracePeriod : undefined),
      rewrite: async () => await this.#rewrite(member, item),
      withdraw: async () => await this.#withdraw(member, item),
      share: async () => await this.#share(member, item)
    }
    await actions[
      dice.weighted(
        ['partition', 4],
        ['restart', 2],
        ['join', 1],
        ['rest', 3],
        ['rewrite', 9],
        ['withdraw', 4],
        ['share', 2]
      )
    ]()
  }

  /** Returns the message of the error, or undefined if the operation has succeeded. */
  async #attempt (member: Member, text: string, work: () => Promise<unknown>): Promise<string | undefined> {
    const result: { error?: string } = {}
    const settled = work().then(async () => await member.peer.settled())
    await this.cluster.complete(text, settled.catch((error: unknown) => result.error = errorText(error)))
    this.cluster.note(`${member.name}: ${text}${result.error === undefined ? '' : ` failed: ${result.error}`}`)
    return result.error
  }

  async #edit ({ peer }: Member, { root }: SimFile, edit: Parameters<ReturnType<typeof editorOf>['pinSet']>[1]) {
    const [result] = await collect(editorOf(peer).pinSet([root], edit))
    if (result?.outcome === 'failed') throw new Error(result.error)
  }

  async #add ({ peer }: Member, file: SimFile): Promise<void> {
    const [entries, options] = addArguments(file, copies, true)
    await collect(peer.add(entries, { ...options, keepOptions: true }))
  }

  async #publish ({ peer }: Member, unattended: boolean): Promise<void> {
    const options = { ...copies, share: true, allowFewerCopies: true, unattended }
    await namesOf(peer).publish(site, folder({ index: `edit ${++this.#edits}` }), options)
  }

  /** Writes a share mark that the machine has saved, as a job, a repeated add or an edit does. */
  async #rewrite (member: Member, item: Item): Promise<void> {
    if (item === undefined && member === this.#tab) return
    const kind = item === undefined ? 'job' : member === this.#tab || this.#dice.chance(0.5) ? 'add' : 'rename'
    const error = await this.#attempt(member, `${kind} ${item?.name ?? site}`, async () => {
      if (item === undefined) await this.#publish(member, true)
      else await (kind === 'add' ? this.#add(member, item) : this.#edit(member, item, { name: `${++this.#edits}` }))
    })
    if (error === undefined || /never (?:shares|creates)|not part of|not enough|could not|no online/.test(error)) return
    // A holder from which the machine has never had a ping is of an unknown release.
    const mayKnowOlder = this.#older !== undefined
      || member.peer.members?.().some(({ lastSeen }) => lastSeen === undefined) === true
    if (!mayKnowOlder) this.cluster.fail(`a rewrite was refused: ${error}`)
  }

  async #withdraw (member: Member, item: Item): Promise<void> {
    const { peer } = member
    const kinds = item === undefined
      ? member === this.#tab ? [] : ['unshare', 'remove']
      : ['remove', 'replace', ...this.#isUpgraded(member) ? ['unshare'] : []]
    if (kinds.length === 0) return
    const [kind, ended] = [this.#dice.of(kinds), { isFinal: true }]
    const error = await this.#attempt(member, `${kind} ${item?.name ?? site}`, async () => {
      if (item === undefined) return await namesOf(peer)[kind === 'remove' ? 'remove' : 'unshare'](site)
      if (kind === 'unshare') return await this.#edit(member, item, { metadata: { [shareKey]: null } })
      const pin = kind === 'remove' ? await peer.unpin(item.root) : await peer.pinGet(item.root)
      ended.isFinal = isShared(pin)
      return kind === 'replace' && await peer.pin(item.root, { ...copies, metadata: unshared(pin.metadata) })
    })
    const isDone = error === undefined || error.includes('The unshare is saved')
    // An operation that fails or changes nothing may write a withdrawal too.
    if (member !== this.#older) this.#oracle.withdrawn(member, item?.name ?? site, isDone && ended.isFinal)
  }

  async #share (member: Member, item: Item): Promise<void> {
    if (!this.#isUpgraded(member)) return
    const name = item?.name ?? site
    const isInformed = this.#oracle.sharing(member, name)
    const error = await this.#attempt(member, `share ${name}`, async () => {
      if (item === undefined) return await this.#publish(member, false)
      await this.#add(member, item)
      await this.#edit(member, item, { metadata: { [shareKey]: item.root.toString() } })
    })
    if (error === undefined && isInformed && !await this.#serves(member, item)) {
      this.cluster.fail(`the share of ${name} on ${member.name} has no effect`)
    }
  }

  async #partition (count: number): Promise<void> {
    const { network, members } = this.cluster
    this.#groups = [...Map.groupBy(members, () => this.#dice.below(count)).values()]
    this.cluster.note(`groups: ${this.#groups.map((group) => group.map(({ name }) => name).join(', ')).join(' | ')}`)
    network.heal()
    if (this.#groups.length > 1) network.partition(...this.#groups.map((group) => group.map(({ id }) => id)))
  }

  async #restart (member: Member): Promise<void> {
    this.cluster.note(`restart ${member.name}`)
    await this.cluster.complete('stop', this.#dice.chance(0.5) ? member.stop() : member.crash(true))
    await this.cluster.complete('start', member.start())
  }

  async #join (): Promise<void> {
    if (!this.#newcomer.isUp) await this.cluster.complete('start', this.#newcomer.start())
  }

  async #rest (time = 2 * minute): Promise<void> {
    this.cluster.note('rest')
    await this.cluster.clock.advance(time)
    const met = (members: readonly Member[]) => members.filter((each) => each.isUp && each !== this.#older)
    for (const group of this.#groups) {
      const servers = met(group).filter(this.#isUpgraded)
      // A tab gives its own withdrawals to the servers, but passes on none.
      if (group.includes(this.#tab)) this.#oracle.gave(this.#tab, servers)
      this.#oracle.met(servers)
    }
  }
}

export async function simulateWithdrawal (seed: number, hasOlder: boolean) {
  const files = await Promise.all([1, 2].map(async (number) => await uniqueFile(`file ${number}`, 2)))
  const run = new WithdrawalRun(seed, files, hasOlder)
  const { cluster } = run
  await withSimulatedGlobals(cluster.clock, seededRandom(seed), async () => {
    try {
      await run.run()
    } finally {
      await cluster.end()
    }
  })
  return { failures: cluster.failures, trace: cluster.trace.join('\n') }
}
