/**
 * Chunkers by name: `size-N`, `rabin`, `rabin-avg`, `rabin-min-avg-max`, `buzhash`. Error messages match the Go
 * implementation.
 */
import type { Chunker } from 'ipfs-unixfs-importer/chunker'
import { fixedSize } from 'ipfs-unixfs-importer/chunker'
import { buzhash, minChunkSize } from './buzhash.ts'
import { rabin } from './rabin.ts'

/** Maximum chunk size in bytes. It leaves space for the node encoding within a 2 MiB block. */
const maxChunkSize = 2 * 1024 * 1024 - 256
const defaultChunkSize = 256 * 1024

/** The chunker is unknown, or its sizes are not allowed. */
class ChunkerError extends Error {
  override name = 'ChunkerError'
}

const parseSize = (text: string): number => {
  if (!/^\d{1,12}$/.test(text)) throw new ChunkerError(`strconv.Atoi: parsing ${JSON.stringify(text)}: invalid syntax`)
  return Number(text)
}

function sized (text: string): Chunker {
  const chunkSize = parseSize(text)
  if (chunkSize === 0) throw new ChunkerError('chunker size must be greater than 0')
  if (chunkSize > maxChunkSize) {
    throw new ChunkerError(`chunker parameters may not exceed the maximum chunk size of ${maxChunkSize}`)
  }
  return fixedSize({ chunkSize })
}

/**
 * Parses the parameters of the rabin chunker. If only the average size is given, the minimum is a third of the average
 * and the maximum is 1.5 times the average, as in the Go implementation.
 */
function parseRabin (parts: readonly string[]): Chunker {
  const numbers = parts.map((part) => parseSize(part.split(':').at(-1) ?? ''))
  const [first = defaultChunkSize, average = first, max = Math.floor(average * 3 / 2)] = numbers
  const min = numbers.length < 2 ? Math.floor(first / 3) : first
  if (numbers.length === 2 || numbers.length > 3) {
    throw new ChunkerError('incorrect format (expected "rabin" "rabin-[avg]" or "rabin-[min]-[avg]-[max]"')
  }
  if (min < 16) throw new ChunkerError('rabin min must be greater than 16')
  if (min >= average || average >= max) {
    throw new ChunkerError(
      'incorrect format: rabin-min must be smaller than rabin-avg, and rabin-avg smaller than rabin-max'
    )
  }
  if (max > maxChunkSize) {
    throw new ChunkerError(`chunker parameters may not exceed the maximum chunk size of ${maxChunkSize}`)
  }
  return rabin({ min, average, max })
}

/** Returns the chunker for a name. Throws ChunkerError if the name is invalid. */
export function chunkerNamed (name: string): Chunker {
  if (name === '' || name === 'default') return fixedSize({ chunkSize: defaultChunkSize })
  const [kind = '', ...rest] = name.split('-')
  if (kind === 'size' && rest.length === 1) return sized(rest[0] ?? '')
  if (kind === 'rabin') return parseRabin(rest)
  if (name === 'buzhash') return buzhash()
  throw new ChunkerError(`unrecognized chunker option: ${name}`)
}

/**
 * Returns the size in bytes of the largest file that always fits in one chunk. Returns undefined for the
 * rabin chunker. `name` must be a valid chunker name.
 */
export function chunkSizeOf (name: string): number | undefined {
  if (name === '' || name === 'default') return defaultChunkSize
  if (name === 'buzhash') return minChunkSize
  return name.startsWith('size-') ? Number(name.slice('size-'.length)) : undefined
}
