/** Decides whether a caller may use a route. Only the API service (../service.ts) enforces this decision. */
import { base64pad } from 'multiformats/bases/base64'
import { isSameOrigin } from '../http/cors.ts'
import type { ApiRequest } from '../http/response.ts'
import type { Caller } from './auth.ts'
import { hasScope, isUploadToken, type Right, type Scope } from './scopes.ts'
import { type Grant, uploadPrefix } from './tokens.ts'

export interface Rights {
  /** For each right, the reason why the caller lacks it, or undefined if the caller has it. */
  readonly whyNot: Readonly<Record<Right, string | undefined>>
  /** When the caller's token expires, in Unix ms. Nothing that the caller creates may grant access beyond this time. */
  readonly expiresAt?: number | undefined
}

/** What a route requires of its callers. */
interface Requirements {
  readonly scopes: readonly Scope[]
  readonly uploadScopes: readonly Scope[] | undefined
  readonly needs: Right | undefined
}

type Token = Grant & Pick<Rights, 'expiresAt'>

const noAdminToken = 'this needs an admin token. On the server, run "pinswarm settings link", or send its admin.token'
const noInviteToken = "this needs a token with the scope invite, such as the server's invite.token"

/** The rights of a caller of the in-process API. `admin` is not among them, because that API has no admin routes. */
export const localRights: Rights = { whyNot: { admin: noAdminToken, invite: undefined } }

/** Returns the strings in an Authorization header that may be a token. */
function candidates (scheme: string, value: string): readonly string[] {
  if (scheme === 'bearer') return [value]
  try {
    return scheme === 'basic' ? new TextDecoder().decode(base64pad.baseDecode(value)).split(':', 2) : []
  } catch {
    return []
  }
}

function whyNotAdmin (isUser: boolean, token: Token | undefined): string | undefined {
  if (token === undefined) return isUser ? undefined : noAdminToken
  if (!hasScope(token, 'admin')) return 'this token lacks the scope admin'
  // Such a token could otherwise create one without its limits.
  return token.namePrefix !== undefined || token.maxPins !== undefined
    ? 'a token with a name prefix or a file limit has no admin rights'
    : undefined
}

/**
 * Returns the rights that a request has through its credentials. A loopback source address grants no rights, because
 * external requests also have such an address if they pass through a reverse proxy on this machine.
 */
export async function rightsOf (
  request: ApiRequest,
  { user, grant }: Caller,
  checkToken: (text: string) => Promise<Token | undefined>
): Promise<Rights> {
  const [, given = '', value = ''] = /^(\S+)\s+(\S+)\s*$/.exec(request.headers.get('authorization') ?? '') ?? []
  const [scheme, isUser] = [given.toLowerCase(), user !== undefined]
  // If the API has no credentials configured, authentication was skipped, so check the request's token here.
  let token: Token | undefined = grant
  for (const text of isUser ? [] : candidates(scheme, value)) token ??= await checkToken(text)
  const mayInvite = isUser || request.isInProcess === true || (token !== undefined && hasScope(token, 'invite'))
  return {
    whyNot: {
      // A browser adds remembered Basic credentials to the requests of any page, but never a bearer token.
      admin: scheme === 'basic' && !isSameOrigin(request)
        ? 'a page from another origin must send an admin token as a bearer token'
        : whyNotAdmin(isUser, token),
      invite: mayInvite ? undefined : noInviteToken
    },
    expiresAt: token?.expiresAt
  }
}

function whyNotWithToken (grant: Grant, { scopes, uploadScopes }: Requirements): string | undefined {
  const needed = isUploadToken(grant) ? uploadScopes : scopes
  if (needed === undefined) {
    const prefix = uploadPrefix(grant)
    return `an upload token cannot use this route. It can publish, list ("name ls") and read the names below "${prefix}"`
  }
  const missing = needed.filter((scope) => !hasScope(grant, scope))
  return missing.length > 0 ? `this token lacks the scope ${missing.join(', ')}` : undefined
}

/** Returns the reason why a caller may not use a route, or undefined if it may. */
export function whyRefused (route: Requirements, grant: Grant | undefined, rights: Rights): string | undefined {
  const { needs } = route
  return (grant && whyNotWithToken(grant, route)) ?? (needs && rights.whyNot[needs])
}
