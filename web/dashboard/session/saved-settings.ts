/**
 * Saves dashboard settings on this device: the last peer shown, the peer that runs in this browser, the API credentials
 * (if the user opted in), and the invite token from the page URL. The cluster secret is never saved here.
 */

export interface Login {
  readonly user: string
  readonly password: string
}

export type Place =
  | { readonly mode: 'tab', readonly name: string, readonly keepSecret: boolean }
  | { readonly mode: 'remote', readonly url: string }

/**
 * The saved settings of the peer that runs in this browser. That peer remains a cluster member even while the dashboard
 * shows another peer.
 */
export type TabPlace = Extract<Place, { readonly mode: 'tab' }>

const placeKey = 'pinswarm:place'
const tabKey = 'pinswarm:tab'
const loginKey = (url: string): string => `pinswarm:login:${url}`
const tokenKey = (url: string): string => `pinswarm:invite:${url}`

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
    // If the browser blocks storage, the user is prompted again next time.
  }
}

const device = (): Storage => localStorage
const visit = (): Storage => sessionStorage

const tabPlaceIn = (value: Readonly<Record<string, unknown>> | undefined): TabPlace | undefined =>
  value?.['mode'] === 'tab' && typeof value['name'] === 'string'
    ? { mode: 'tab', name: value['name'], keepSecret: value['keepSecret'] !== false }
    : undefined

/** Returns the peer that was shown last. */
export function rememberedPlace (): Place | undefined {
  const value = read(device, placeKey)
  const tab = tabPlaceIn(value)
  if (tab !== undefined) return tab
  if (value?.['mode'] === 'remote' && typeof value['url'] === 'string' && URL.canParse(value['url'])) {
    return { mode: 'remote', url: value['url'] }
  }
  return undefined
}

/** Returns this browser's own peer, even while another peer is shown. */
export const rememberedTab = (): TabPlace | undefined =>
  // Falls back to `placeKey`, the only key that older dashboard versions stored.
  tabPlaceIn(read(device, tabKey)) ?? tabPlaceIn(read(device, placeKey))

export const rememberPlace = (place: Place): void => {
  write(device, tabKey, place.mode === 'tab' ? place : rememberedTab())
  write(device, placeKey, place)
}
/** Forgets the last peer shown, but not this browser's own peer. */
export const forgetPlace = (): void => {
  write(device, placeKey, undefined)
}
/** Forgets this browser's own peer after it leaves the cluster. */
export const forgetTab = (): void => {
  write(device, tabKey, undefined)
  forgetPlace()
}

/** Returns the saved credentials for the API at `url`. They are kept until the browser tab closes. */
export function rememberedLogin (url: string): Login | undefined {
  const value = read(visit, loginKey(url))
  return typeof value?.['user'] === 'string' && typeof value['password'] === 'string'
    ? { user: value['user'], password: value['password'] }
    : undefined
}

export const rememberLogin = (url: string, login: Login): void => {
  write(visit, loginKey(url), login)
}

/**
 * Returns the saved invite token for the API at `url`. With this token, the API includes the cluster secret in join
 * links. The token is kept until the browser tab closes.
 */
export function rememberedToken (url: string): string | undefined {
  const value = read(visit, tokenKey(url))
  return typeof value?.['token'] === 'string' ? value['token'] : undefined
}

export const rememberToken = (url: string, token: string): void => {
  write(visit, tokenKey(url), { token })
}

/** Forgets both the credentials and the token. */
export const forgetLogin = (url: string): void => {
  for (const key of [loginKey(url), tokenKey(url)]) write(visit, key, undefined)
}
