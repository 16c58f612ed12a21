/** Progress bars on a terminal's stderr. */
import { formatCount } from '../../../../src/base/encoding/counts.ts'
import type { JsonObject } from '../../../../src/base/encoding/go/json.ts'
import { asObject, asText } from '../../../../src/base/encoding/go/json.ts'
import type { Progress } from '../../../client/context.ts'
import { humanBytes } from '../format/humanize.ts'

const interval = 100
const width = 24
const clearLine = '\r\u001b[K'
/** Draws a bar such as `[####....]` for a fraction from 0 to 1. */
const drawBar = (done: number): string => `[${'#'.repeat(Math.floor(done * width)).padEnd(width, '.')}]`

/** Returns true if both stdout and stderr are terminals. */
export const isInteractive = (): boolean => process.stdout.isTTY && process.stderr.isTTY

/** Creates an upload progress bar. `total` is the size in bytes, if known. */
export function progressBar (
  total: number | undefined,
  write: (text: string) => void,
  now: () => number = performance.now.bind(performance)
): Progress {
  const begin = now()
  let last = 0
  let isShown = false
  return {
    update: (bytes) => {
      if (now() - last < interval) return
      last = now()
      isShown = true
      const rate = `${humanBytes(bytes / Math.max(0.001, (last - begin) / 1000))}/s`
      // Cap at the total, because the request body is slightly larger than its files.
      const sent = Math.min(bytes, total ?? Infinity)
      const done = total === undefined || total === 0 ? undefined : sent / total
      write(
        `${clearLine}${humanBytes(sent)}${total === undefined ? '' : ` / ${humanBytes(total)}`} ${
          done === undefined ? '' : `${drawBar(done)} ${Math.floor(done * 100)}% `
        }${rate}`
      )
    },
    clear: () => {
      if (isShown) write(clearLine)
      isShown = false
    }
  }
}

/** Creates the progress bar of an upload. Returns undefined without a terminal, with `isQuiet`, or for 0 bytes. */
export const uploadBar = (
  total: number | undefined,
  write: (text: string) => void,
  isQuiet = false
): Progress | undefined => isInteractive() && !isQuiet && total !== 0 ? progressBar(total, write) : undefined

/** Creates a progress bar that shows the completed items, the rate and the remaining time. */
export function countBar (
  total: number,
  write: (text: string) => void,
  now: () => number = performance.now.bind(performance)
): Progress {
  const begin = now()
  let last = -Infinity
  return {
    update: (count) => {
      if (now() - last < interval && count < total) return
      last = now()
      const rate = count / Math.max(0.001, (last - begin) / 1000)
      write(
        `${clearLine}${drawBar(count / total)} ${formatCount(count)} of ${formatCount(total)}, ${
          formatCount(Math.round(rate))
        }/s, ${timeLeft((total - count) / Math.max(rate, 1e-6))} left`
      )
    },
    clear: () => {
      if (last > -Infinity) write(clearLine)
    }
  }
}

/** Creates a status line that each update overwrites. */
export const statusLine = (
  write: (text: string) => void
): { readonly update: (text: string) => void, readonly clear: () => void } => ({
  update: (text) => {
    write(`${clearLine}${text}`)
  },
  clear: () => {
    write(clearLine)
  }
})

const timeLeft = (seconds: number): string =>
  seconds < 90
    ? `${Math.ceil(seconds)} s`
    : seconds < 5400
    ? `${Math.round(seconds / 60)} min`
    : `${Math.round(seconds / 3600)} h`

export interface WaitProgress {
  /** Redraws the bar from the latest pin status. */
  readonly update: (status: JsonObject) => void
  readonly clear: () => void
}

/**
 * Creates a progress bar that shows how many peers have reached the target status. `limit` is the number of peers to
 * wait for, or 0 for all.
 */
export function waitBar (
  target: 'pinned' | 'unpinned',
  limit: number,
  write: (text: string) => void,
  now: () => number = performance.now.bind(performance)
): WaitProgress {
  const begin = now()
  return {
    update: (status) => {
      const words = Object.values(asObject(status['peer_map'] ?? {}, 'peer_map')).map((info) =>
        asText(asObject(info, 'peer_map')['status'], 'status')
      )
      const wanted = target === 'pinned'
        ? Math.max(0, limit) || words.filter((word) => word !== 'remote').length
        : Math.min(limit > 0 ? limit : Infinity, words.length)
      const reached = words.filter((word) => word === target).length
      // A full bar would promise success, although the check of the copies that follows can still fail.
      if (reached >= wanted) return
      const others = [...new Set(words.filter((word) => word !== target && word !== 'remote'))].map((word) =>
        `${words.filter((each) => each === word).length} ${word}`
      )
      write(
        `${clearLine}${drawBar(reached / wanted)} ${
          [`${reached} of ${wanted} ${target}`, ...others, `${Math.floor((now() - begin) / 1000)} s`].join(', ')
        }`
      )
    },
    clear: () => {
      write(clearLine)
    }
  }
}
