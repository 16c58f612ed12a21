/** Validates and normalizes names, and defines how their pins are labeled. */
import { InvalidValueError } from '../../base/errors.ts'

export { recordKey, versionPrefix, withoutVersionPrefix, writerKey } from '../../model/pin/versions.ts'

/** The name of a website is this prefix, followed by its host. */
export const sitePrefix = 'site:'
/** The names of upload tokens start with this prefix, followed by their owner. */
export const usersPrefix = 'users/'

/** The key in the metadata of a version that a customer has requested through the Pinning Service API. */
export const requestKey = 'pinswarm.request'

/** Matches the owners that an upload token can have. Two of them never differ only in case or in Unicode form. */
export const ownerPattern = /^[a-z0-9_-]{1,64}$/

/** Returns the start of all names of a customer. */
export const prefixOfOwner = (owner: string): string => `${usersPrefix}${owner}/`

/** Returns the customer to whose account a name belongs, if there is one. */
export function ownerOfName (name: string): string | undefined {
  const [, owner = '', rest] = name.startsWith(usersPrefix) ? name.split('/', 3) : []
  return rest !== undefined && ownerPattern.test(owner) ? owner : undefined
}

export const isValidName = (name: string): boolean =>
  !/^\.{0,2}$|[\p{Cc}\p{Cs}]/u.test(name) && name === name.normalize() && new TextEncoder().encode(name).length <= 255

/** Returns a name in Unicode form NFC, with the host of a site in lowercase. Throws if the name is invalid. */
export function parseName (text: string): string {
  const isSite = text.startsWith(sitePrefix)
  const name = isSite ? text.toLowerCase() : text.normalize()
  if (isValidName(name) && (!isSite || /^site:[\w-]{1,63}(?:\.[\w-]{1,63})*$/.test(name))) return name
  throw new InvalidValueError(
    'name',
    isSite
      ? 'a site needs a host name in ASCII, without a scheme, port or path, such as blog.example.com'
      : 'must have 1 to 255 bytes without control characters, and must not be "." or ".."',
    { errorCode: 'invalid_request' }
  )
}

export const isRecipientsHash = (value: unknown): value is string =>
  typeof value === 'string' && /^[0-9a-f]{64}$/.test(value)
