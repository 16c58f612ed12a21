/**
 * Scoped API tokens and their file format. Only hashes are stored, so reading the file does not reveal usable tokens.
 */
import { base64url } from 'multiformats/bases/base64'
import type { Json, JsonObject } from '../../base/encoding/go/json.ts'
import { asInteger, asList, asObject, asText, encodeJson, parseJson } from '../../base/encoding/go/json.ts'
import { formatGoTime, parseGoTime } from '../../base/encoding/go/time.ts'
import { withChecksum, withoutChecksum } from '../../base/encoding/json-checksum.ts'
import { DecodeError } from '../../base/errors.ts'
import { minVersionBytes } from '../../content/versions/names.ts'
import { ownerPattern, prefixOfOwner } from '../../content/versions/syntax.ts'
import type { Scope } from './scopes.ts'
import { isScope, isUploadToken, scopes } from './scopes.ts'

/** The permissions of a scoped token. Callers that authenticate in other ways are unrestricted. */
export interface Grant {
  /** The owner of the token, stored as `owner` in the metadata of pins created with it. */
  readonly owner: string
  readonly scopes: readonly Scope[]
  /** The token may only pin and unpin pins whose name starts with this prefix. If omitted, any name is allowed. */
  readonly namePrefix?: string | undefined
  /** Maximum number of pins that the owner may have. @default unlimited */
  readonly maxPins?: number | undefined
  /** The quota of an upload token in bytes, unless its account has one. Other tokens have none. */
  readonly maxBytes?: number | undefined
  /** Whether an upload token can publish only encrypted versions. @default false */
  readonly requiresEncryption?: boolean | undefined
}

/** The stored form of a token. */
export interface TokenRecord extends Grant {
  readonly id: string
  /** SHA-256 of the secret part, in hex. The secret has 256 random bits, so a slow hash is unnecessary. */
  readonly hash: string
  /** Creation time in Unix ms. */
  readonly createdAt: number
  /** Expiry time in Unix ms. If omitted, the token never expires. */
  readonly expiresAt?: number | undefined
  /** Set until a login code has been exchanged for the token. It is the Unix time in ms at which the code expires. */
  readonly loginExpiresAt?: number | undefined
}

/** Looks up tokens. It is queried on every request, so revocation takes effect immediately. */
export interface TokenSource {
  readonly find: (id: string) => Promise<TokenRecord | undefined>
}

/** The key in a pin's metadata under which the owner is stored when a scoped token creates the pin. */
export const ownerKey = 'owner'

const form = /^(pw[tc])_([0-9a-f]{16})_([A-Za-z0-9_-]{43})$/
/** How long a login code can be exchanged for its token, in ms. */
const loginLifetime = 7 * 86_400_000
const ownerForm = /^[\p{L}\p{N}._@+-]{1,64}$/u
export const maxTokens = 10_000
/** Maximum length of the token file, in characters. */
const maxTokensLength = 8 * 1024 * 1024

export const isScopedToken = (text: string): boolean => text.startsWith('pwt_')

/** Returns the names and the bytes that an upload token can use. */
export const uploadQuota = (grant: Grant) => ({ prefix: uploadPrefix(grant), maxBytes: grant.maxBytes ?? 0 })

/** Returns the prefix of all names that an upload token can use. */
export const uploadPrefix = ({ owner }: Grant): string => prefixOfOwner(owner)

/** Returns the reason why no token can have these permissions, or undefined if they are valid. */
export function grantProblem (grant: Grant): string | undefined {
  const { owner, namePrefix, maxPins, maxBytes, requiresEncryption } = grant
  if (!isUploadToken(grant)) {
    if (maxBytes !== undefined) return 'only a token with the scope publish can have a quota in bytes'
    if (requiresEncryption === true) return 'only a token with the scope publish can require encryption'
    return ownerForm.test(owner)
      ? undefined
      : 'the token name must be 1 to 64 characters long, using only letters, digits and . _ @ + -'
  }
  if (!ownerPattern.test(owner)) {
    return 'the name of an upload token must be 1 to 64 characters long, using only a-z, 0-9, _ and -'
  }
  if (grant.scopes.some((scope) => scope !== 'publish' && scope !== 'share')) {
    return 'the scope publish can be combined only with share, because other scopes reach the files of other users'
  }
  if (requiresEncryption === true && grant.scopes.includes('share')) {
    return 'a token that requires encryption cannot have the scope share, because encrypted names cannot be shared'
  }
  if (namePrefix !== undefined || maxPins !== undefined) {
    return `an upload token takes no name prefix or file limit. Its names always begin with ${uploadPrefix(grant)}`
  }
  return maxBytes !== undefined && Number.isSafeInteger(maxBytes) && maxBytes >= minVersionBytes
    ? undefined
    : `the scope publish needs a quota of at least ${minVersionBytes} bytes (--max-bytes, or max_bytes in the API)`
}

const hex = (bytes: Uint8Array): string => Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join('')
async function hashOf (secret: string): Promise<string> {
  return hex(new Uint8Array(await crypto.subtle.digest('SHA-256', new TextEncoder().encode(secret))))
}

const newSecret = (): string => base64url.baseEncode(crypto.getRandomValues(new Uint8Array(32)))

interface Issued {
  readonly token: string
  readonly record: TokenRecord
}

/** Generates a token and its stored record. The token string cannot be recovered from the record. */
export async function newToken (grant: Grant, now: number, expiresAt?: number): Promise<Issued> {
  const id = hex(crypto.getRandomValues(new Uint8Array(8)))
  return await withNewSecret({ ...grant, id, createdAt: now, expiresAt })
}

async function withNewSecret (record: Omit<TokenRecord, 'hash'>): Promise<Issued> {
  const secret = newSecret()
  return { token: `pwt_${record.id}_${secret}`, record: { ...record, hash: await hashOf(secret) } }
}

