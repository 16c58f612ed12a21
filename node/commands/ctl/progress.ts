/** Progress bars on a terminal's stderr. */
import type { JsonObject } from '../../../src/encoding/go/json.ts'
import { asObject, asText } from '../../../src/encoding/go/json.ts'
import { formatCount, humanBytes } from './format/humanize.ts'

const interval = 100
const width = 24
const clearLine = '\r\u001b[K'
/** `[####....]`; `done` from 0 to 1. */
const drawn = (done: number): string => `[${'#'.repeat(Math.floor(done * width)).padEnd(width, '.')}]`

/** A person looks on: what is printed goes to a terminal, and so does the bar. */
export const isWatched = (): boolean => process.stdout.isTTY && process.stderr.isTTY

export interface Progress {
  readonly update: (bytes: number) => void
  /** Takes the bar away while something else is printed. */
  readonly clear: () => void
}

/** `total` in bytes, when it is known. */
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
      // The body has a few bytes more than its files.
      const done = total === undefined || total === 0 ? undefined : Math.min(1, bytes / total)
      write(
        `${clearLine}${humanBytes(bytes)}${total === undefined ? '' : ` / ${humanBytes(total)}`} ${
          done === undefined ? '' : `${drawn(done)} ${Math.floor(done * 100)}% `
        }${rate}`
      )
    },
    clear: () => {
      if (isShown) write(clearLine)
      isShown = false
    }
  }
}

/** How many of a list are done, how fast, and how long the rest will take. */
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
        `${clearLine}${drawn(count / total)} ${formatCount(count)} of ${formatCount(total)}, ${
          formatCount(Math.round(rate))
        }/s, ${timeLeft((total - count) / Math.max(rate, 1e-6))} left`
      )
    },
    clear: () => {
      if (last > -Infinity) write(clearLine)
    }
  }
}

/** One line that is written over. */
export const lineOf = (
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
  /** One more answer about the pin. */
  readonly update: (status: JsonObject) => void
  readonly clear: () => void
}

/** How many peers have got there, of those that are waited for; `limit` as for the wait. */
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
      const wanted = limit > 0
        ? Math.min(limit, words.length)
        : words.filter((word) => target === 'unpinned' || word !== 'remote').length
      const reached = Math.min(wanted, words.filter((word) => word === target).length)
      const others = [...new Set(words.filter((word) => word !== target && word !== 'remote'))].map((word) =>
        `${words.filter((each) => each === word).length} ${word}`
      )
      write(
        `${clearLine}${drawn(wanted === 0 ? 1 : reached / wanted)} ${
          [`${reached} of ${wanted} ${target}`, ...others, `${Math.floor((now() - begin) / 1000)} s`].join(', ')
        }`
      )
    },
    clear: () => {
      write(clearLine)
    }
  }
}
