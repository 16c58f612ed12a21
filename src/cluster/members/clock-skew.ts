/**
 * Finds wrong clocks. A peer whose clock is ahead would remove pins that have not expired, and take all others for
 * gone.
 */
import type { PeerClock } from '../../monitor/peer-clocks.ts'
import type { PeerContext } from '../components.ts'

type Components = Pick<PeerContext, 'self' | 'consensus' | 'monitor' | 'log'>

/** Ms that a clock may differ from the others. Delays of pings, and their unknown lifetime, can look like less. */
const tolerance = 60_000
const kind = 'clock'

/**
 * The median clock; of two, the one that is behind. Members that are not trusted are ignored, since they may say
 * anything.
 */
function clocksOf (
  { self, consensus: { trust }, monitor }: Components
): { readonly clocks: readonly PeerClock[], readonly middle: number } | undefined {
  const others = monitor.clocks()?.filter(({ peer }) => trust.isTrusted(peer))
  if (others === undefined) return undefined
  const clocks = [...others, { peer: self, ahead: 0 }].toSorted((one, other) => one.ahead - other.ahead)
  return { clocks, middle: clocks[(clocks.length - 1) >> 1]?.ahead ?? 0 }
}

/**
 * Ms that this peer's clock is ahead of most. 0 where it is about right or behind; undefined while it is too early to
 * know.
 */
export function clockLead (components: Components): number | undefined {
  const known = clocksOf(components)
  if (known === undefined) return undefined
  return -known.middle > tolerance ? -known.middle : 0
}

/** Says once whose clock is off, until it is right again. */
export class ClockTeller {
  readonly #components: Components
  #told: ReadonlySet<string> = new Set()

  constructor (components: Components) {
    this.#components = components
  }

  tell (): void {
    const { self, monitor, log } = this.#components
    const { clocks, middle } = clocksOf(this.#components) ?? { clocks: [], middle: 0 }
    const wrong = clocks.filter(({ ahead }) => Math.abs(ahead - middle) > tolerance)
    for (const { peer, ahead } of wrong) {
      if (this.#told.has(peer.toString())) continue
      const off = ahead - middle
      const value = `its clock is ${spoken(Math.abs(off))} ${
        off > 0 ? 'ahead of' : 'behind'
      } the clocks of the other members`
      monitor.raise({ peer, name: kind, value })
      log.warn(
        `${peer.equals(self) ? 'this peer' : peer.toString()}: ${value}.`,
        off > 0 && peer.equals(self)
          ? 'It removes no pin before that has expired for the others. Set the clock.'
          : 'Set the clock there.'
      )
    }
    this.#told = new Set(wrong.map(({ peer }) => peer.toString()))
  }
}

function spoken (ms: number): string {
  const minutes = Math.round(ms / 60_000)
  return minutes < 120
    ? `${minutes} min`
    : minutes < 48 * 60
    ? `${Math.round(minutes / 60)} h`
    : `${Math.round(minutes / 1440)} days`
}
