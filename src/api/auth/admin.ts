/** Decides who may change a peer's settings. This is checked even if the API requires no credentials. */
import { base64pad } from 'multiformats/bases/base64'
import type { Clock } from '../../component.ts'
import { ApiError } from '../errors.ts'
import { isSameOrigin } from '../http/cors.ts'
import type { ApiRequest } from '../http/response.ts'
import type { TokenGate } from './token-gate.ts'
import type { Grant } from './tokens.ts'

/** The parts of a route's context that identify the caller. */
interface CallerContext {
  readonly request: ApiRequest
  readonly isAuthenticated: boolean
  readonly grant: Grant | undefined
  readonly tokens: TokenGate | undefined
  readonly clock: Clock
}

/** Returns the strings in an Authorization header that may be a token. */
function candidates (scheme: string, value: string): readonly string[] {
  if (scheme === 'bearer') return [value]
  try {
    return scheme === 'basic' ? new TextDecoder().decode(base64pad.baseDecode(value)).split(':', 2) : []
  } catch {
    return []
  }
}

export interface Admin {
  /** When the credentials expire, in Unix ms. */
  readonly expiresAt?: number | undefined
}

/** Returns the caller if it has admin rights, and otherwise the reason why it has none. */
export async function adminOf (context: CallerContext): Promise<Admin | string> {
  const { request, isAuthenticated, tokens, clock } = context
  const [, scheme = '', value = ''] = /^(\S+)\s+(\S+)\s*$/.exec(request.headers.get('authorization') ?? '') ?? []
  // A browser adds remembered Basic credentials to the requests of any page, but never a bearer token.
  if (scheme.toLowerCase() === 'basic' && !isSameOrigin(request)) {
    return 'a page from another origin must send an admin token as a bearer token'
  }
  // An API without authentication has not checked the token yet.
  let grant: (Grant & Admin) | undefined = context.grant
  for (const text of candidates(scheme.toLowerCase(), value)) grant ??= await tokens?.check(text, clock.now())
  if (grant === undefined) {
    return isAuthenticated ? {} : 'this needs an admin token. On the peer\'s machine, run "pinswarm settings link"'
  }
  if (!grant.scopes.includes('admin')) return 'this token lacks the scope admin'
  // Such a token could otherwise create one without its limits.
  if (grant.namePrefix !== undefined || grant.maxPins !== undefined) {
    return 'a token with a name prefix or a pin limit cannot change settings'
  }
  return { expiresAt: grant.expiresAt }
}

/** Throws a 403 error unless the caller has admin rights. */
export async function requireAdmin (context: CallerContext): Promise<Admin> {
  const admin = await adminOf(context)
  if (typeof admin === 'string') throw new ApiError(403, `forbidden: ${admin}`)
  return admin
}
