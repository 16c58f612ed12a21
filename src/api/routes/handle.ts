/** Connects a route's definition to its handler. */
import type { PeerId } from '@libp2p/interface'
import type { CID } from 'multiformats/cid'
import { asObject, parseJson } from '../../base/encoding/go/json.ts'
import type { AnyCodec, Infer } from '../../base/encoding/json-codec.ts'
import type { BodyOf, Definition, ParameterName, QueryOf } from '../definitions/definition.ts'
import type { OperationName } from '../definitions/operations.ts'
import { badRequest, orBadRequest } from '../errors.ts'
import { bodyText } from '../http/body.ts'
import { ApiResponse, json, noContent } from '../http/response.ts'
import { linesOf, listing } from '../http/stream.ts'
import { cidParameter, peerParameter } from '../query.ts'
import type { RestRoute, RouteContext } from './route.ts'

/** A route definition that is included in `allRoutes` (definitions/all.ts), and so has an operation name. */
export type Registered = Definition & { readonly name: OperationName }

/** The validated path parameters, query parameters and body of a request. */
export type Input<D extends Definition> =
  & QueryOf<D>
  & BodyOf<D>
  & {
    readonly [Name in ParameterName<D['path']>]: Name extends 'cid' ? CID : Name extends 'peer' ? PeerId : string
  }

export type Result<D> = D extends { readonly response: infer C } ? Infer<C>
  : D extends { readonly lines: infer C } ? AsyncIterable<Infer<C>> | Iterable<Infer<C>>
  : void

/** The result of a handler. An ApiResponse is sent as it is. */
type Output<D> = Result<D> | ApiResponse | Promise<Result<D> | ApiResponse>

const validated = ({ decode }: AnyCodec, value: Parameters<typeof decode>[0], at: string): unknown =>
  orBadRequest(() => decode(value, at, true), (reason) => reason)

async function inputOf (route: Definition, { request, query, param }: RouteContext): Promise<unknown> {
  const input: Record<string, unknown> = {}
  for (const [, name = ''] of route.path.matchAll(/:(\w+)/g)) {
    input[name] = (name === 'cid' ? cidParameter : name === 'peer' ? peerParameter : String)(param(name))
  }
  for (const [name, field] of Object.entries(route.query ?? {})) {
    input[name] = validated(field, query.get(name) ?? undefined, name)
    if (!field.isOptional && !query.has(name)) throw badRequest(`parameter ${name} is required`)
  }
  if (route.body) {
    const text = await bodyText(request, route.maxBody ?? 16_384)
    // The parser's message is not passed on, because it quotes the body, which may contain a secret.
    const body = orBadRequest(
      () => asObject(parseJson(text || '{}'), 'body'),
      () => 'the request body must be a JSON object'
    )
    input['body'] = validated(route.body, body, 'body')
  }
  return input
}

/**
 * Creates a route from its definition and its handler. Only the definition determines who may call the route.
 *
 * `serviceOf` returns the service that is passed to the handler. It runs before the request is validated, so it can
 * report that the peer lacks a feature even if the request is invalid.
 */
export const handle = <D extends Definition & { readonly name: string }, Service = undefined>(
  route: D,
  handler: (context: RouteContext, input: Input<D>, service: Service) => NoInfer<Output<D>>,
  serviceOf?: (context: RouteContext) => Service | Promise<Service>
): RestRoute<D['name']> => [route.method, route.path, async (context) => {
  const service = await serviceOf?.(context) as Service
  const result: unknown = await handler(context, await inputOf(route, context) as Input<D>, service)
  if (result instanceof ApiResponse) return result
  const response = route.lines
    ? await listing(context.request, linesOf(result as Iterable<never>, route.lines.encode))
    : route.response
    ? json(route.response.encode(result as never))
    : noContent()
  return response.with(route.noStore ? [['Cache-Control', 'no-store']] : [])
}, route.name]
