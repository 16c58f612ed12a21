/** Parses bandwidth limits: `1MB`, `500 kB/s`, `8Mbit/s`, `8Mbps`, `off`. */
import { readSize, sizeProblem } from './size.ts'

/** The lowest limit in bytes per second. Below it, a few concurrent transfers of 1 MiB blocks run into timeouts. */
const minRate = 100_000

/** Explains why `readRate` refuses a value. */
export const rateRule = (value: unknown): string =>
  (typeof value === 'string' ? sizeProblem(value) : undefined)
    ?? 'must be "off" or at least 100kB/s, such as 1MB/s or 8Mbit/s. Slower transfers would time out'

/** Returns the limit in bytes per second, 0 for none, or undefined if it is invalid or too low. */
export function readRate (value: unknown): number | undefined {
  const rate = typeof value === 'string' ? parse(value.trim()) : value
  return typeof rate === 'number' && Number.isSafeInteger(rate) && (rate === 0 || rate >= minRate) ? rate : undefined
}

function parse (text: string): number | undefined {
  if (/^(?:off|0|)$/i.test(text)) return 0
  const bits = /(?:[bB]its?(?:\/s)?|bps|(?<=[KMG])b\/s)$/
  const size = readSize(text.replace(bits, '').replace(/(?:\/|(?<=B)p)s$/, ''))
  // A fraction such as `0.5` rounds down to 0, which would turn the limit off. Treat it as invalid instead.
  return size === undefined ? undefined : Math.floor(size / (bits.test(text) ? 8 : 1)) || undefined
}

/** Formats a limit in a form that `readRate` accepts. */
export const rateText = (rate: number): string =>
  rate === 0
    ? 'off'
    : rate < 1e6
    ? `${Number((rate / 1e3).toFixed(1))} kB/s`
    : `${Number((rate / 1e6).toFixed(2))} MB/s`
