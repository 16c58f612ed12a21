import { decoded } from '../../../src/api/client/requests/route-call.ts'
import { hasStatus } from '../../../src/api/errors.ts'
import type { Codec } from '../../../src/base/encoding/json-codec.ts'
import type { Session } from './session.ts'

/** Resolves to undefined on a 404, which means that the feature is not configured or the peer is too old. */
export const unlessNotFound = async <T>(call: Promise<T>): Promise<T | undefined> =>
  await call.catch((error: unknown) => {
    if (hasStatus(error, 404)) return undefined
    throw error
  })

/** Gets the state of a server's optional feature, or undefined if it is off. Avoids a 404, which browsers log as an error. */
export async function optionalFeature<T> (
  { mode, client }: Session,
  route: { readonly method: 'GET', readonly path: string, readonly response: Codec<T> },
  signal: AbortSignal
): Promise<T | undefined> {
  if (mode === 'tab') return undefined
  const value = await unlessNotFound(client.json.request(route.method, `${route.path}?optional=true`, { signal }))
  return value === undefined ? undefined : decoded(route, value)
}
