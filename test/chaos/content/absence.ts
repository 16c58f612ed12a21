/**
 * Simulates one seed of users on three servers and a tab that go offline, restart, and die in the middle of a sync. The
 * checks use only what the operations have returned, and which machines were connected.
 */
import type { CID } from 'multiformats/cid'
import { errorText } from '../../../src/base/component.ts'
import { isShared, shareKey } from '../../../src/model/pin/sharing.ts'
import { collect, testCid } from '../../contract/values.ts'
import { seededRandom } from '../../doubles/random.ts'
import { folder } from '../../src/content/versions/versions.ts'
import { RandomSource } from '../simulation/scenario.ts'
import { SimCluster } from '../simulation/sim-cluster.ts'
import { EmbeddedIpfs } from './embedded-ipfs.ts'
import { withSimulatedGlobals } from './globals.ts'
import { Promises } from './oracles/promises.ts'
import { hasCopy, minute } from './scripted.ts'
import { editorOf, type Member } from './workloads/actions.ts'
import { addArguments, type SimFile, uniqueFile } from './workloads/files.ts'
import { namesOf } from './workloads/names.ts'
import { inviteAll, useMemberList } from './workloads/revocation.ts'

const site = 'site'

class Absence {
  readonly cluster: SimCluster<EmbeddedIpfs>
  readonly #dice: RandomSource
  readonly #files: readonly SimFile[]
  readonly #promises = new Promises<Member>()
  readonly #hasMemberList: boolean
  /** The machines that are cut off from all others. */
  readonly #away = new Set<Member>()
  #dead: Member | undefined
  #edits = 0
  /** The files whose removal has been attempted. */
  readonly #removed = new Set<string>()

  constructor (seed: number, files: readonly SimFile[], isPartial: boolean) {
    const dice = this.#dice = new RandomSource(seed)
    // Small batches give a replay many points at which its source can die.
    const crdtOf = () => ({ sync: true, bulk: { groupBlocks: 2 }, fetching: { maxWaitingBlocks: 3 } })
    this.cluster = new SimCluster(
      seed,
      dice,
      { members: 4, crdtOf },
      (each) => new EmbeddedIpfs(each.clock, each.random)
    )
    this.#files = files
    this.#hasMemberList = seed % 2 === 0
    this.cluster.healNetwork()
    for (const { ipfs } of this.cluster.members.slice(3)) ipfs.isTab = ipfs.unpinsLikeTab = true
    if (isPartial) this.cluster.members.slice(3).forEach((tab) => this.#makePartial(tab))
  }

  /** Lets a tab save fewer pins than it uses, and checks that it takes none of the others for removed. */
  #makePartial ({ ipfs }: Member): void {
    const fileOf = (cid: CID): SimFile | undefined => this.#files.find(({ root }) => root.equals(cid))
    ipfs.usedPinset = { pinset: 'used', maxSaved: 2 }
    ipfs.onCreated = (peer) =>
      peer.addEventListener('pin:removed', ({ detail }) => {
        const name = fileOf(detail)?.name
        if (name !== undefined && !this.#removed.has(name)) this.cluster.fail(`the tab reports a removal of ${name}`)
      })
  }

  /** A partial tab may fail to read a pin, but it never denies one that was not removed, and it has no history. */
  async #read (tab: Member, { name, root }: SimFile): Promise<void> {
    const error = await this.#attempt(tab, `read ${name}`, tab.peer.pinGet(root))
    if (tab.peer.sync().partial !== true) return
    if (error?.includes('not part of') === true && !this.#removed.has(name)) this.cluster.fail(`the tab denies ${name}`)
    if (tab.peer.sync().synced > 0) this.cluster.fail('the partial tab has a history')
  }

  async #reopenWithAll (tab: Member): Promise<void> {
    tab.ipfs.usedPinset = { pinset: 'all' }
    await this.#restart(tab)
  }

  get #living (): readonly Member[] {
    return this.cluster.members.filter((member) => member !== this.#dead)
  }

