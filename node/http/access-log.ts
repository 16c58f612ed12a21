/** Formats access log lines in Apache's Common Log Format. */
import type { IncomingMessage, ServerResponse } from 'node:http'

const months = ['Jan', 'Feb', 'Mar', 'Apr', 'May', 'Jun', 'Jul', 'Aug', 'Sep', 'Oct', 'Nov', 'Dec'] as const
const two = (value: number): string => String(value).padStart(2, '0')

/** Formats a date as `22/Nov/2026:20:16:54 +0000`. */
const timestamp = (date: Date): string =>
  `${two(date.getUTCDate())}/${months[date.getUTCMonth()]}/${date.getUTCFullYear()}:${two(date.getUTCHours())}:${
    two(date.getUTCMinutes())
  }:${two(date.getUTCSeconds())} +0000`

/** Returns the user name from Basic credentials, or `-`. Omits the password and shortens a scoped token to its ID. */
function userOf (authorization: string | undefined): string {
  const [, encoded] = /^basic\s+(\S+)$/i.exec(authorization ?? '') ?? []
  if (encoded === undefined) return '-'
  const user = Buffer.from(encoded, 'base64').toString().split(':')[0]?.replaceAll(/[^\x21-\x7e]/g, '').replace(
    /^(pwt_[0-9a-f]{0,16}).*/,
    '$1'
  ) ?? ''
  return user === '' ? '-' : user
}

const unprintable = /[^\x20-\x7e]|["\\]/
const printable = (text: string): string =>
  !unprintable.test(text) ? text : text.replaceAll(/["\\]/g, '\\$&').replaceAll(/[^\x20-\x7e]/g, '?')

const maxLoggedUrl = 8192

/**
 * Redacts the secrets in a request URL for logging: private links, content tickets, and the value of the `ipfs` CLI's
 * `--api-auth` option.
 */
export const redactUrl = (url = ''): string =>
  url.replaceAll(/pwl(?:_|%5f)[\w%]*/gi, 'pwl_hidden').replaceAll(
    /([?&][^=&]*)=[^&]*/g,
    (pair, name: string) => /^.(?:api(?:-|%2d)auth|ticket)$/i.test(name) ? `${name}=hidden` : pair
  ).slice(0, maxLoggedUrl)

/** Formats one access log line. `bytes` is the size of the response body as sent. */
export const accessLine = (
  incoming: IncomingMessage,
  outgoing: ServerResponse,
  bytes: number,
  now: number,
  remote: string
): string =>
  `${remote} - ${userOf(incoming.headers.authorization)} [${timestamp(new Date(now))}] "${
    printable(`${incoming.method} ${redactUrl(incoming.url)} HTTP/${incoming.httpVersion}`)
  }" ${outgoing.statusCode} ${bytes}`
