/** Authenticates API requests. Accepts Basic credentials, and tokens that are signed with a user's password. */
import { decode, sign, verify } from 'hono/jwt'
import { base64pad } from 'multiformats/bases/base64'
import type { Clock } from '../../base/component.ts'
import type { Problem } from '../http/problem.ts'
import type { ApiRequest, ApiResponse, HeaderList } from '../http/response.ts'
import { json } from '../http/response.ts'
import type { TokenGate } from './token-gate.ts'
import type { Grant } from './tokens.ts'

/** Maps user names to passwords. */
export type Credentials = Readonly<Record<string, string>>

/**
 * The `aud` claim of the Pinning Service API's JWTs. These tokens must not expire, because kubo stores them for later
 * use. The other APIs refuse them.
 */
export const pinsvcAudience = 'pinsvcapi'

const realm = 'realm="Restricted IPFS Cluster API"'
const algorithms = ['HS256', 'HS384', 'HS512'] as const
const encoder = new TextEncoder()

/** Compares two strings by their digests, so that timing reveals nothing about them. */
async function timingSafeEqual (a: string, b: string): Promise<boolean> {
  const [one, other] = await Promise.all(
    [a, b].map(async (text) => new Uint8Array(await crypto.subtle.digest('SHA-256', encoder.encode(text))))
  )
  if (one === undefined || other === undefined) return false
  let difference = 0
  for (const [index, byte] of one.entries()) difference |= byte ^ (other[index] ?? 0)
  return difference === 0
}

/** The authenticated user, or the permissions of a scoped token. */
export interface Caller {
  readonly user?: string | undefined
  readonly grant?: Grant | undefined
}

export interface Auth {
  /** Authenticates a request. Returns the caller, or a 401 response. */
  readonly check: (request: ApiRequest, path: string) => Promise<Caller | ApiResponse>
  /** Handles `POST /token`: issues a token for the user. */
  readonly token: (user: string) => Promise<ApiResponse>
}

/**
 * Creates the authenticator of an API. `problem` builds the API's error responses, and `tokens` checks scoped tokens.
 */
export type Login = (
  problem: Problem,
  options: { readonly tokens?: TokenGate | undefined, readonly clock: Clock, readonly audience?: string | undefined }
) => Auth

/**
 * Creates an authenticator that accepts the given credentials and the tokens issued for them. If `given` is a function,
 * it is called on each request, so the credentials can change at run time.
 */
export const loginWith =
  (given: Credentials | (() => Credentials)): Login => (problem, { tokens, clock, audience }) => {
    const unauthorized = (message: string, challenges: readonly string[]): ApiResponse =>
      problem(
        401,
        `unauthorized: ${message}`,
        challenges.map((challenge) => ['Www-Authenticate', challenge] as const) satisfies HeaderList
      )

    const passwordOf = (user: string): string => {
      const credentials = typeof given === 'function' ? given() : given
      return Object.hasOwn(credentials, user) ? credentials[user] ?? '' : ''
    }

    /**
     * Checks HTTP Basic credentials. A scoped token is also accepted as the user name or as the password, because some
     * clients, such as ipfs-cluster-ctl, support only Basic authentication.
     */
    const basic = async (encoded: string): Promise<Caller | undefined> => {
      let text: string
      try {
        text = new TextDecoder().decode(base64pad.baseDecode(encoded))
      } catch {
        return undefined
      }
      const colon = text.indexOf(':')
      const [user, password] = [text.slice(0, Math.max(0, colon)), text.slice(colon + 1)]
      const grant = await tokens?.check(password, clock.now()) ?? await tokens?.check(user, clock.now())
      if (grant !== undefined) return { grant }
      const known = passwordOf(user)
      return await timingSafeEqual(password, known) && user !== '' && known !== '' ? { user } : undefined
    }

    const bearerUser = async (token: string): Promise<string | undefined> => {
      try {
        const { header, payload } = decode(token)
        const algorithm = algorithms.find((known) => known === header.alg)
        const user = payload.iss
        if (algorithm === undefined || typeof user !== 'string' || user === '') return undefined
        // Refuse a token of the Pinning Service API on the other APIs. Any other `aud` value is ignored, as in the Go
        // implementation, so that programs can still sign their own tokens.
        if (payload.aud === pinsvcAudience && audience !== pinsvcAudience) return undefined
        // If the user is unknown, still verify the token, using a random key. The response time then does not reveal
        // which users exist.
        await verify(token, passwordOf(user) || crypto.randomUUID(), algorithm)
        return user
      } catch {
        return undefined
      }
    }

    return {
      check: async (request, path) => {
        if (
          request.method === 'OPTIONS' || (request.method === 'GET' && (path === '/health' || path === '/health/ready'))
        ) return {}
        const header = request.headers.get('authorization') ?? ''
        const [, scheme = '', value = ''] = /^(\S+)\s+(.*)$/.exec(header) ?? []
        if (scheme.toLowerCase() === 'bearer') {
          const grant = await tokens?.check(value.trim(), clock.now())
          if (grant !== undefined) return { grant }
          const user = await bearerUser(value.trim())
          return user === undefined
            ? unauthorized('invalid token', [`Bearer ${realm}, error="invalid_token"`])
            : { user }
        }
        if (scheme.toLowerCase() === 'basic') {
          return await basic(value.trim()) ?? unauthorized('access denied', [`Basic ${realm}`])
        }
        return unauthorized('no auth provided', [`Bearer ${realm}`, `Basic ${realm}`])
      },
      token: async (user) =>
        json({
          token: await sign({ iss: user, ...audience !== undefined && { aud: audience } }, passwordOf(user), 'HS256')
        })
    }
  }
