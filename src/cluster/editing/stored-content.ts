/** Finds out which peers still store the blocks of content that is no longer pinned. */
import type { PeerId } from '@libp2p/interface'
import { forEachConcurrently } from '../../async/concurrently.ts'
import { Mutex } from '../../async/mutex.ts'
import { within } from '../../async/signals.ts'
import { shuffled } from '../../collections/shuffle.ts'
import type { AbortOptions } from '../../component.ts'
import { errorText } from '../../component.ts'
import { checkDag, hashingReader } from '../../ipfs/dag/check-dag.ts'
import type { IpfsConnector } from '../../ipfs/ipfs.ts'
import type { ContentState } from '../../pin/editing.ts'
import { contentStates } from '../../pin/editing.ts'
import type { Pin } from '../../pin/pin.ts'
import { isEverywhere, pinWith } from '../../pin/pin.ts'
import type { DagRoot } from '../../rpc/methods.ts'
import { responseTimeout } from '../../rpc/rpc.ts'
import { timedCall } from '../../rpc/timed-call.ts'
import type { PeerContext } from '../components.ts'
import { maxServers } from '../holders/holders.ts'

const rootsPerRequest = 100
const concurrency = 8

async function isStored (connector: IpfsConnector, root: DagRoot, abort: AbortOptions): Promise<boolean> {
  return await connector.isWhole?.({ ...pinWith(root.cid), ...root }, { ...abort, onBytes: () => {} })
    ?? await checkDag(root, hashingReader(connector), abort) === undefined
}

/** Checks the local IPFS node without fetching. Roots that are not checked in time stay `unknown`. */
export async function localContent (
  { connector, clock, log }: Pick<PeerContext, 'connector' | 'clock' | 'log'>,
  roots: readonly DagRoot[],
  options: AbortOptions
): Promise<readonly ContentState[]> {
  const states = roots.map((): ContentState => 'unknown')
  const failed = (error: unknown): void => log.debug('failed to check for stored content:', errorText(error))
  await within(clock, responseTimeout * 2 / 3, options, async (limited) => {
    // Check all root blocks first, so that a few large DAGs do not use up the time of the others.
    for (const isFirst of [true, false]) {
      await forEachConcurrently(roots.entries(), concurrency, async ([at, root]) => {
        if (states[at] !== 'unknown' || limited.signal?.aborted === true) return
        await isStored(connector, isFirst ? { ...root, maxDepth: 0 } : root, limited).then((isThere) => {
          if (!isThere) states[at] = 'missing'
          else if (!isFirst || root.maxDepth === 0) states[at] = 'present'
        }, failed)
      })
    }
  }).catch(failed)
  return [...states]
}

export interface Copy {
  readonly peer: PeerId
  readonly isOnline: boolean
  state: ContentState
}

type Components = Pick<PeerContext, 'monitor' | 'rpc' | 'clock' | 'log' | 'random'>

/** Serves one request. A peer that fails to respond, such as a Go peer, is not queried again during that request. */
export class ContentQueries {
  readonly #components: Components
  readonly #failed = new Set<string>()
  readonly #mutex = new Mutex()

  constructor (components: Components) {
    this.#components = components
  }

  /** Returns the state of the copy of each former holder. */
  async copies (pins: readonly Pin[], options: AbortOptions): Promise<ReadonlyMap<Pin, readonly Copy[]>> {
    const { monitor, random } = this.#components
    const pings = monitor.latestValid('ping').map(({ peer }) => peer)
    const servers = shuffled(pings.filter((peer) => monitor.latestPing(peer)?.light !== true), random)
    const online = new Set(pings.map(String))
    const copies = new Map(pins.map((pin) => [
      pin,
      (isEverywhere(pin) ? servers.slice(0, maxServers) : pin.allocations).map((peer): Copy => ({
        peer,
        isOnline: online.has(peer.toString()),
        state: 'unknown'
      }))
    ]))
    const queries = [...copies].flatMap(([pin, each]) => each.flatMap((copy) => copy.isOnline ? { pin, copy } : []))
    const byPeer = Map.groupBy(queries, ({ copy }) => copy.peer.toString())
    await this.#mutex.run(async () => {
      await forEachConcurrently(byPeer.values(), maxServers, async (each) => await this.#query(each, options))
    })
    return copies
  }

  async #query (queries: ReadonlyArray<{ pin: Pin, copy: Copy }>, options: AbortOptions): Promise<void> {
    const peer = queries[0]?.copy.peer
    for (let at = 0; peer && at < queries.length && !this.#failed.has(peer.toString()); at += rootsPerRequest) {
      const batch = queries.slice(at, at + rootsPerRequest)
      const roots = batch.map(({ pin: { cid, maxDepth } }) => ({ cid, maxDepth }))
      try {
        const states = await timedCall(this.#components, peer, 'IPFSConnector.HasContent', roots, options)
        for (const [index, { copy }] of batch.entries()) {
          copy.state = contentStates.find((state) => state === states[index]) ?? 'unknown'
        }
      } catch (error) {
        options.signal?.throwIfAborted()
        this.#components.log.debug('content request to %s failed: %s', peer, errorText(error))
        this.#failed.add(peer.toString())
      }
    }
  }
}
