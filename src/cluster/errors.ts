/**
 * Returns true if the error means that the remote peer denied the RPC call. Such peers are left out of cluster-wide
 * results.
 */
export const isAuthorizationError = (error: unknown): boolean =>
  error instanceof Error && error.name === 'RpcError' && 'kind' in error && error.kind === 'authorization'
