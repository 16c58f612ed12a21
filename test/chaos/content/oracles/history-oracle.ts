/** Checks that retention and thinning leave the daily versions, the linked ones, and each holder's newest complete one. */
import { day, newestFirst } from '../../../../src/content/versions/history.ts'
import type { NameVersion } from '../../../../src/content/versions/names.ts'
import { isAllocatedTo, type Pin } from '../../../../src/model/pin/pin.ts'
import type { Member } from '../workloads/actions.ts'
import { serves } from '../workloads/links.ts'
import type { Violate } from './oracle.ts'

export const keepDaily = 3
/** The time in ms that a holder with all blocks may take to report a version as pinned. */
const pinningTime = 1000

interface Written {
  readonly version: NameVersion
  readonly blocks: readonly string[]
  /** The real time at which the version was first in a pinset. */
  readonly writtenAt: number
  /** The real time at which each holder received its pin. */
  readonly holders: Map<Member, number>
  isRemoved: boolean
}

const dayOf = (time: number): number => Math.floor(time / day)
const dayIn = ({ time, number }: NameVersion): number => dayOf(time ?? number)

export class HistoryOracle {
  readonly #members: readonly Member[]
  readonly #now: () => number
  readonly #violate: Violate
  readonly #written = new Map<string, Written>()
  readonly #links: Array<{ readonly cid: string, readonly token: string, readonly knownTo: Set<Member> }> = []
  /** The running publishes, each with the newest complete version of every holder at its start. */
  readonly #publishes = new Set<{ readonly writer: Member, readonly complete: ReadonlyMap<Member, unknown> }>()

  constructor (members: readonly Member[], now: () => number, violate: Violate) {
    this.#members = members
    this.#now = now
    this.#violate = violate
  }

  /** Records that a member has received the pin of a version, or a change of it. */
  pinned (member: Member, pin: Pin, version: NameVersion, blocks: readonly string[]): void {
    const { holders } = this.#written.getOrInsert(
      version.cid,
      { version, blocks, writtenAt: this.#now(), holders: new Map(), isRemoved: false }
    )
    if (isAllocatedTo(pin, member.id)) holders.getOrInsert(member, this.#now())
    else holders.delete(member)
  }

  linked (author: Member, cid: string, token: string): void {
    this.#links.push({ cid, token, knownTo: new Set([author]) })
  }

  /** Runs a publish, during which `writer` may thin out the name. */
  async publishing<T> (writer: Member, work: () => Promise<T>): Promise<T> {
    for (const { token, knownTo } of this.#links) if (await serves(writer, token)) knownTo.add(writer)
    const running = { writer, complete: new Map(this.#members.map((each) => [each, this.#newestComplete(each)])) }
    this.#publishes.add(running)
    return await Promise.race([work(), writer.life.died.then(() => Promise.reject(new Error('the peer died')))])
      .finally(() => this.#publishes.delete(running))
  }

  isPublishing (member: Member): boolean {
    return this.#publishes.values().some(({ writer }) => writer === member)
  }

  /** Checks an automatic removal, which `text` describes. */
  pruned (remover: Member, cid: string, text: string, isThinned: boolean): void {
    const written = this.#written.get(cid)
    if (written === undefined) return
    if (this.#isDaily(written)) this.#violate('daily', `${text}, which was the last one of its day`)
    if (this.#links.some((link) => link.cid === cid && link.knownTo.has(remover))) {
      this.#violate('linked', `${text}, which had a link`)
    }
    const publishes = [...this.#publishes].filter(({ writer }) => writer === remover)
    for (const holder of isThinned ? this.#members : []) {
      // A holder may complete a version after it was asked.
      if (
        this.#newestComplete(holder) === written && publishes.every(({ complete }) => complete.get(holder) === written)
      ) {
        this.#violate('spare', `${text}, which was the newest complete one of ${holder.name}`)
      }
    }
  }

  /** Records a removal, whether by retention or by a user. */
  removed (cid: string): void {
    const written = this.#written.get(cid)
    if (written !== undefined) written.isRemoved = true
  }

  /** It counts all versions that were ever written, because the remover may know any of them. */
  #isDaily ({ version, writtenAt }: Written): boolean {
    const [own, now] = [dayIn(version), this.#now()]
    if (own !== dayOf(writtenAt)) return false
    const others = [...this.#written.values()]
    const newer = others.filter((other) => newestFirst(other.version, version) < 0)
    if (newer.some((other) => dayIn(other.version) === own)) return false
    const later = others.map((other) => dayIn(other.version)).filter((each) => each > own && each <= dayOf(now))
    // A server that ignores dates counts any date, but only after that many days.
    const settled = newer.filter((other) => other.writtenAt + keepDaily * day <= now)
      .map((other) => `${dayIn(other.version)} ${dayOf(other.version.number)}`)
    return new Set(later).size < keepDaily && new Set(settled).size < keepDaily
  }

  #newestComplete (holder: Member): Written | undefined {
    return [...this.#written.values()].sort((one, other) => newestFirst(one.version, other.version)).find((each) =>
      !each.isRemoved && (each.holders.get(holder) ?? Infinity) + pinningTime <= this.#now()
      && each.blocks.every((key) => holder.ipfs.blocks.isIntact(key))
    )
  }
}
