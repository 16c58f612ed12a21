/**
 * Returns a random ID for a request that changes a name. `crypto.randomUUID` is not used, because pages that are served
 * over plain HTTP lack it.
 */
export const newRequestId = (): string => crypto.getRandomValues(new Uint32Array(4)).join('-')
