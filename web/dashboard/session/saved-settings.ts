/**
 * What the page remembers on this device: which peer it showed last, the peer of this browser, a login where the user
 * asked for it, and the token of the address that it was opened by. Never the secret.
 */

export interface Login {
  readonly user: string
  readonly password: string
}

export type Place =
  | { readonly mode: 'tab', readonly name: string, readonly keepSecret: boolean }
  | { readonly mode: 'remote', readonly url: string }

/** The peer of this browser: a member, whichever peer is shown. */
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
    // A browser that keeps nothing asks again next time.
  }
}

const device = (): Storage => localStorage
const visit = (): Storage => sessionStorage

const tabPlaceIn = (value: Readonly<Record<string, unknown>> | undefined): TabPlace | undefined =>
  value?.['mode'] === 'tab' && typeof value['name'] === 'string'
    ? { mode: 'tab', name: value['name'], keepSecret: value['keepSecret'] !== false }
    : undefined

/** Which peer was shown last. */
export function rememberedPlace (): Place | undefined {
  const value = read(device, placeKey)
  const tab = tabPlaceIn(value)
  if (tab !== undefined) return tab
  if (value?.['mode'] === 'remote' && typeof value['url'] === 'string' && URL.canParse(value['url'])) {
    return { mode: 'remote', url: value['url'] }
  }
  return undefined
}

/** The peer of this browser, also while another one is shown. */
export const rememberedTab = (): TabPlace | undefined =>
  // Older versions of this page knew one place only.
  tabPlaceIn(read(device, tabKey)) ?? tabPlaceIn(read(device, placeKey))

export const rememberPlace = (place: Place): void => {
  write(device, tabKey, place.mode === 'tab' ? place : rememberedTab())
  write(device, placeKey, place)
}
/** The peer of this browser stays known. */
export const forgetPlace = (): void => {
  write(device, placeKey, undefined)
}
/** This browser is no peer any more. */
export const forgetTab = (): void => {
  write(device, tabKey, undefined)
  forgetPlace()
}

/** A login kept for this visit: until the browser tab closes. */
export function rememberedLogin (url: string): Login | undefined {
  const value = read(visit, loginKey(url))
  return typeof value?.['user'] === 'string' && typeof value['password'] === 'string'
    ? { user: value['user'], password: value['password'] }
    : undefined
}

export const rememberLogin = (url: string, login: Login): void => {
  write(visit, loginKey(url), login)
}

/** The token by which this API puts the secret into join links, kept for this visit. */
export function rememberedToken (url: string): string | undefined {
  const value = read(visit, tokenKey(url))
  return typeof value?.['token'] === 'string' ? value['token'] : undefined
}

export const rememberToken = (url: string, token: string): void => {
  write(visit, tokenKey(url), { token })
}

/** Forgets the token, too. */
export const forgetLogin = (url: string): void => {
  for (const key of [loginKey(url), tokenKey(url)]) write(visit, key, undefined)
}
