/**
 * Repeats unattended publishes to shared names, and checks that none undoes an acknowledged unshare or removal. Nobody
 * shares a name by hand after its creation. See "Changes on other servers" in docs/reference/job-rules.md.
 */
import type { Peer } from '../../../../src/cluster/peer.ts'
import type { AddEntry } from '../../../../src/content/adder/adder.ts'
import type { NameVersion } from '../../../../src/content/versions/names.ts'
import { versionOf } from '../../../../src/content/versions/record.ts'
import { folder } from '../../../src/content/versions/versions.ts'
import type { SimCluster } from '../../simulation/sim-cluster.ts'
import type { EmbeddedIpfs } from '../embedded-ipfs.ts'
import type { Violate } from '../oracles/oracle.ts'
import type { Actions, Member } from './actions.ts'
import { namesOf } from './names.ts'

/** An acknowledged unshare or removal. */
interface Withdrawal {
  readonly text: string
  readonly author: Member
  /** The CIDs of the versions that it has covered. */
  readonly versions: readonly string[]
}

interface Site {
  readonly name: string
  /** The CIDs of all versions that have been in a pinset. */
  readonly versions: Set<string>
  withdrawal?: Withdrawal
}

/** All peers hold each version, so that no repair writes its pin again. */
const options = { share: true, allowFewerCopies: true, replicationFactorMin: -1, replicationFactorMax: -1 }

export class JobActions {
  readonly #cluster: SimCluster<EmbeddedIpfs>
  readonly #actions: Actions
  readonly #violate: Violate
  readonly #sites: Site[] = []
  /** For each member, the CIDs of the versions whose unshare or removal its current process has applied. */
  readonly #ended = new Map<Member, Set<string>>()
  /** The runs whose server had the withdrawal when their upload ended, by request ID. */
  readonly #forbidden = new Map<string, Member>()
  #requests = 0

  constructor (cluster: SimCluster<EmbeddedIpfs>, actions: Actions, violate: Violate) {
    this.#cluster = cluster
    this.#actions = actions
    this.#violate = violate
    for (const member of cluster.members) {
      const { onCreated } = member.ipfs
      member.ipfs.onCreated = (peer) => {
        onCreated(peer)
        this.#observe(member, peer)
      }
    }
  }

  /** Runs the job of a recent name. */
  run (member: Member): void {
    if (this.#sites.length === 0) this.#create(member)
    else this.#run(member, this.#cluster.dice.of(this.#sites.slice(-2)))
  }

  /** Unshares or removes a new name on another server, while `member` uploads, is cut off, or is down. */
  async race (member: Member): Promise<void> {
    const { dice, clock, network } = this.#cluster
    const other = dice.of(this.#actions.members.filter((each) => each !== member))
    for (const each of [member, other]) this.#cluster.act('start', each)
    await clock.advance(5_000)
    const site = this.#create(member)
    await clock.advance(5_000)
    const absence = dice.of(['none', 'partition', 'crash', 'both'])
    if (dice.chance(0.5)) this.#run(member, site)
    await clock.advance(1_000)
    if (absence === 'partition' || absence === 'both') {
      this.#cluster.note(`partition ${member.name} from the other peers`)
      network.partition([member.id])
    }
    if (absence === 'crash' || absence === 'both') await this.#actions.crash(member, dice.chance(0.5))
    this.#withdraw(other, site)
    await clock.advance(dice.of([1_000, 15_000, 120_000]))
    this.#cluster.act('start', member)
    await clock.advance(dice.of([200, 5_000]))
    this.#run(member, site)
    await clock.advance(30_000)
    if (dice.chance(0.7)) this.#cluster.act('join', member)
  }

  #create (member: Member): Site {
    const site: Site = { name: `site-${this.#sites.length + 1}`, versions: new Set() }
    this.#sites.push(site)
    this.#actions.run(member, `share ${site.name}`, async ({ peer }) => {
      await namesOf(peer).publish(site.name, folder({ index: site.name }), { ...options, request: site.name })
    })
    return site
  }

  #withdraw (author: Member, site: Site): void {
    const method = this.#cluster.dice.of(['unshare', 'remove'] as const)
    const text = `${method} ${site.name}`
    this.#actions.run(author, text, async ({ peer, life }) => {
      const versions = await namesOf(peer)[method](site.name)
      await peer.settled()
      life.check()
      site.withdrawal = { text, author, versions: versions.map(({ cid }) => cid) }
      this.#cluster.note(`${text} is acknowledged`)
    })
  }

  #run (member: Member, site: Site): void {
    const { dice, clock } = this.#cluster
    const [request, uploadTime] = [`job-${++this.#requests}`, dice.of([0, 3_000, 20_000])]
    const onUploaded = (): void => {
      if (this.#mustRefuse(member, site)) this.#forbidden.set(request, member)
    }
    async function* content (): AsyncGenerator<Uint8Array> {
      await clock.sleep(uploadTime)
      yield new TextEncoder().encode(request)
      onUploaded()
    }
    this.#actions.run(member, `run ${request} for ${site.name}`, async ({ peer }) => {
      const entries: AddEntry[] = [{ kind: 'file', path: 'index', content: content() }]
      await namesOf(peer).publish(site.name, { kind: 'folder', entries }, { ...options, request, unattended: true })
      this.#cluster.note(`${request} has published`)
    })
  }

  /** A server that has missed the withdrawal may write a version, which becomes private later. */
  #mustRefuse (member: Member, { withdrawal }: Site): boolean {
    const isEnded = (cid: string): boolean => this.#ended.get(member)?.has(cid) === true
    return withdrawal !== undefined && (member === withdrawal.author || withdrawal.versions.every(isEnded))
  }

  /** Watches the pinset instead of the results, because a run can write its version and then fail or be killed. */
  #observe (member: Member, peer: Peer): void {
    const ended = new Set<string>()
    this.#ended.set(member, ended)
    peer.addEventListener('pin:removed', ({ detail }) => void ended.add(detail.toString()))
    peer.addEventListener('pin:added', ({ detail }) => {
      const version = versionOf(detail)
      const site = this.#sites.find(({ name }) => name === version?.name)
      if (version === undefined || site === undefined) return
      if (!version.shared) ended.add(version.cid)
      else if (!site.versions.has(version.cid)) this.#written(site, version)
      site.versions.add(version.cid)
    })
  }

  #written (site: Site, { request }: NameVersion): void {
    const [member, { withdrawal, versions }] = [this.#forbidden.get(request), site]
    if (member === undefined || withdrawal === undefined || !this.#mustRefuse(member, site)) return
    // A version that was concurrent with the withdrawal keeps the name shared, and later runs may follow it.
    if ([...versions].some((cid) => !withdrawal.versions.includes(cid))) return
    this.#violate('shared again', `${request} on ${member.name} has undone "${withdrawal.text}"`)
  }
}
