/** Error predicates for the cluster module. */

/** Returns true if the remote peer denied the RPC call. Such peers are left out of responses. */
export const isAuthorizationError = (error: unknown): boolean =>
  error instanceof Error && error.name === 'RpcError' && 'kind' in error && error.kind === 'authorization'
