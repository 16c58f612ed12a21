/** Watches the life of a page: when the network may be back, when timers are slowed down, and when the page closes. */
import type { Startable } from '../src/component.ts'

export interface LifeListener {
  /** The page is visible again, woken up, or online. It is time to look for members. */
  readonly woken: () => void
  /**
   * Called when the page is hidden or shown. Hidden pages run timers once a minute at best. A page that closes is
   * hidden first, so `true` comes only once the page has lived on for a moment.
   */
  readonly hidden: (isHidden: boolean) => void
  /** The page closes for good. Only work that begins at once is still done. */
  readonly closing?: (() => void) | undefined
}

/** Ms between two ticks. Only a stalled or frozen page has a gap of more than `stall` ms. */
const tick = 5_000
const stall = 15_000
/** A page that still runs this many ms after it was hidden is not closing. */
const moment = 1_500

export function watchLife (listener: LifeListener): Startable {
  const abort = new AbortController()
  const isHidden = (): boolean => typeof document !== 'undefined' && document.visibilityState === 'hidden'
  let timer: ReturnType<typeof setInterval> | undefined
  let telling: ReturnType<typeof setTimeout> | undefined
  const tell = (): void => {
    clearTimeout(telling)
    if (isHidden()) {
      telling = setTimeout(() => {
        listener.hidden(true)
      }, moment)
    } else listener.hidden(false)
  }
  return {
    start: async () => {
      const { signal } = abort
      // The time of day, because other clocks stand still while the machine sleeps.
      let last = Date.now()
      timer = setInterval(() => {
        const now = Date.now()
        if (now - last > stall && !isHidden()) listener.woken()
        last = now
      }, tick)
      for (const type of ['online', 'pageshow'] as const) {
        globalThis.addEventListener(type, () => {
          listener.woken()
        }, { signal })
      }
      // A `persisted` page is not closed, but frozen in the back/forward cache.
      globalThis.addEventListener('pagehide', ({ persisted }) => {
        if (!persisted) listener.closing?.()
      }, { signal })
      if (typeof document === 'undefined') return
      document.addEventListener('resume', () => {
        listener.woken()
      }, { signal })
      document.addEventListener('visibilitychange', () => {
        tell()
        if (!isHidden()) listener.woken()
      }, { signal })
      tell()
    },
    stop: async () => {
      abort.abort()
      clearInterval(timer)
      clearTimeout(telling)
    }
  }
}
