/**
 * Frees large buffers soon after they are dropped. A buffer that was in use for a while is freed only by a full garbage
 * collection, which V8 delays until the heap and the buffers together have doubled.
 */
import { getHeapStatistics, setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'

/** A collection runs once the buffers have grown by this many bytes. */
const maxGrowth = 12 << 20
/** The pause after a collection, as a multiple of its duration. It limits the share of time that collections take. */
const pauseFactor = 3

function loadCollector (): () => void {
  setFlagsFromString('--expose-gc')
  return runInNewContext('gc') as () => void
}

/** Returns a function to call whenever a large buffer has been dropped. */
export function bufferCollector (): () => void {
  let collect: (() => void) | undefined
  let [lowest, pausedUntil] = [Infinity, 0]
  return () => {
    const [size, start] = [getHeapStatistics().external_memory, performance.now()]
    lowest = Math.min(lowest, size)
    if (size - lowest < maxGrowth || start < pausedUntil) return
    collect ??= loadCollector()
    collect()
    const end = performance.now()
    pausedUntil = end + pauseFactor * (end - start)
    lowest = Infinity
  }
}
