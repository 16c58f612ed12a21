/** Decides whether a token may make content public, whichever route it uses. */
import { forbidden } from '../errors.ts'
import { hasScope } from './scopes.ts'
import type { Grant } from './tokens.ts'

/**
 * The origin of content. `uploaded` content consists only of bytes that the request has sent. `stored` content may
 * include blocks that the cluster already stores.
 */
export type ContentSource = 'uploaded' | 'stored'

/** Throws a 403 error unless the token may share content from this source. */
export function requireSharing (grant: Grant, source: ContentSource): void {
  if (!hasScope(grant, 'share')) throw forbidden('sharing needs the scope share')
  // Sharing stored content also needs `read`, or the token could read anything by sharing it and using the gateway.
  if (source === 'stored' && !hasScope(grant, 'read')) {
    throw forbidden('sharing a CID, a path or a CAR file also needs the scope read')
  }
}
