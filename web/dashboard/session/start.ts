/**
 * Chooses the first screen. In order of priority: a join or login link in the URL, the last peer shown, the API that served the
 * page, or the connect screen.
 */
import { hasStatus } from '../../../src/api/errors.ts'
import { withTimeout } from '../../../src/base/async/signals.ts'
import { errorText, systemClock } from '../../../src/base/component.ts'
import type { JoinLink } from '../../../src/network/join/join-link.ts'
import { decodeJoinLink, noTabsInRaft } from '../../../src/network/join/join-link.ts'
import { lacksLocalAccess, problemText } from '../problem.ts'
import type { RemoteOptions } from './remote.ts'
import { isUnauthorized, remoteClient } from './remote.ts'
import type { SavedPeer } from './saved-settings.ts'
import type { Login } from './saved-settings.ts'
import { rememberAdminToken, rememberedLogin, rememberedPeer, rememberToken, wasJoining } from './saved-settings.ts'

export type Start =
  | { readonly kind: 'join', readonly link: JoinLink }
  | { readonly kind: 'resume', readonly name: string, readonly keepSecret: boolean }
  | { readonly kind: 'remote', readonly options: RemoteOptions }
  | { readonly kind: 'login', readonly url: string }
  | { readonly kind: 'login-link', readonly url: string, readonly code: string }
  | { readonly kind: 'connect', readonly problem?: string | undefined }

/** Returns the base URL of the API that served this page, which is the part before `/webui`. */
export function servedBy ({ origin, pathname }: Pick<Location, 'origin' | 'pathname'>): string {
  const at = pathname.indexOf('/webui')
  return at < 0 ? origin : `${origin}${pathname.slice(0, at)}`
}

export interface TakenLink {
  readonly link?: JoinLink | undefined
  /** The code of a customer's login link. */
  readonly code?: string | undefined
  readonly problem?: string | undefined
}

/**
 * Removes a fragment of the form `#name=…` from the address bar and history, and returns it. `%3D` is accepted in place
 * of `=`, because mail and chat programs may percent-encode it.
 */
function takeFragment (name: string, next = '#/overview'): string | undefined {
  const { hash } = location
  if (!new RegExp(`^#${name}(=|%3D)`, 'i').test(hash)) return undefined
  history.replaceState(null, '', `${location.pathname}${location.search}${next}`)
  dispatchEvent(new HashChangeEvent('hashchange'))
  return hash
}

/**
 * Removes the invite token or the admin token from the page URL and saves it. They come from the dashboard URLs that a
 * peer prints.
 */
export function takeToken (): void {
  const token = takeFragment('token')?.replace(/^#token(=|%3D)/i, '')
  if (token !== undefined) rememberToken(servedBy(location), token)
  const admin = takeFragment('admin', '#/settings')?.replace(/^#admin(=|%3D)/i, '')
  if (admin !== undefined) rememberAdminToken(servedBy(location), admin)
}

/** Removes a join link or a login link from the URL, and decodes it. */
export function takeJoinLink (): TakenLink {
  const code = takeFragment('login', '#/pins')?.replace(/^#login(=|%3D)/i, '')
  if (code !== undefined) return { code }
  const hash = takeFragment('join')
  if (hash === undefined) return {}
  try {
    return { link: decodeJoinLink(hash) }
  } catch (error) {
    return { problem: errorText(error) }
  }
}

/** Checks whether the API responds and accepts the credentials. If it does, returns the options for a session. */
export async function probeApi (
  url: string,
  login: Login | undefined,
  signal: AbortSignal
): Promise<RemoteOptions | 'login' | { readonly problem: string, readonly isDenied: boolean }> {
  const client = remoteClient({ url, login })
  try {
    const account = login === undefined || !('token' in login)
      ? undefined
      : await client.account.get({ signal }).catch((error: unknown) => {
        // Only an upload token has an account.
        if (hasStatus(error, 400, 403)) return undefined
        throw error
      })
    if (account === undefined) await client.version({ signal })
    return { url, login, ...account && { account } }
  } catch (error) {
    if (isUnauthorized(error)) return 'login'
    return { problem: problemText(error), isDenied: lacksLocalAccess(error) }
  }
}

/**
 * Timeout in ms for checking that an API responds. A machine that is off may never respond, and the page shows no
 * content while it waits.
 */
const probeTimeout = 10_000

async function remoteStart (url: string, outer: AbortSignal): Promise<Start | undefined> {
  const login = rememberedLogin(url)
  const result = await withTimeout(
    systemClock,
    probeTimeout,
    { signal: outer },
    async ({ signal }) => await probeApi(url, login, signal)
  )
  if (result === 'login') return { kind: 'login', url }
  if ('url' in result) return { kind: 'remote', options: result }
  return result.isDenied ? { kind: 'connect', problem: `Could not connect to ${url}: ${result.problem}.` } : undefined
}

/** Chooses the first screen to show. */
export async function decideStart ({ link, code, problem }: TakenLink, signal: AbortSignal): Promise<Start> {
  if (code !== undefined) return { kind: 'login-link', url: servedBy(location), code }
  if (link?.isRaft === true) return { kind: 'connect', problem: noTabsInRaft }
  if (link !== undefined) return { kind: 'join', link }
  if (problem !== undefined) return { kind: 'connect', problem }
  const saved: SavedPeer | undefined = rememberedPeer()
  if (saved?.mode === 'tab') return { kind: 'resume', name: saved.name, keepSecret: saved.keepSecret }
  // The server's own dashboard would look as if this browser were a member.
  if (wasJoining()) return { kind: 'connect', problem: 'This browser has not joined yet. Open the join link again.' }
  if (saved?.mode === 'left') return { kind: 'connect', problem: 'This browser has left the cluster.' }
  const own = servedBy(location)
  // If the user chose a peer manually and it does not respond, shows an error instead of falling back to the API that
  // served the page.
  if (saved?.mode === 'remote' && saved.url !== own) {
    return await remoteStart(saved.url, signal)
      ?? { kind: 'connect', problem: `The machine at ${saved.url} is not responding. Check that it is running.` }
  }
  return await remoteStart(own, signal) ?? { kind: 'connect' }
}
