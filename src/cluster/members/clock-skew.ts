/**
 * Detects clock skew. A peer whose clock is ahead would remove unexpired pins, and consider all other peers offline.
 */
import type { PeerId } from '@libp2p/interface'
import type { PeerClock } from '../../network/monitor/peer-clocks.ts'
import type { PeerContext } from '../components.ts'

type Components = Pick<PeerContext, 'self' | 'consensus' | 'monitor' | 'log'>

/**
 * Clock differences of up to this many ms are ignored. Clocks are estimated from pings, so a small difference may be
 * due to network latency or to a ping whose TTL is unknown.
 */
const tolerance = 60_000
const kind = 'clock'

/**
 * Returns the peers' clock offsets and their median. For an even number of peers, the median is the lower middle value.
 * Untrusted peers are ignored, because they could report a false time.
 */
function clocksOf (
  { self, consensus: { trust }, monitor }: Omit<Components, 'log'>
): { readonly clocks: readonly PeerClock[], readonly median: number } | undefined {
  const others = monitor.clocks()?.filter(({ peer }) => trust.isTrusted(peer))
  if (others === undefined) return undefined
  const clocks = [...others, { peer: self, ahead: 0 }].toSorted((one, other) => one.ahead - other.ahead)
  return { clocks, median: clocks[(clocks.length - 1) >> 1]?.ahead ?? 0 }
}

/**
 * Returns how many ms this peer's clock is ahead of the median of all clocks. Returns 0 if the clock is behind or
 * within the tolerance, and undefined if the other clocks are not known yet.
 */
export function clockLead (components: Components): number | undefined {
  const known = clocksOf(components)
  if (known === undefined) return undefined
  return -known.median > tolerance ? -known.median : 0
}

/**
 * Returns the trusted peers whose clocks agree with this peer's clock. Returns an empty list if this peer's clock is
 * ahead of the median by more than the tolerance.
 */
export function agreeingPeers (components: Components): readonly PeerId[] {
  const { clocks, median } = clocksOf(components) ?? { clocks: [], median: 0 }
  if (-median > tolerance) return []
  return clocks.flatMap(({ peer, ahead }) => Math.abs(ahead) <= tolerance && !peer.equals(components.self) ? peer : [])
}

/** Returns the peers whose clocks are wrong, with their offsets from the median. */
export function wrongClocks (components: Omit<Components, 'log'>): readonly PeerClock[] {
  const { clocks, median } = clocksOf(components) ?? { clocks: [], median: 0 }
  return clocks.map(({ peer, ahead }) => ({ peer, ahead: ahead - median }))
    .filter(({ ahead }) => Math.abs(ahead) > tolerance)
}

/**
 * Reports peers whose clocks are wrong. Each peer is reported only once, unless its clock is corrected and later goes
 * wrong again.
 */
export class ClockSkewReporter {
  readonly #components: Components
  #reported: ReadonlySet<string> = new Set()

  constructor (components: Components) {
    this.#components = components
  }

  report (): void {
    const { self, monitor, log } = this.#components
    const wrong = wrongClocks(this.#components)
    for (const { peer, ahead: off } of wrong) {
      if (this.#reported.has(peer.toString())) continue
      const value = `its clock is ${formatDuration(Math.abs(off))} ${
        off > 0 ? 'ahead of' : 'behind'
      } the clocks of the other machines`
      monitor.raise({ peer, name: kind, value })
      log.warn(
        `${peer.equals(self) ? 'this peer' : peer.toString()}: ${value}.`,
        off > 0 && peer.equals(self)
          ? 'Correct the system clock. Until then, this peer removes no expired pins.'
          : 'Correct its system clock.'
      )
    }
    this.#reported = new Set(wrong.map(({ peer }) => peer.toString()))
  }
}

function formatDuration (ms: number): string {
  const minutes = Math.round(ms / 60_000)
  return minutes < 120
    ? `${minutes} min`
    : minutes < 48 * 60
    ? `${Math.round(minutes / 60)} h`
    : `${Math.round(minutes / 1440)} days`
}
