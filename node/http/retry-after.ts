/**
 * Returns the delay in ms that a `Retry-After` or `X-RateLimit-Reset` header asks for, but at least one second. Returns
 * undefined if the value is invalid. A number of seconds that amounts to several years is taken as a Unix time.
 */
export function retryAfter (header: string, now: number): number | undefined {
  if (header === '') return undefined
  const seconds = Number(header)
  const ms = Number.isNaN(seconds) ? Date.parse(header) - now : seconds * 1000 - (seconds > 1e8 ? now : 0)
  return Number.isNaN(ms) ? undefined : Math.max(ms, 1000)
}
