/** Types and helpers for describing a route concisely in OpenAPI 3.1 terms. */
import type { Scope } from '../auth/scopes.ts'
import { statusLineType } from '../http/stream.ts'
import type { Schema } from './schema.ts'
import type { ValueName } from './values.ts'
import { ref } from './values.ts'

/** Maps response header names to their descriptions. */
export type Headers = Readonly<Record<string, string>>

export interface Media {
  readonly schema?:
    | Schema
    | undefined /** `x-item-schema` describes each line of a JSON Lines body, which OpenAPI 3.1 cannot express. */
  readonly 'x-item-schema'?: Schema | undefined
}

export interface Answer {
  readonly description: string
  readonly content?: Readonly<Record<string, Media>> | undefined
  readonly headers?: Headers | undefined
}

export interface Parameter {
  readonly name: string
  readonly in: 'query' | 'path' | 'header'
  readonly description: string
  readonly schema: Schema
  /** @default true for a path parameter, and false for any other parameter */
  readonly required?: boolean | undefined
  /** How an object is serialized in the query. If omitted, the parameter is a single value. */
  readonly style?: 'form' | undefined
  readonly explode?: boolean | undefined
}

export interface RequestBody {
  readonly description: string
  readonly content: Readonly<Record<string, Media>>
}

/** The HTTP error statuses that a route can document. The body of each such response follows the `Error` schema. */
export type Failure = 400 | 401 | 403 | 404 | 406 | 409 | 429 | 500 | 503 | 504

export interface Operation {
  /**
   * The required scopes. A scoped token must have all of them. A route without scopes never requires authentication.
   */
  readonly scopes: readonly Scope[]
  readonly summary: string
  readonly description?: string | undefined
  /** Query and header parameters. @default none */
  readonly parameters?: readonly Parameter[] | undefined
  /** Path parameters, by name. @default none */
  readonly path?: Readonly<Record<string, Omit<Parameter, 'name' | 'in'>>> | undefined
  /** @default none */
  readonly body?: RequestBody | undefined
  /** Responses by status code. */
  readonly answers: Readonly<Record<number, Answer>>
  /** Maps each HTTP error status to a description of what causes it. */
  readonly failures: Readonly<Partial<Record<Failure, string>>>
}

export const jsonOf = (schema: Schema): Readonly<Record<string, Media>> => ({ 'application/json': { schema } })
/** Describes a response with a single JSON value. */
export const jsonResponse = (description: string, schema: Schema): Answer => ({ description, content: jsonOf(schema) })
export const value = (name: ValueName, description: string): Readonly<Record<number, Answer>> => ({
  200: jsonResponse(description, ref(name))
})
export const emptyResponse = (description: string): Readonly<Record<number, Answer>> => ({
  204: { description, content: undefined }
})

const lines = (item: Schema, headers: Headers = {}): Pick<Answer, 'content' | 'headers'> => ({
  content: { 'application/json': { 'x-item-schema': item }, [statusLineType]: { 'x-item-schema': item } },
  headers: {
    Trailer: 'X-Stream-Error: the error that ended the stream, or empty on success.',
    ...headers
  }
})
export const streamOf = (item: Schema, description: string, headers?: Headers): Answer => ({
  description: `${description}, one JSON value per line`,
  ...lines(item, headers)
})
/** Describes the responses of a list route: 200 with JSON Lines, or 204 if there are no items. */
export const listing = (item: Schema, description: string): Readonly<Record<number, Answer>> => ({
  200: streamOf(item, description),
  204: { description: 'the list is empty', headers: { Trailer: 'X-Stream-Error' } }
})

export const inQuery = (name: string, description: string, schema: Schema): Parameter => ({
  name,
  in: 'query',
  description,
  schema
})
export const inHeader = (name: string, description: string, schema: Schema): Parameter => ({
  name,
  in: 'header',
  description,
  schema
})

export const cidInPath = { description: 'a CID in any common base encoding', schema: ref('Cid') }
export const notACid = 'invalid CID'
