/**
 * The permissions that a token can have. Besides `read`, `pin` and `unpin`:
 *
 * - `share` allows making pins public.
 * - `invite` allows creating join links that contain the cluster secret.
 * - `admin` allows everything.
 * - `publish` makes the token an upload token, which can use only the names of its owner.
 */
export const scopes = ['read', 'pin', 'unpin', 'share', 'invite', 'admin', 'publish'] as const
export type Scope = typeof scopes[number]
export const isScope = (text: unknown): text is Scope => scopes.some((scope) => scope === text)

/**
 * A permission that is checked even if the API has no credentials configured. `invite` is one because it gives access
 * to the cluster secret.
 */
export type Right = 'admin' | 'invite'

interface Scoped {
  readonly scopes: readonly Scope[]
}

/** Returns true if a token has this scope, or `admin`. */
export const hasScope = (token: Scoped, scope: Scope): boolean =>
  token.scopes.includes(scope) || token.scopes.includes('admin')

export const isUploadToken = (token: Scoped | undefined): boolean => token?.scopes.includes('publish') === true