  get #connectedServers (): readonly Member[] {
    return this.#living.filter((member) => !member.ipfs.isTab && !this.#away.has(member))
  }

  async run (): Promise<void> {
    const { cluster } = this
    const dice = this.#dice
    const [first] = cluster.members as [Member]
    if (this.#hasMemberList) useMemberList(cluster)
    await cluster.start()
    if (this.#hasMemberList) await cluster.complete('invitations', inviteAll(cluster))
    await cluster.clock.advance(minute)
    for (const file of this.#files) {
      await this.#add(first, file)
      await this.#share(first, file)
    }
    await this.#share(first, undefined)
    await this.#rest()
    // A partial tab takes more of the steps.
    const partial = cluster.members.filter(({ ipfs }) => ipfs.usedPinset !== undefined)
    await cluster.runSteps(45, [0, 0, 200, 4000, 20_000], async () => {
      await this.#step(dice.of([...this.#living, ...partial, ...partial]))
    })
    if (this.#dead === undefined && dice.chance(0.5)) await this.#dieInSync(dice.of(cluster.members.slice(1, 3)))
    this.#away.clear()
    this.#connect()
    await this.#rest()
    for (const server of this.#connectedServers) await this.#expectRemedies(server)
    // A change that was given up on one server is given up on the others within minutes.
    await cluster.clock.advance(3 * minute)
    await cluster.complete('the last checks', this.#expectPromises())
  }

  async #step (member: Member): Promise<void> {
    const dice = this.#dice
    const file = dice.of(this.#files)
    const target = dice.chance(0.25) ? undefined : file
    const faults = [
      async () => this.#toggle(member),
      async () => this.#toggle(member),
      async () => this.#toggle(member),
      async () => await this.#restart(member),
      async () => await this.#rest()
    ]
    const ofAll = [
      async () => await this.#add(member, file),
      async () => await this.#add(member, file),
      async () => await this.#add(member, file),
      async () => await this.#remove(member, file)
    ]
    const ofServers = [
      async () => await this.#share(member, target),
      async () => await this.#unshare(member, target),
      async () => await this.#unshare(member, target),
      async () => void await this.#attempt(member, `rename ${file.name}`, this.#rename(member, file)),
      async () => void await this.#attempt(member, 'publish', this.#publish(member, 'notes', false)),
      async () => dice.chance(0.2) ? await this.#dieInSync(member) : undefined
    ]
    const ofTabs = member.ipfs.usedPinset === undefined ? [] : [
      async () => await this.#add(member, file),
      async () => await this.#read(member, file),
      async () => await this.#read(member, file),
      async () => dice.chance(0.3) ? await this.#reopenWithAll(member) : undefined
    ]
    await dice.of([...faults, ...ofAll, ...member.ipfs.isTab ? ofTabs : ofServers])()
  }

  /** Runs an operation to its end. Returns the message of its error, or undefined if it succeeded. */
  async #attempt (member: Member, text: string, work: Promise<unknown>): Promise<string | undefined> {
    const result: { error?: string } = {}
    const settled = work.then(async () => await member.peer.settled()).catch((error: unknown) =>
      result.error = errorText(error)
    )
    await this.cluster.complete(text, settled)
    this.cluster.note(`${member.name}: ${text}${result.error === undefined ? '' : ` failed: ${result.error}`}`)
    return result.error
  }

  async #edit ({ peer }: Member, { root }: SimFile, edit: Parameters<ReturnType<typeof editorOf>['pinSet']>[1]) {
    const [result] = await collect(editorOf(peer).pinSet([root], edit))
    if (result?.outcome === 'failed') throw new Error(result.error)
  }

  async #rename (member: Member, file: SimFile): Promise<void> {
    await this.#edit(member, file, { name: `edit ${++this.#edits}` })
  }

  async #publish ({ peer }: Member, name: string, share: boolean): Promise<void> {
    await namesOf(peer).publish(name, folder({ index: `edit ${++this.#edits}` }), { share, keep: 100 })
  }

  async #add (member: Member, file: SimFile): Promise<void> {
    const [entries, options] = addArguments(file, {}, true)
    const work = collect(member.peer.add(entries, { ...options, keepOptions: true }))
    if (await this.#attempt(member, `add ${file.name}`, work) === undefined) this.#promises.added(member, file.name)
  }

  async #remove (member: Member, file: SimFile): Promise<void> {
    this.#promises.removing(file.name)
    this.#removed.add(file.name)
    await this.#attempt(member, `remove ${file.name}`, member.peer.unpin(file.root))
  }

  /** Shares a file, or a new version of the site. */
  async #share (member: Member, file: SimFile | undefined): Promise<void> {
    this.#promises.sharing(member, file?.name ?? site)
    const work = file === undefined
      ? this.#publish(member, site, true)
      : this.#edit(member, file, { metadata: { [shareKey]: file.root.toString() } })
    await this.#attempt(member, `share ${file?.name ?? site}`, work)
  }

  async #unshare (member: Member, file: SimFile | undefined): Promise<void> {
    const work = file === undefined
      ? namesOf(member.peer).unshare(site)
      : this.#edit(member, file, { metadata: { [shareKey]: null } })
    const error = await this.#attempt(member, `unshare ${file?.name ?? site}`, work)
    if (error === undefined || error.includes('is saved')) this.#promises.unshared(member, file?.name ?? site)
  }

  #connect (): void {
    const { network } = this.cluster
    network.heal()
    if (this.#away.size > 0) network.partition(...Array.from(this.#away, ({ id }) => [id]))
  }

  #toggle (member: Member): void {
    if (!this.#away.delete(member)) this.#away.add(member)
    this.cluster.note(`${member.name} is ${this.#away.has(member) ? 'offline' : 'online'}`)
    this.#connect()
  }

  async #restart (member: Member): Promise<void> {
    this.cluster.note(`restart ${member.name}`)
    await this.cluster.complete('stop', member.stop())
    await this.cluster.complete('start', member.start())
  }

  /** Gives the connected machines the time to sync. */
  async #rest (): Promise<void> {
    await this.cluster.clock.advance(2 * minute)
    if (this.#connectedServers.length >= 2) this.#promises.synced(this.#living.filter((each) => !this.#away.has(each)))
  }

  /** Lets a server make many changes offline, and ends it for good while another one receives them. */
  async #dieInSync (member: Member): Promise<void> {
    const { cluster } = this
    const receiver = this.#connectedServers.find((other) => other !== member)
    // The manager stays, because only it can remove a member.
    if (this.#dead !== undefined || receiver === undefined || member === cluster.members[0]) return
    if (!this.#away.has(member)) this.#toggle(member)
    await cluster.clock.advance(minute)
    const pinMany = async (): Promise<void> => {
      // The changes must not all fit into the buffers of a connection.
      const metadata = { padding: 'x'.repeat(30_000) }
      for (let at = 0; at < 80; at++) await member.peer.pin(testCid(at), { mode: 'direct', metadata })
    }
    await this.#attempt(member, 'pin many files', pinMany())
    const goal = receiver.consensus.progress().synced + this.#dice.between(2, 40)
    for (const { disk } of this.#living) disk.writeTime = 50
    this.#toggle(member)
    await cluster.within(async () => receiver.consensus.progress().synced >= goal, 2 * minute, 20)
    await member.crash(false)
    cluster.note(`${member.name} has died. ${receiver.name} has ${JSON.stringify(receiver.consensus.progress())}`)
    for (const { disk } of this.#living) disk.writeTime = 0
    this.#dead = member
    this.#promises.died(member)
  }

  /** A gap does not keep a server from publishing. Any other refusal names a remedy that works. */
  async #expectRemedies (server: Member): Promise<void> {
    const { cluster } = this
    const refusal = await this.#attempt(server, 'publish', this.#publish(server, `notes of ${server.name}`, false))
    if (refusal !== undefined) cluster.fail(`${server.name} cannot publish a new name: ${refusal}`)
    if (server.peer.lacking().length > 0) cluster.fail(`${server.name} is not ready`)
    const probe = testCid(1000)
    const operations = [
      async () => await this.#publish(server, 'notes', false),
      ...this.#files.map((file) => async () => await this.#rename(server, file)),
      async () => await server.peer.unpin((await server.peer.pin(probe)).cid)
    ]
    for (const operation of operations) {
      const isRefusal = (error: string | undefined): error is string => error?.includes('not part of') === false
      const error = await this.#attempt(server, 'a last change', operation())
      if (!isRefusal(error)) continue
      if (error.includes('health sync --give-up')) await this.#giveUp(server)
      else if (error.includes('peers rm') && this.#dead !== undefined) {
        await cluster.complete('peers rm', server.peer.peerRemove(this.#dead.id))
      } else return cluster.fail(`a refusal names no remedy: ${error}`)
      await cluster.clock.advance(5000)
      const again = await this.#attempt(server, 'the change after the remedy', operation())
      if (isRefusal(again)) cluster.fail(`the remedy does not work: ${again}`)
    }
    await this.#giveUp(server)
  }

  async #giveUp ({ ipfs }: Member): Promise<void> {
    await this.cluster.complete('giving up', ipfs.replication.gaps.giveUp())
  }

  async #expectPromises (): Promise<void> {
    const { cluster } = this
    for (const member of this.#connectedServers) {
      for (const file of this.#files) {
        const pin = await member.consensus.log.pinset.get(file.root)
        if (this.#promises.isPrivate(file.name) && pin !== undefined && isShared(pin)) {
          cluster.fail(`${file.name} is public again on ${member.name}`)
        }
        const isStored = pin !== undefined && this.#living.some((holder) => hasCopy(holder, file))
        if (this.#promises.isKept(file.name) && !isStored) cluster.fail(`${member.name} lacks ${file.name}`)
      }
      if (this.#promises.isPrivate(site) && (await namesOf(member.peer).get(site))?.current.shared === true) {
        cluster.fail(`the site is public again on ${member.name}`)
      }
    }
  }
}

export async function simulateAbsence (
  seed: number,
  isPartial = false
): Promise<{ failures: readonly string[], trace: string }> {
  const files = await Promise.all([1, 2, 3].map(async (number) => await uniqueFile(`file ${number}`, 2)))
  const absence = new Absence(seed, files, isPartial)
  const { cluster } = absence
  await withSimulatedGlobals(cluster.clock, seededRandom(seed), async () => {
    try {
      await absence.run()
    } finally {
      await cluster.end()
    }
  })
  return { failures: cluster.failures, trace: cluster.trace.join('\n') }
}
