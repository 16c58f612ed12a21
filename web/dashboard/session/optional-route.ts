import { ApiError } from '../../../src/api/client.ts'

/** Resolves to undefined on a 404, which means that the feature is not configured or the peer is too old. */
export const unlessNotFound = async <T>(call: Promise<T>): Promise<T | undefined> =>
  await call.catch((error: unknown) => {
    if (error instanceof ApiError && error.code === 404) return undefined
    throw error
  })
