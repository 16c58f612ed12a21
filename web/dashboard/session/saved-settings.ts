/**
 * Saves dashboard settings on this device: the last peer shown, the peer that runs in this browser, the API credentials
 * (if the user opted in), the invite, admin and upload tokens, and the IDs of the accepted keys for hidden file names. The
 * cluster secret is never saved here.
 */
import { isUrl } from '../../../src/base/input/url.ts'

export type Login = { readonly user: string, readonly password: string } | { readonly token: string }

export type SavedPeer =
  | { readonly mode: 'tab', readonly name: string, readonly keepSecret: boolean, readonly clusterKey?: string }
  | { readonly mode: 'remote', readonly url: string }
  | { readonly mode: 'left' }

/**
 * The saved settings of the peer that runs in this browser. That peer remains a cluster member even while the dashboard
 * shows another peer.
 */
export type SavedTab = Extract<SavedPeer, { readonly mode: 'tab' }>

const lastPeerKey = 'pinswarm:place'
const tabKey = 'pinswarm:tab'
const loginKey = (url: string): string => `pinswarm:login:${url}`
const tokenKey = (url: string): string => `pinswarm:invite:${url}`
const adminKey = (url: string): string => `pinswarm:admin:${url}`
const customerKey = (url: string): string => `pinswarm:customer:${url}`
const orderKey = 'pinswarm:order'
const joiningKey = 'pinswarm:joining'
const acceptedKey = (name: string): string => `pinswarm:name-key:${name}`

function read (storage: () => Storage, key: string): Readonly<Record<string, unknown>> | undefined {
  try {
    const value = JSON.parse(storage().getItem(key) ?? 'null') as unknown
    return typeof value === 'object' && value !== null ? value as Readonly<Record<string, unknown>> : undefined
  } catch {
    return undefined
  }
}

function write (storage: () => Storage, key: string, value: unknown): void {
  try {
    if (value === undefined) storage().removeItem(key)
    else storage().setItem(key, JSON.stringify(value))
  } catch {
    // Ignore the error. If the browser blocks storage, the user has to enter the settings again next time.
  }
}

const local = (): Storage => localStorage
const session = (): Storage => sessionStorage

const parseTab = (value: Readonly<Record<string, unknown>> | undefined): SavedTab | undefined =>
  value?.['mode'] === 'tab' && typeof value['name'] === 'string'
    ? {
      mode: 'tab',
      name: value['name'],
      keepSecret: value['keepSecret'] !== false,
      ...typeof value['clusterKey'] === 'string' && { clusterKey: value['clusterKey'] }
    }
    : undefined

/** Returns the peer that was shown last. */
export function rememberedPeer (): SavedPeer | undefined {
  const value = read(local, lastPeerKey)
  const tab = parseTab(value)
  if (tab !== undefined) return tab
  if (value?.['mode'] === 'remote' && typeof value['url'] === 'string' && isUrl(value['url'])) {
    return { mode: 'remote', url: value['url'] }
  }
  return value?.['mode'] === 'left' ? { mode: 'left' } : undefined
}

/** Returns the saved settings of the peer that runs in this browser, even if the dashboard is showing another peer. */
export const rememberedTab = (): SavedTab | undefined =>
  // Falls back to `lastPeerKey`, the only key that older dashboard versions stored.
  parseTab(read(local, tabKey)) ?? parseTab(read(local, lastPeerKey))

export const rememberPeer = (peer: SavedPeer): void => {
  write(local, tabKey, peer.mode === 'tab' ? peer : rememberedTab())
  write(local, lastPeerKey, peer)
}
/** Forgets which peer the dashboard showed last. The settings of the peer that runs in this browser are kept. */
export const forgetPeer = (): void => {
  write(local, lastPeerKey, undefined)
}
/** Forgets this browser's own peer after it leaves the cluster. */
export const forgetTab = (): void => {
  write(local, tabKey, undefined)
  write(local, lastPeerKey, { mode: 'left' })
}

/** Records whether this browser tab shows the join screen, so that a reload does not look like a successful join. */
export const rememberJoining = (isJoining: boolean): void => {
  write(session, joiningKey, isJoining ? {} : undefined)
}

export const wasJoining = (): boolean => read(session, joiningKey) !== undefined

/** Returns the saved credentials for the API at `url`. Only the token of a customer outlasts the browser tab. */
export function rememberedLogin (url: string): Login | undefined {
  const value = read(session, loginKey(url)) ?? read(local, customerKey(url))
  if (typeof value?.['token'] === 'string') return { token: value['token'] }
  return typeof value?.['user'] === 'string' && typeof value['password'] === 'string'
    ? { user: value['user'], password: value['password'] }
    : undefined
}

export const rememberLogin = (url: string, login: Login): void => {
  write(session, loginKey(url), login)
}

/** Saves or forgets the token of a customer. It must outlast the tab, because a login link works only once. */
export const rememberCustomerToken = (url: string, token: string | undefined): void => {
  write(session, loginKey(url), undefined)
  write(local, customerKey(url), token === undefined ? undefined : { token })
}

/**
 * Returns the saved invite token for the API at `url`. With this token, the API includes the cluster secret in join
 * links. The token is kept until the browser tab closes.
 */
export function rememberedToken (url: string): string | undefined {
  const value = read(session, tokenKey(url))
  return typeof value?.['token'] === 'string' ? value['token'] : undefined
}

export const rememberToken = (url: string, token: string): void => {
  write(session, tokenKey(url), { token })
}

/** Returns the saved admin token for the API at `url`. It is kept until the browser tab closes. */
export function rememberedAdminToken (url: string): string | undefined {
  const value = read(session, adminKey(url))
  return typeof value?.['token'] === 'string' ? value['token'] : undefined
}

/** Saves a peer's admin token and selects that peer, so that an admin link opens the peer that it belongs to. */
export const rememberAdminToken = (url: string, token: string): void => {
  write(session, adminKey(url), { token })
  rememberPeer({ mode: 'remote', url })
}

/** Forgets the credentials and the tokens that are kept until the browser tab closes. */
export const forgetLogin = (url: string): void => {
  for (const key of [loginKey(url), tokenKey(url), adminKey(url)]) write(session, key, undefined)
}

/** Returns the ID of the key with which the user writes the hidden file names of a name. The ID is not secret. */
export function rememberedNameKey (name: string): string | undefined {
  const id = read(local, acceptedKey(name))?.['id']
  return typeof id === 'string' ? id : undefined
}

export const rememberNameKey = (name: string, id: string | undefined): void => {
  write(local, acceptedKey(name), id === undefined ? undefined : { id })
}

/** Returns the order in which this browser tab lists folders. */
export const rememberedOrder = (): unknown => read(session, orderKey)?.['order']

export const rememberOrder = (order: string): void => {
  write(session, orderKey, { order })
}
