/**
 * Keeps the node connected to the DHT. Besides the configured bootstrappers, it dials DHT servers that it knew in an
 * earlier run, so that it still joins when the bootstrappers are gone.
 */
import type { Multiaddr } from '@multiformats/multiaddr'
import { multiaddr } from '@multiformats/multiaddr'
import { pauseFor } from '../../../src/async/signals.ts'
import type { Clock, Logger } from '../../../src/component.ts'
import { errorText, timeSince } from '../../../src/component.ts'

/** The stored addresses of DHT servers, one per line. */
export interface SavedServers {
  readonly read: () => Promise<string>
  readonly write: (text: string) => Promise<void>
}

export interface BootstrapComponents {
  /** Returns one address of each connected DHT server. */
  readonly servers: () => Promise<readonly Multiaddr[]>
  readonly dial: (address: Multiaddr, signal: AbortSignal) => Promise<unknown>
  readonly saved: SavedServers
  readonly clock: Clock
  readonly log: Logger
}

/** The node dials again while it has fewer connected DHT servers than this. */
const minServers = 4
const maxSaved = 20
/** Intervals in ms. */
const checkInterval = 30_000
const saveInterval = 3_600_000

function parseSaved (text: string): Multiaddr[] {
  return text.split('\n', maxSaved).filter((line) => line !== '').flatMap((line) => {
    try {
      return [multiaddr(line)]
    } catch {
      return []
    }
  })
}

/** Runs until the signal aborts. Never rejects. */
export async function stayConnected (
  { servers, dial, saved, clock, log }: BootstrapComponents,
  bootstrappers: readonly Multiaddr[],
  signal: AbortSignal
): Promise<void> {
  // Without bootstrappers, the operator does not want the node to dial strangers on its own.
  if (bootstrappers.length === 0) return
  let known = parseSaved(await saved.read().catch(() => ''))
  let savedAt = -Infinity
  let isCutOff = false
  const check = async (): Promise<void> => {
    const connected = await servers()
    if (connected.length >= minServers && timeSince(clock, savedAt) >= saveInterval) {
      known = connected.slice(0, maxSaved)
      savedAt = clock.now()
      await saved.write(known.map((address) => `${address.toString()}\n`).join(''))
    }
    if (connected.length >= minServers) return
    const dials = await Promise.allSettled(
      [...bootstrappers, ...known].map(async (address) => await dial(address, signal))
    )
    const wasCutOff = isCutOff
    isCutOff = connected.length === 0 && dials.every(({ status }) => status === 'rejected')
    if (signal.aborted || isCutOff === wasCutOff) return
    if (isCutOff) log.warn('cannot join the public DHT: no peer in ipfs_connector.helia.bootstrap is reachable')
    else log.info('joined the public DHT')
  }
  while (!signal.aborted) {
    await check().catch((error: unknown) => log.warn('failed to save the known DHT servers: %s', errorText(error)))
    await pauseFor(clock, checkInterval, signal)
  }
}
