/**
 * The requests of customers to erase their removed files. They run together, and their results go only to the log, so
 * that no customer learns whether someone else stores the same content.
 *
 * /customers/erase/<owner>  lines of text: the time of the request, and the CIDs of the versions that were replaced then
 * /customers/erased         the time of the last run
 */
import type { CID } from 'multiformats/cid'
import { Mutex } from '../../base/async/mutex.ts'
import { TaskGroup } from '../../base/async/task-group.ts'
import { toArray } from '../../base/async/to-array.ts'
import { type AbortOptions, type Startable, timeSince } from '../../base/component.ts'
import { plural } from '../../base/encoding/counts.ts'
import { prefixRange, type Store, type StoreOperation } from '../../base/store/store.ts'
import type { Cluster } from '../../cluster/cluster.ts'
import type { PeerContext } from '../../cluster/components.ts'
import { ownerOfPin } from '../../cluster/withdrawals/suspensions.ts'
import { headsOf } from '../../content/versions/history.ts'
import { readNames } from '../../content/versions/reader.ts'
import { prefixOfOwner, usersPrefix, versionPrefix } from '../../content/versions/syntax.ts'

export interface EraseRequestsComponents extends Pick<PeerContext, 'consensus' | 'clock' | 'log'> {
  readonly store: Store
  readonly editor: Pick<Cluster, 'removedPins' | 'pinErase'>
}

const [prefix, lastRunKey] = ['/customers/erase/', '/customers/erased']
const [hour, day] = [3_600_000, 86_400_000]

const put = (key: string, lines: ReadonlyArray<number | string>): StoreOperation => ({
  type: 'put',
  key,
  value: new TextEncoder().encode(lines.join('\n'))
})

export class EraseRequests implements Startable {
  readonly #components: EraseRequestsComponents
  readonly #tasks: TaskGroup
  readonly #mutex = new Mutex()
  #isRepeating = false

  constructor (components: EraseRequestsComponents) {
    this.#components = components
    this.#tasks = new TaskGroup(components, 'warn')
  }

  async start (): Promise<void> {
    if ((await this.#requests()).size > 0) this.#repeat()
  }

  async stop (): Promise<void> {
    await this.#tasks.stop()
  }

  /** The request also covers the replaced versions, which have the files that were just removed from a folder. */
  async add (owner: string, abort: AbortOptions): Promise<void> {
    const { store, consensus: { log }, clock } = this.#components
    const replaced: string[] = []
    await log.settled()
    for await (const state of readNames(log.pinset, { ...abort, prefix: prefixOfOwner(owner) })) {
      for (const version of state.versions) if (!headsOf(state).includes(version)) replaced.push(version.cid)
    }
    const operation = put(prefix + owner, [Math.floor(clock.now()), ...replaced])
    await this.#mutex.run(async () => await store.batch([operation], { sync: true }))
    this.#repeat()
  }

  #repeat (): void {
    if (!this.#isRepeating) {
      this.#tasks.repeat("erasing customers' files", hour, async (abort) => await this.#run(abort))
    }
    this.#isRepeating = true
  }

  /** Returns the lines of each request, by owner. A damaged line matches no version. */
  async #requests (): Promise<ReadonlyMap<string, readonly string[]>> {
    const entries = (await toArray(this.#components.store.entries(prefixRange(prefix)))).flat()
    return new Map(
      entries.map(([key, value]) => [key.slice(prefix.length), new TextDecoder().decode(value).split('\n')])
    )
  }

  async #run (abort: AbortOptions): Promise<void> {
    const { store, editor, consensus: { log: { pinset } }, clock, log } = this.#components
    const requests = await this.#requests()
    const lastRun = Number(new TextDecoder().decode(await store.get(lastRunKey))) || 0
    if (requests.size === 0 || timeSince(clock, lastRun) < day) return
    // A version that is removed from here on is missed by this run, so it must stay in its request.
    const waiting = new Set<string>()
    for await (const pins of pinset.listed({ ...abort, namePrefix: versionPrefix + usersPrefix })) {
      for (const pin of pins) if (requests.has(ownerOfPin(pin) ?? '')) waiting.add(pin.cid.toString())
    }
    const [replaced, cids] = [new Set([...requests.values()].flat()), [] as CID[]]
    for await (
      const { pin, removedAt } of editor.removedPins?.({ ...abort, namePrefix: versionPrefix + usersPrefix }) ?? []
    ) {
      const requestedAt = Number(requests.get(ownerOfPin(pin) ?? '')?.[0])
      if (removedAt <= requestedAt || replaced.has(pin.cid.toString())) cids.push(pin.cid)
    }
    for await (const _ of cids.length === 0 ? [] : editor.pinErase?.(cids, abort) ?? []);
    log.info(`erased ${plural(cids.length, 'removed version')} at the request of ${plural(requests.size, 'customer')}`)
    await this.#mutex.run(async () => {
      const operations = [...await this.#requests()].flatMap(
        ([owner, [time = '', ...versions]]): StoreOperation | [] => {
          if (requests.get(owner)?.[0] !== time) return []
          const left = versions.filter((cid) => waiting.has(cid))
          return left.length > 0 ? put(prefix + owner, [time, ...left]) : { type: 'del', key: prefix + owner }
        }
      )
      await store.batch([...operations, put(lastRunKey, [Math.floor(clock.now())])], { sync: true })
    })
  }
}
