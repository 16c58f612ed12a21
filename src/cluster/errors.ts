const rpcKindOf = (error: unknown): unknown =>
  error instanceof Error && error.name === 'RpcError' && 'kind' in error ? error.kind : undefined

/** Returns true if the remote peer has responded with an error. After any other failure, it may have applied the call. */
export const isRefusal = (error: unknown): boolean => (rpcKindOf(error) ?? 'client') !== 'client'

/**
 * Returns true if the error means that the remote peer denied the RPC call. Such peers are left out of cluster-wide
 * results.
 */
export const isAuthorizationError = (error: unknown): boolean => rpcKindOf(error) === 'authorization'
