/**
 * Returns true if the remote peer denied the RPC call. Callers leave a peer that denies a call out of their results.
 */
export const isAuthorizationError = (error: unknown): boolean =>
  error instanceof Error && error.name === 'RpcError' && 'kind' in error && error.kind === 'authorization'
