/** What the page shows first: a join link in its address, the peer it showed last, the API that served it, or the choice. */
import { withTimeout } from '../../../src/async/signals.ts'
import { errorText, systemClock } from '../../../src/component.ts'
import type { JoinLink } from '../../../src/join/join-link.ts'
import { decodeJoinLink, noTabsInRaft } from '../../../src/join/join-link.ts'
import { problemText } from '../problem.ts'
import type { RemoteOptions } from './remote.ts'
import { isUnauthorized, remoteClient } from './remote.ts'
import type { Place } from './saved-settings.ts'
import type { Login } from './saved-settings.ts'
import { rememberedLogin, rememberedPlace, rememberToken } from './saved-settings.ts'

export type Start =
  | { readonly kind: 'join', readonly link: JoinLink }
  | { readonly kind: 'resume', readonly name: string, readonly keepSecret: boolean }
  | { readonly kind: 'remote', readonly options: RemoteOptions }
  | { readonly kind: 'login', readonly url: string }
  | { readonly kind: 'connect', readonly problem?: string | undefined }

/** Where the API is that served this page: what stands before `/webui`. */
export function servedBy ({ origin, pathname }: Pick<Location, 'origin' | 'pathname'>): string {
  const at = pathname.indexOf('/webui')
  return at < 0 ? origin : `${origin}${pathname.slice(0, at)}`
}

export interface TakenLink {
  readonly link?: JoinLink | undefined
  readonly problem?: string | undefined
}

/**
 * The fragment of the URL, if it has this name and a value. It is removed from the address bar and the history at once.
 * Mail and chat programs may have encoded the `=`.
 */
function takeFragment (name: string): string | undefined {
  const { hash } = location
  if (!new RegExp(`^#${name}(=|%3D)`, 'i').test(hash)) return undefined
  history.replaceState(null, '', `${location.pathname}${location.search}#/pins`)
  dispatchEvent(new HashChangeEvent('hashchange'))
  return hash
}

/** Keeps the token of the address that a peer prints for its own dashboard. */
export function takeToken (): void {
  const token = takeFragment('token')?.replace(/^#token(=|%3D)/i, '')
  if (token !== undefined) rememberToken(servedBy(location), token)
}

/** The join link of the address. */
export function takeJoinLink (): TakenLink {
  const hash = takeFragment('join')
  if (hash === undefined) return {}
  try {
    return { link: decodeJoinLink(hash) }
  } catch (error) {
    return { problem: errorText(error) }
  }
}

/** Asks the API: does it answer, and does it want a login? */
export async function askApi (
  url: string,
  login: Login | undefined,
  signal: AbortSignal
): Promise<'open' | 'login' | { readonly problem: string }> {
  try {
    await remoteClient({ url, login }).version({ signal })
    return 'open'
  } catch (error) {
    if (isUnauthorized(error)) return 'login'
    return { problem: problemText(error) }
  }
}

/** Ms: a machine that is off may never answer, and the page shows nothing until then. */
const answersWithin = 10_000

async function remoteStart (url: string, outer: AbortSignal): Promise<Start | undefined> {
  const login = rememberedLogin(url)
  const answer = await withTimeout(
    systemClock,
    answersWithin,
    { signal: outer },
    async ({ signal }) => await askApi(url, login, signal)
  )
  if (answer === 'open') return { kind: 'remote', options: { url, login } }
  return answer === 'login' ? { kind: 'login', url } : undefined
}

/** Decides. */
export async function decideStart ({ link, problem }: TakenLink, signal: AbortSignal): Promise<Start> {
  if (link?.isRaft === true) return { kind: 'connect', problem: noTabsInRaft }
  if (link !== undefined) return { kind: 'join', link }
  if (problem !== undefined) return { kind: 'connect', problem }
  const place: Place | undefined = rememberedPlace()
  if (place?.mode === 'tab') return { kind: 'resume', name: place.name, keepSecret: place.keepSecret }
  const own = servedBy(location)
  // A peer that was chosen by hand is shown even when it does not answer now: it may come back.
  if (place?.mode === 'remote' && place.url !== own) {
    return await remoteStart(place.url, signal) ?? { kind: 'connect', problem: `${place.url} does not answer` }
  }
  return await remoteStart(own, signal) ?? { kind: 'connect' }
}
