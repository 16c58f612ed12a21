/**
 * The buzhash chunker, with the same chunk boundaries as Go's boxo. Chunks are 128 to 512 KiB, and a rolling hash over
 * 32 bytes selects the boundaries.
 */
import type { Chunker } from 'ipfs-unixfs-importer/chunker'
import { base64 } from 'multiformats/bases/base64'

/** A file of up to this many bytes has one chunk. */
export const minChunkSize = 128 * 1024
export const maxChunkSize = 512 * 1024
const mask = 2 ** 17 - 1
const windowSize = 32

/** A big-endian 32-bit hash value for each byte, from boxo's chunker/buzhash.go (MIT or Apache-2.0). */
const table = new DataView(
  base64.baseDecode(
    'Yjbn1RAnmwtygYGC3FJlFC/UHj13fvjIg+5ShSyPNjcvBJwaV9+XkZIHFR+bVEgYdO72WCAoymACcdkaJ65Yfuz5+l8jbnHN9DqKLguxM4Ce'
      + 'V5EsiaJs25/PPXGobabxnEnzdjRq7MfwlKnu6pnpy7AXE8YIis/7KWCg+zRKYmx/8ipGbXoapWpxSRZB1FTKgyW4MAtl9WNEf+zK+dDqXsHZ'
      + '09TLXsV0VarpAobtwOcNOp4z5w3B4ePF9jmbQxQKxkkKxV5AMPuOl23VqHRo6vgw72/MHtWlYR9OeN3RGQXyYTkEVmxnuZBaXMx7N7OkS1OJ'
      + 'imuP0p2q2BV1URvkFDz6weeAKaF51A7+2gc4DgLcm+/9LQSQgpm8eDH/UAKoIc52RgHNBJsPQ5lPw8bFpbvaX1AOwV7HmtsZtgwegLm5tSlo'
      + 'rhYkGSVCtAWRpC6da+D2aG7Xprm8J3e04WLOVkJmqtVg/bcEZvgypZWV9sr+6DztVSKNmRK/DihmiWRZB4mv2gKCuqgjZ6NDWRSRsC/xpLFB'
      + 'Bzm2m3BVoC4Osikk/IJSMyfT37B4JmkcYuBpf1AxAfUFk67Z6ydd4A62eFkXzN6XuWYK3QYgLe0iniKpxzW/1jFv5m/HLkwCBt+i1rFcWmnY'
      + 'e0kJyXdFE0RdYTWpdaqFmqm5ZTgAE9H7Y5HCklX9eEo7kbnnTCZjzk1AwHy+nubkUp4Ps2MvlDjZyWgvlKj4/UYRJX7B7Udc49Zg7i2xKvqw'
      + 'AiueSHiGs0DeFIL9yv5Bs7/UpBKw4J25jMGvXVN+VeJf0zRrOLehLL2caCe6cfeL7ow6D1IVBJGw8m3pEiM+Ok7TCeu6oKng/8orWSHuuYk8'
      + 'M4KeiJhwzCojxLnQ66Muo72sTSI7yMRMHo0Dl/kydzV4OwCfDrg3QiYh3HHtAX0DXHYKoVppgUuW4wR/qTyc3mFchvW0MiqlQiVTTQ0uLePM'
      + '/MxLC6wqV/CgbQS8eNc38tH3ZvWnlTy839qFUhO31bzooyjTj18Y2wlCRP5XElMxf6fuSjJPQz/8OdlRs/qOekvun3i7xoKfXANQAv4obCRa'
      + 'tobta/fXCsSYij/gEPrGX+NppFdJyyuE5Tfen/NjIFQPmqqMmzRbxHazHVdL15KRAK1HId5NJ98bBVixhUa352dk35BOWJevV6G9TcQzpiVt'
      + '/fY5mPPx4Fgz4grPJvV/2daQMAtNid9CkGjQHLzPiT7jzEKgRneOGBtnJlx26YGkxIKZHaFwj3KU5uKuYvxEGHCV4bC2BEX4JVqTtH9enPS+'
      + 'hNpx552VgrCb+DXvWR9h4kMyWYVdLeMujY+/D5WzDzgHrVtuTpNO3zzUmQ6QU+JZXEGFfQ'
  ).buffer
)
const hashes = Uint32Array.from({ length: 256 }, (_, byte) => table.getUint32(4 * byte))

const rotate = (state: number): number => (state << 1) | (state >>> 31)

/** Returns the length of the first chunk. `bytes` holds the remaining input, up to `maxChunkSize` bytes. */
function chunkLength (bytes: Uint8Array): number {
  if (bytes.length <= minChunkSize) return bytes.length
  let state = 0
  for (const byte of bytes.subarray(minChunkSize - windowSize, minChunkSize)) {
    state = rotate(state) ^ (hashes[byte] ?? 0)
  }
  let end = minChunkSize
  while (end < bytes.length && (state & mask) !== 0) {
    state = rotate(state) ^ (hashes[bytes[end - windowSize] ?? 0] ?? 0) ^ (hashes[bytes[end] ?? 0] ?? 0)
    end++
  }
  return end
}

/** Creates a buzhash chunker. An empty file yields one empty chunk. */
export const buzhash = (): Chunker =>
  async function* (source) {
    const buffer = new Uint8Array(maxChunkSize)
    let filled = 0
    let chunks = 0
    const cut = (): Uint8Array => {
      const chunk = buffer.slice(0, chunkLength(buffer.subarray(0, filled)))
      buffer.copyWithin(0, chunk.length, filled)
      filled -= chunk.length
      chunks++
      return chunk
    }
    for await (const bytes of source) {
      for (let from = 0; from < bytes.length;) {
        const part = bytes.subarray(from, from + maxChunkSize - filled)
        buffer.set(part, filled)
        filled += part.length
        from += part.length
        if (filled === maxChunkSize) yield cut()
      }
    }
    while (filled > 0 || chunks === 0) yield cut()
  }
