import { ApiError } from '../../../src/api/client.ts'
import type { Session } from './session.ts'

/** Resolves to undefined on a 404, which means that the feature is not configured or the peer is too old. */
export const unlessNotFound = async <T>(call: Promise<T>): Promise<T | undefined> =>
  await call.catch((error: unknown) => {
    if (error instanceof ApiError && error.code === 404) return undefined
    throw error
  })

/** Gets the state of a server's optional feature, or undefined if it is off. Avoids a 404, which browsers log as an error. */
export const optionalFeature = async <T>(
  { mode, client }: Session,
  path: '/raft' | '/rewards',
  signal: AbortSignal
): Promise<T | undefined> =>
  mode === 'tab'
    ? undefined
    : await unlessNotFound(client.json.request('GET', `${path}?optional=true`, { signal })) as T | undefined
