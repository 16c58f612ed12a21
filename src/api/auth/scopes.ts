/**
 * The permissions that a token can have. `share` allows making pins public. `invite` allows creating join links that contain the cluster secret. `admin`
 * allows everything.
 */
export const scopes = ['read', 'pin', 'unpin', 'share', 'invite', 'admin'] as const
export type Scope = typeof scopes[number]
export const isScope = (text: unknown): text is Scope => scopes.some((scope) => scope === text)
