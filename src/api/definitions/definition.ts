/**
 * Defines the REST routes that the Go implementation lacks. Everything else is derived from a route's definition:
 * - `handle` derives the request validation and the response encoding.
 * - `clientOf` derives the client method.
 * - operations.ts derives the OpenAPI operation.
 */
import { parseBool } from '../../base/encoding/go/bool.ts'
import { asText } from '../../base/encoding/go/json.ts'
import type { AnyCodec, Codec, Infer, Shape } from '../../base/encoding/json-codec.ts'
import { codec, optional } from '../../base/encoding/json-codec.ts'
import { DecodeError } from '../../base/errors.ts'
import type { Right, Scope } from '../auth/scopes.ts'
import type { Operation } from '../openapi/operation.ts'
import { goBoolean } from '../openapi/parameters.ts'

/**
 * The OpenAPI documentation of a route. The responses and parameters are generated from the route's schemas. Use
 * `answers` to document further responses, and `parameters` to document further parameters.
 */
export interface RouteDoc extends Partial<Omit<Operation, 'body' | 'scopes'>> {
  readonly summary: string
  /**
   * The description of the successful response. Omit it if that response is listed in `answers`, as a binary one is.
   */
  readonly returns?: string
  readonly body?: string
  /** The media type of a request body that is not JSON. The handler reads such a body itself. */
  readonly bodyType?: string
}

interface Options {
  /** The right (`admin` or `invite`) that a caller must have. It is checked even if the API requires no credentials. */
  readonly needs?: Right | undefined
  /** The query parameters, each with a codec that decodes a string. Unlisted parameters are ignored. */
  readonly query?: Readonly<Record<string, AnyCodec>>
  readonly body?: AnyCodec
  /** The maximum length of the request body, in characters. @default 16_384 */
  readonly maxBody?: number
  /** The response, if it is one JSON value. With neither this nor `lines`, the response is 204. */
  readonly response?: AnyCodec
  /** The codec of each item, if the response is a list with one JSON value per line. */
  readonly lines?: AnyCodec
  /** Sends `Cache-Control: no-store`. */
  readonly noStore?: true
}

export interface Definition extends Options {
  readonly method: 'GET' | 'HEAD' | 'POST' | 'DELETE'
  /** The path pattern, in which `:name` marks a parameter. `:cid` must be a CID, and `:peer` must be a peer ID. */
  readonly path: string
  /** The scopes that the route requires. A scoped token must have all of them. */
  readonly scopes: readonly Scope[]
  /** The route's documentation in `/openapi.json`. Browser builds omit it. */
  readonly doc: RouteDoc
}

/** Starts a route definition. Call `about` on the result to add the documentation and complete the definition. */
export const route = <Method extends Definition['method'], Path extends string, const S extends Options = object>(
  method: Method,
  path: Path,
  scopes: readonly Scope[],
  options?: S
) => ({
  method,
  path,
  scopes,
  ...options as S,
  about: (doc: RouteDoc) => ({ method, path, scopes, ...options as S, doc })
})

/** Defines a group of routes. Each key becomes the name of the client method and of the OpenAPI operation. */
export const define = <const T extends Readonly<Record<string, Definition>>>(routes: T) =>
  Object.fromEntries(Object.entries(routes).map(([name, each]) => [name, { ...each, name }])) as {
    readonly [Name in keyof T]: T[Name] & { readonly name: Name }
  }

/** The names of the parameters in a path. */
export type ParameterName<Path> = Path extends `${infer Head}/${infer Tail}` ? ParameterName<Head> | ParameterName<Tail>
  : Path extends `:${infer Name}{${string}` ? Name
  : Path extends `:${infer Name}` ? Name
  : never

export type QueryOf<D> = D extends { readonly query: infer Query } ? Shape<Query> : unknown
export type BodyOf<D> = D extends { readonly body: infer Body } ? { readonly body: Infer<Body> } : unknown

/** A boolean query parameter, in any spelling that Go accepts. */
export const flag = optional(codec((value, at) => {
  const parsed = value !== '' && parseBool(asText(value, at))
  if (parsed === undefined) throw new DecodeError(`parameter ${at} invalid`)
  return parsed
})).about(goBoolean)

/** A query parameter that is false unless it is `true`. */
export const isTrue = optional(codec((value) => value === 'true')).about({ type: 'string' })

/** Describes a query parameter that is a whole number. */
export const whole = (expected = 'a whole number', pattern = /^\d+$/): Codec<number> =>
  codec((value, at) => {
    if (!pattern.test(asText(value, at))) throw new DecodeError(`${at} must be ${expected}`)
    return Number(value)
  }).about({ type: 'integer' })

export const optionalFeature = isTrue.about('`true`: respond with 204 instead of 404 if the feature is off')
