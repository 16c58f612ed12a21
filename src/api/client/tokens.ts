/** The interface through which the backend of an application manages API tokens. */
import type { AbortOptions } from '../../base/component.ts'
import type { Scope } from '../auth/scopes.ts'
import { tokensApi } from '../definitions/tokens.ts'
import { clientOf } from './client-of.ts'
import type { JsonClient } from './json-client.ts'

export interface TokenRequest {
  readonly owner: string
  /**
   * The operations that the token allows. With `publish`, it is an upload token: it can use only the names under
   * `users/OWNER/`.
   */
  readonly scopes: readonly Scope[]
  /** The quota in bytes. It is required for an upload token, and refused for any other. */
  readonly maxBytes?: number | undefined
  /** Whether an upload token can publish only encrypted versions. Servers up to 0.7.0 refuse it. @default false */
  readonly requiresEncryption?: boolean | undefined
  /** The lifetime, such as `12h`. @default the lifetime of the caller's credentials */
  readonly expires?: string | undefined
  /**
   * Whether `token` is a login code, which the dashboard exchanges once for an upload token, within seven days. Servers
   * up to 0.7.0 refuse it.
   * @default false
   */
  readonly login?: boolean | undefined
}

/** A token without its secret. Times are in Unix ms. */
export interface TokenInfo extends Omit<TokenRequest, 'expires' | 'login'> {
  readonly id: string
  readonly namePrefix?: string | undefined
  readonly maxPins?: number | undefined
  readonly createdAt: number
  readonly expiresAt?: number | undefined
  /** The end of its login code. It is absent without one, or once that is used. */
  readonly loginExpiresAt?: number | undefined
}

/** Manages the API tokens of one server. All methods need admin rights. */
export interface TokenClient {
  /** Creates a token. The server does not store the secret `token`, so it cannot be requested again. */
  create: (request: TokenRequest, options?: AbortOptions) => Promise<TokenInfo & { readonly token: string }>
  list: (options?: AbortOptions) => Promise<readonly TokenInfo[]>
  revoke: (id: string, options?: AbortOptions) => Promise<void>
}

export const tokenClient = (client: JsonClient): TokenClient => ({
  create: async (body, options) => await clientOf(tokensApi, client, options).tokenCreate({ body }),
  list: async (options) => await clientOf(tokensApi, client, options).tokens(),
  revoke: async (id, options) => await clientOf(tokensApi, client, options).tokenRevoke({ id })
})
