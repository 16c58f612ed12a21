import { ApiError } from '../../../src/api/client.ts'

/** Undefined where the peer does not have this part: it is not configured there, or the peer is older. */
export const unlessAbsent = async <T>(call: Promise<T>): Promise<T | undefined> =>
  await call.catch((error: unknown) => {
    if (error instanceof ApiError && error.code === 404) return undefined
    throw error
  })
