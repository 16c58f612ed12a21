/**
 * Preloaded into every program of an aging cluster. It adds the number of ms in the file CLOCK_OFFSET_FILE to the date.
 * At SIGUSR2, it reads the file again, and moves the date, the monotonic clock and the long timers forward, as if the
 * machine had been suspended. This is how the periods that have no setting end, such as the 30 days of the bin.
 */
import { readFileSync } from 'node:fs'

/** Shorter timers keep their real duration, because they include the timeouts of running requests. */
const longTimer = 600_000
/** The long timers wait for this many ms, because their tasks delete nothing until the peers have compared clocks. */
const clockCheckTime = 7000

const readOffset = (): number => Number(readFileSync(process.env['CLOCK_OFFSET_FILE'] ?? '', 'utf8'))
const firstOffset = readOffset()
let offset = firstOffset

const [realDate, realMonotonic] = [Date.now, performance.now.bind(performance)]
Date.now = () => realDate() + offset
performance.now = () => realMonotonic() + offset - firstOffset

const real = { setTimeout, clearTimeout }
const longTimers = new Map<NodeJS.Timeout, () => void>()

Object.assign(globalThis, {
  setTimeout: (callback: (...args: unknown[]) => void, delay = 0, ...args: unknown[]) => {
    if (delay < longTimer) return real.setTimeout(callback, delay, ...args)
    const fire = (): void => {
      clearTimeout(timer)
      callback(...args)
    }
    const timer = real.setTimeout(fire, delay)
    longTimers.set(timer, fire)
    return timer
  },
  clearTimeout: (timer: NodeJS.Timeout) => {
    longTimers.delete(timer)
    real.clearTimeout(timer)
  }
})

process.on('SIGUSR2', () => {
  offset = readOffset()
  // The clock moves by a month, which is longer than any timer.
  for (const timer of longTimers.keys()) real.setTimeout(() => longTimers.get(timer)?.(), clockCheckTime).unref()
})
