/**
 * Derives typed client methods from groups of route definitions, so that a program bundles only the groups that it
 * uses.
 */
import type { AbortOptions } from '../../base/component.ts'
import type { Infer } from '../../base/encoding/json-codec.ts'
import type { BodyOf, Definition } from '../definitions/definition.ts'
import { ApiError } from '../errors.ts'
import type { JsonClient } from './json-client.ts'
import type { Method } from './requests/request-sender.ts'
import type { RouteParameters } from './requests/route-call.ts'
import { decoded, decodedLines, requestOf } from './requests/route-call.ts'

type Group = Readonly<Record<string, Definition & { readonly method: Method }>>
type Arguments<Input> = Record<never, never> extends Input ? [input?: Input] : [input: Input]
type Result<D> = D extends { readonly response: infer C } ? Promise<Infer<C>>
  : D extends { readonly lines: infer C } ? AsyncIterable<Infer<C>>
  : Promise<void>

export type ClientOf<G extends Group> = {
  readonly [Name in keyof G]: (...input: Arguments<RouteParameters<G[Name]> & BodyOf<G[Name]>>) => Result<G[Name]>
}

/**
 * Returns an object with one method for each route in `group`. Each method takes an object with the path parameters,
 * the query parameters and the `body`.
 */
export function clientOf<G extends Group> (group: G, client: JsonClient, { signal }: AbortOptions = {}): ClientOf<G> {
  const methodOf = (route: Group[string]) => (input: { readonly body?: unknown } = {}): unknown => {
    const { body, response, lines } = route
    const request = [...requestOf(route, input), { signal, json: body?.encode(input.body as never) }] as const
    if (lines !== undefined) return decodedLines({ lines }, client.requestLines(...request))
    return client.request(...request).then((value) => {
      if (response === undefined) return undefined
      if (value == null) throw new ApiError(0, `${route.path}: the response is empty`)
      return decoded({ response }, value)
    })
  }
  const methods: unknown = Object.fromEntries(Object.entries(group).map(([name, route]) => [name, methodOf(route)]))
  return methods as ClientOf<G>
}
