/** Waits for states of the cluster, while it monitors the stores and collects garbage on every peer. */
import { setTimeout as sleep } from 'node:timers/promises'
import { errorText } from '../../../../src/base/component.ts'
import type { PinJson } from '../../../../src/model/pin/pin-json.ts'
import { type Cluster, linesOf, type Peer, request } from './cluster.ts'
import type { Content } from './content.ts'
import { ReplicaMonitor } from './stores.ts'

export const factor = 3

export const pinsetOf = async (peer: Peer): Promise<ReadonlyMap<string, PinJson>> =>
  new Map(linesOf<PinJson>(await request(peer, '/allocations?filter=all')).map((pin) => [pin.cid, pin]))

export class Observer {
  readonly monitor: ReplicaMonitor
  readonly collections = { completed: 0, failed: 0 }
  readonly #cluster: Cluster
  readonly #contents: readonly Content[]
  readonly #print: (line: string) => void
  readonly #abort = new AbortController()
  #loops: Promise<unknown> = Promise.resolve()

  constructor (cluster: Cluster, contents: readonly Content[], print: (line: string) => void) {
    this.#cluster = cluster
    this.#contents = contents
    this.#print = print
    this.monitor = new ReplicaMonitor(contents, () => cluster.present.map(({ blocks }) => blocks), factor)
  }

  start (): void {
    let turn = 0
    const collecting = new Map<Peer, Promise<unknown>>()
    this.#loops = Promise.all([
      this.#repeat(async () => await this.monitor.sweep()),
      this.#repeat(async () => {
        const { running } = this.#cluster
        const peer = running[turn++ % running.length]
        if (peer === undefined || collecting.has(peer)) return
        collecting.set(peer, this.#collect(peer).finally(() => collecting.delete(peer)))
      }).then(async () => await Promise.all(collecting.values()))
    ]).catch((error: unknown) => this.#abort.abort(error))
  }

  async stop (): Promise<void> {
    this.#abort.abort(new Error('the run was stopped'))
    await this.#loops
  }

  /**
   * Waits until `problems` returns none. Fails if their number has not reached a new low for 12 grace periods, so that
   * a slow machine only makes the run longer.
   */
  async until (problems: () => Promise<readonly string[]>): Promise<void> {
    const patience = 12_000 * this.#cluster.options.grace
    let [fewest, improvedAt, printedAt] = [Infinity, performance.now(), performance.now()]
    for (;; await sleep(2000)) {
      this.#abort.signal.throwIfAborted()
      for (const { name, daemon } of this.#cluster.running) {
        if (!isAlive(daemon.pid())) throw new Error(`${name} has exited:\n${daemon.log().slice(-2000)}`)
      }
      let isMeasured = true
      const found = await problems().catch((error: unknown) => {
        isMeasured = false
        return [errorText(error)]
      })
      if (found.length === 0) return
      const now = performance.now()
      if (isMeasured && found.length < fewest) [fewest, improvedAt] = [found.length, now]
      if (now - improvedAt > patience) {
        throw new Error(`no progress on ${found.length} problems:\n${found.slice(0, 10).join('\n')}`)
      }
      if (now - printedAt < 30_000) continue
      printedAt = now
      await this.#cluster.saveLogs()
      this.#print(`    waiting for ${found.length}, such as ${found[0]}`)
    }
  }

  /** Lists the pins that are not allocated to exactly three running peers that have all of their blocks. */
  async unsettled (): Promise<readonly string[]> {
    const pinset = await pinsetOf(this.#cluster.entry)
    const peers = new Map(this.#cluster.peers.map((peer) => [peer.id, peer]))
    return this.#contents.flatMap((content) => {
      const holders = (pinset.get(content.cid)?.allocations ?? []).map((id) => peers.get(id))
      const isSound = (peer: Peer | undefined): boolean => peer?.state === 'up' && peer.blocks.holds(content)
      if (holders.length === factor && new Set(holders.filter(isSound)).size === factor) return []
      const states = holders.map((peer) =>
        `${peer?.name} (${isSound(peer) ? 'intact' : peer?.state === 'up' ? 'incomplete' : peer?.state})`
      )
      return `${content.cid} on ${states.join(', ')}`
    })
  }

  async settle (): Promise<void> {
    await this.until(async () => await this.unsettled())
  }

  /** Never rejects. A collection fails when its peer is killed, or while a pinned block with links is lost. */
  async #collect (peer: Peer): Promise<void> {
    const { signal } = this.#abort
    const report = await request(peer, '/ipfs/gc?local=true', { method: 'POST', signal }).catch(() => undefined)
    if (!signal.aborted) {
      this.collections[report === undefined || /"error":"[^"]/.test(report) ? 'failed' : 'completed']++
    }
  }

  async #repeat (work: () => Promise<void>): Promise<void> {
    while (!this.#abort.signal.aborted) await Promise.all([work(), sleep(1000)])
  }
}

function isAlive (pid: number): boolean {
  try {
    return process.kill(pid, 0)
  } catch {
    return false
  }
}
