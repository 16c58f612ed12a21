/** Lines of Apache's Common Log Format. */
import type { IncomingMessage, ServerResponse } from 'node:http'

const months = ['Jan', 'Feb', 'Mar', 'Apr', 'May', 'Jun', 'Jul', 'Aug', 'Sep', 'Oct', 'Nov', 'Dec'] as const
const two = (value: number): string => String(value).padStart(2, '0')

/** `22/Nov/2026:20:16:54 +0000` */
const timestamp = (date: Date): string =>
  `${two(date.getUTCDate())}/${months[date.getUTCMonth()]}/${date.getUTCFullYear()}:${two(date.getUTCHours())}:${
    two(date.getUTCMinutes())
  }:${two(date.getUTCSeconds())} +0000`

/** User name of Basic credentials, or `-`; never the password, and of a scoped token only its ID. */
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

/** The address of a request as logs may have it: the `ipfs` program writes the secret of `--api-auth` into it, too. */
export const shownUrl = (url = ''): string =>
  url.replaceAll(
    /([?&][^=&]*)=[^&]*/g,
    (pair, name: string) => /^.api(?:-|%2d)auth$/i.test(name) ? `${name}=hidden` : pair
  ).slice(0, maxLoggedUrl)

/** One line; `bytes` of the body as sent. */
export const accessLine = (
  incoming: IncomingMessage,
  outgoing: ServerResponse,
  bytes: number,
  now: number,
  remote: string
): string =>
  `${remote} - ${userOf(incoming.headers.authorization)} [${timestamp(new Date(now))}] "${
    printable(`${incoming.method} ${shownUrl(incoming.url)} HTTP/${incoming.httpVersion}`)
  }" ${outgoing.statusCode} ${bytes}`
