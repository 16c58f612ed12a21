/** Returns a random ID for a change of a name. Pages that are served over plain HTTP lack `crypto.randomUUID`. */
export const newRequestId = (): string => crypto.getRandomValues(new Uint32Array(4)).join('-')
