/** Builds requests and decodes responses according to a route's definition. */
import { mapped } from '../../../base/async/mapped.ts'
import type { Json } from '../../../base/encoding/go/json.ts'
import type { Codec } from '../../../base/encoding/json-codec.ts'
import type { Identifier } from '../../../model/pin/pin.ts'
import type { Definition, ParameterName, QueryOf } from '../../definitions/definition.ts'

/**
 * The path and query parameters of a route. A query parameter can also be given as the raw string that a user typed,
 * which the peer validates.
 */
export type RouteParameters<D extends Definition> =
  & { [Name in keyof QueryOf<D>]: QueryOf<D>[Name] | string }
  & Readonly<Record<ParameterName<D['path']>, Identifier | number>>

/**
 * Returns the HTTP method of a route, and its path with the query string. Empty and false query parameters are omitted.
 * `others` holds additional query parameters.
 */
export function requestOf<D extends Definition> (
  route: D,
  parameters?: NoInfer<RouteParameters<D>>,
  others?: URLSearchParams
): readonly [method: D['method'], path: string] {
  const given = { ...parameters } as Readonly<Record<string, never>>
  const query = new URLSearchParams(others)
  for (const [name, field] of Object.entries(route.query ?? {})) {
    const value = field.encode(given[name] as never) ?? ''
    if (value !== '' && value !== false) query.set(name, value as string)
  }
  const path = route.path.replaceAll(/:(\w+)/g, (_, name: string) => encodeURIComponent(String(given[name])))
  return [route.method, query.size === 0 ? path : `${path}?${query.toString()}`]
}

export const decoded = <T>(route: { readonly response: Codec<T, never> }, value: Json | undefined): T =>
  route.response.decode(value, 'response')

export const decodedLines = <T>(
  route: { readonly lines: Codec<T, never> },
  lines: AsyncIterable<Json>
): AsyncGenerator<T> => mapped(lines, (line) => route.lines.decode(line, 'response'))