/**
 * Replaces the secret of a new token with a login code. The record has the hash of the whole code, which no secret of a
 * token matches, so that no API of any release accepts the code as a token.
 */
export async function asLoginCode ({ record }: Issued): Promise<Issued> {
  const code = `pwc_${record.id}_${newSecret()}`
  return {
    token: code,
    record: { ...record, hash: await hashOf(code), loginExpiresAt: record.createdAt + loginLifetime }
  }
}

/** Returns the record of a token (`pwt`) or a login code (`pwc`) that is valid at `now`. Digests are compared in constant time. */
async function recordOf (source: TokenSource, kind: 'pwt' | 'pwc', text: string, now: number) {
  const [, prefix, id, secret] = form.exec(text) ?? []
  if (prefix !== kind || id === undefined || secret === undefined) return undefined
  const [record, hash] = await Promise.all([source.find(id), hashOf(kind === 'pwt' ? secret : text)])
  const known = record?.hash ?? ''
  let difference = known.length ^ hash.length
  for (let at = 0; at < hash.length; at++) difference |= hash.charCodeAt(at) ^ (known.charCodeAt(at) || 0)
  const end = Math.min(record?.expiresAt ?? Infinity, record?.loginExpiresAt ?? Infinity)
  return difference === 0 && now < end ? record : undefined
}

/** Returns the record of a token that is valid at `now`. */
export const checkToken = async (source: TokenSource, text: string, now: number): Promise<TokenRecord | undefined> =>
  await recordOf(source, 'pwt', text, now)

/** Returns the token for a valid login code. Its record must replace `used`. */
export async function tokenForCode (
  source: TokenSource,
  code: string,
  now: number
): Promise<Issued & { readonly used: TokenRecord } | undefined> {
  const used = await recordOf(source, 'pwc', code, now)
  return used && { ...await withNewSecret({ ...used, loginExpiresAt: undefined }), used }
}

const recordToJson = (
  {
    id,
    owner,
    scopes: allowed,
    namePrefix,
    maxPins,
    maxBytes,
    requiresEncryption,
    createdAt,
    expiresAt,
    loginExpiresAt,
    hash
  }: TokenRecord
): JsonObject => ({
  id,
  owner,
  scopes: [...allowed],
  ...namePrefix === undefined ? {} : { name_prefix: namePrefix },
  ...maxPins === undefined ? {} : { max_pins: maxPins },
  ...maxBytes === undefined ? {} : { max_bytes: maxBytes },
  ...requiresEncryption === true && { requires_encryption: true },
  created_at: formatGoTime(createdAt),
  ...expiresAt === undefined ? {} : { expires_at: formatGoTime(expiresAt) },
  ...loginExpiresAt === undefined ? {} : { login_expires_at: formatGoTime(loginExpiresAt) },
  hash
})

function recordFromJson (value: Json): TokenRecord {
  const token = asObject(value, 'token')
  const id = asText(token['id'], 'id')
  const owner = asText(token['owner'], 'owner')
  const hash = asText(token['hash'], 'hash')
  if (!/^[0-9a-f]{16}$/.test(id)) throw new DecodeError('id: must be 16 hex digits')
  if (!/^[0-9a-f]{64}$/.test(hash)) throw new DecodeError('hash: must be 64 hex digits')
  const allowed = asList(token['scopes'], 'scopes').map((scope) => {
    if (isScope(scope)) return scope
    throw new DecodeError(`scopes: each must be one of ${scopes.join(', ')}`)
  })
  const maxPins = token['max_pins']
  if (maxPins !== undefined && !(typeof maxPins === 'number' && Number.isSafeInteger(maxPins) && maxPins >= 0)) {
    throw new DecodeError('max_pins: must be a non-negative integer')
  }
  const requiresEncryption = token['requires_encryption']
  if (requiresEncryption !== undefined && typeof requiresEncryption !== 'boolean') {
    throw new DecodeError('requires_encryption: must be true or false')
  }
  const [expires, loginExpires] = [token['expires_at'], token['login_expires_at']]
  const record = {
    id,
    owner,
    hash,
    scopes: allowed,
    namePrefix: token['name_prefix'] === undefined ? undefined : asText(token['name_prefix'], 'name_prefix'),
    maxPins,
    maxBytes: token['max_bytes'] === undefined ? undefined : asInteger(token['max_bytes'], 'max_bytes'),
    ...requiresEncryption === true && { requiresEncryption },
    createdAt: parseGoTime(asText(token['created_at'], 'created_at')),
    expiresAt: expires === undefined ? undefined : parseGoTime(asText(expires, 'expires_at')),
    ...loginExpires !== undefined && { loginExpiresAt: parseGoTime(asText(loginExpires, 'login_expires_at')) }
  }
  const problem = grantProblem(record)
  if (problem !== undefined) throw new DecodeError(`token ${id}: ${problem}`)
  return record
}

export const encodeTokens = (tokens: readonly TokenRecord[]): string =>
  `${encodeJson(withChecksum({ tokens: tokens.map(recordToJson) }))}\n`

/**
 * Parses the token file. Throws if any entry is invalid, because skipping entries would give a wrong picture of who has
 * access.
 */
export function decodeTokens (text: string): readonly TokenRecord[] {
  if (text.length > maxTokensLength) {
    throw new DecodeError(`tokens: the file exceeds the limit of ${maxTokensLength} characters`)
  }
  const list = asList(withoutChecksum(asObject(parseJson(text), 'tokens'))['tokens'], 'tokens')
  if (list.length > maxTokens) throw new DecodeError(`tokens: exceeds the limit of ${maxTokens} tokens`)
  return list.map(recordFromJson)
}
