/**
 * Runs IPFS garbage collection on each peer in turn. Reports are streamed in parts, because they can list millions of
 * blocks.
 */
import { Channel } from '../../base/async/bounded-queue.ts'
import { anySignal } from '../../base/async/signals.ts'
import { errorText } from '../../base/component.ts'
import type { RepoGcKey } from '../../model/blocks/connector.ts'
import { packKeys, unpackKeys, wholeReports } from '../../network/rpc/gc-report.ts'
import type { RepoGc } from '../../network/rpc/methods.ts'
import type { PeerContext } from '../components.ts'
import { isAuthorizationError } from '../errors.ts'
import type { RepoGcOptions } from '../types.ts'

type Components = Pick<
  PeerContext,
  'self' | 'options' | 'connector' | 'freshness' | 'consensus' | 'monitor' | 'rpc' | 'log'
>

/** Number of removed CIDs in each part of a garbage collection report. */
const partKeys = 1000

type Waiting = Channel<readonly RepoGcKey[] | Uint8Array>

/**
 * Reads all garbage collection results from `keys`, and queues them in batches. If earlier batches are still waiting to
 * be read, new batches are packed into bytes to save memory.
 */
async function takeAll (keys: AsyncIterable<RepoGcKey>, waiting: Waiting): Promise<void> {
  let pushed = 0
  let batch: RepoGcKey[] = []
  const push = async (): Promise<void> => {
    if (batch.length > 0) await waiting.push(waiting.taken === pushed++ ? batch : packKeys(batch))
    batch = []
  }
  try {
    for await (const key of keys) {
      batch.push(key)
      if (batch.length === partKeys) await push()
    }
    await push()
    waiting.end()
  } catch (error) {
    await push()
    waiting.end(error)
  }
}

/**
 * Runs garbage collection on the local IPFS node, and yields the report in parts. The last part carries the error, if
 * any. Kubo blocks all pin and add operations until its response has been read, so the response is read at full speed
 * even if the caller is slow.
 */
export async function* repoGcHere (
  { self, options: { peername }, connector, freshness }: Pick<
    Components,
    'self' | 'options' | 'connector' | 'freshness'
  >,
  { signal, force }: Omit<RepoGcOptions, 'local'> = {}
): AsyncGenerator<RepoGc, void> {
  const part = (keys: readonly RepoGcKey[], error = ''): RepoGc => ({ peer: self, peerName: peername, keys, error })
  // The changes that are still arriving may pin stored content.
  await freshness.require('collect', { signal })
  const closed = new AbortController()
  const waiting: Waiting = new Channel(Infinity)
  const either = anySignal([signal, closed.signal])
  const taking = takeAll(connector.repoGc({ signal: either, force }), waiting)
  try {
    for await (const keys of waiting) yield part(keys instanceof Uint8Array ? unpackKeys(keys) : keys)
    yield part([])
  } catch (error) {
    yield part([], errorText(error))
  } finally {
    closed.abort(new Error('the report stream was closed'))
    await taking
    either.clear()
  }
}

/**
 * Runs garbage collection on every peer, or only locally. The parts of one peer are consecutive, and the last part
 * carries that peer's error, if any. There is no timeout, because garbage collection can take hours.
 */
export async function* repoGcParts (
  components: Components,
  { local = false, force, signal }: RepoGcOptions = {}
): AsyncGenerator<RepoGc, void> {
  const { self, consensus, monitor, rpc, log } = components
  const members = local ? [self] : await consensus.peerset.peers()
  // Sort the peers by ID, as the Go implementation does in its response.
  for (const peer of members.toSorted((a, b) => a.toString() < b.toString() ? -1 : 1)) {
    signal?.throwIfAborted()
    try {
      for await (
        const report of peer.equals(self)
          ? repoGcHere(components, { signal, force })
          : rpc.stream(peer, 'Cluster.RepoGCLocal', [force === true ? { force } : {}], { signal })
      ) yield { ...report, peer }
    } catch (error) {
      if (isAuthorizationError(error)) continue
      log.warn(`garbage collection on ${peer.toString()} failed:`, errorText(error))
      yield { peer, peerName: monitor.latestPing(peer)?.peerName ?? '', keys: [], error: errorText(error) }
    }
  }
}

/** Like `repoGcParts`, but returns the complete reports at the end. */
export const repoGc = async (components: Components, options?: RepoGcOptions): Promise<ReadonlyMap<string, RepoGc>> =>
  await wholeReports(repoGcParts(components, options))
