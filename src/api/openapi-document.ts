/** Generates the OpenAPI 3.1 document of the REST API from the route table. */
import type { Json, JsonObject } from '../base/encoding/go/json.ts'
import { ownVersion } from '../base/version.ts'
import type { Endpoint, OperationName } from './definitions/operations.ts'
import { all } from './definitions/operations.ts'
import { statusLineType } from './http/stream.ts'
import type { Answer, Parameter } from './openapi/operation.ts'
import { jsonOf } from './openapi/operation.ts'
import { ref, values } from './openapi/values.ts'

const about = `The REST API of a pinswarm peer: a superset of the IPFS Cluster 1.1.6 API.

Every JSON value ends with a newline. Streamed lists contain one JSON value per line and have the content type application/json, as in the Go implementation. \
The X-Stream-Error trailer reports an error that ends the stream early. Clients that cannot read trailers can send \`Accept: ${statusLineType}\` to get a final status line: \
{"stream_status":"complete"} or {"stream_status":"failed","code":500,"message":"…"}, with an \`error_code\` if the cause has one. \`x-item-schema\` describes each line.

Paths with a trailing slash (307) or with double slashes (301) are redirected. An unsupported method on a known path gets 405. \
A request whose URL or headers are too large gets 431, with an error that states the limits. A request that is not valid HTTP gets 400 without a body. A variable named \`path\` may contain slashes.`

const security = {
  basic: { type: 'http', scheme: 'basic' },
  bearer: { type: 'http', scheme: 'bearer', bearerFormat: 'JWT, or a scoped token' }
}

interface Path {
  readonly template: string
  readonly names:
    readonly string[] /** `suffix` tells apart the OpenAPI paths that are generated from the same route pattern. */
  readonly suffix: string
}

/**
 * Expands a route pattern to OpenAPI paths. `:name` and `:name{.+}` become path variables. `:name{(?:a|b)}` produces
 * one path for `a` and one for `b`.
 */
function pathsOf (pattern: string): readonly Path[] {
  const [whole = '', choices = ''] = /:\w+\{\(\?:([\w|]+)\)\}/.exec(pattern) ?? []
  if (whole !== '') {
    return choices.split('|').flatMap((choice) =>
      pathsOf(pattern.replace(whole, choice)).map((path) => ({ ...path, suffix: `_${choice}` }))
    )
  }
  const names: string[] = []
  const template = pattern.replaceAll(/:(\w+)(?:\{[^}]*\})?/g, (_, name: string) => {
    names.push(name)
    return `{${name}}`
  })
  return [{ template, names, suffix: '' }]
}

const headersOf = (headers: Answer['headers']): JsonObject | undefined =>
  headers === undefined
    ? undefined
    : Object.fromEntries(
      Object.entries(headers).map(([name, description]) => [name, { description, schema: { type: 'string' } }])
    )

const responseOf = ({ description, content, headers }: Answer): JsonObject => ({
  description,
  headers: headersOf(headers),
  content: content as JsonObject | undefined
})
const failure = (description: string): JsonObject => ({ description, content: jsonOf(ref('Error')) as JsonObject })
const parameterOf = ({ name, in: where, description, required, schema, style, explode }: Parameter): JsonObject => ({
  name,
  in: where,
  description,
  required: required ?? where === 'path',
  style,
  explode,
  schema
})
const responseRef = (name: string): JsonObject => ({ $ref: `#/components/responses/${name}` })

function operationOf (name: OperationName, { names, suffix }: Path, method: string, isSecured: boolean): JsonObject {
  const { summary, description, parameters = [], path = {}, body, answers, failures, scopes } = all[name]
  const isOpen = scopes.length === 0
  const variables = names.map((variable) =>
    parameterOf({
      name: variable,
      in: 'path',
      description: 'a path parameter',
      schema: { type: 'string', minLength: 1 },
      ...path[variable]
    })
  )
  const isWrite = !['GET', 'HEAD'].includes(method)
  const needsAuth = isSecured && !isOpen
  return {
    operationId: `${name}${suffix}`,
    summary,
    description,
    parameters: [...variables, ...parameters.map(parameterOf)],
    requestBody: body === undefined ? undefined : { required: true, ...body } as unknown as JsonObject,
    responses: {
      ...isWrite && { 400: failure('invalid request'), 409: failure('pinswarm refuses the request; see `error_code`') },
      ...Object.fromEntries(Object.entries(answers).map(([status, each]) => [status, responseOf(each)])),
      ...Object.fromEntries(Object.entries(failures).map(([status, when]) => [status, failure(when)])),
      ...names.includes('path') ? { 301: responseRef('Cleaned'), 307: responseRef('WithoutSlash') } : {},
      ...needsAuth ? { 401: responseRef('Unauthorized') } : {},
      ...needsAuth || isWrite ? { 403: responseRef('Forbidden') } : {},
      431: responseRef('HeadersTooLarge')
    },
    security: !isSecured ? undefined : isOpen ? [] : [{ basic: [] }, { bearer: [] }]
  }
}

const responses = (isSecured: boolean): JsonObject => ({
  Cleaned: { description: 'redirect to the path without double slashes', headers: headersOf({ Location: 'the path' }) },
  WithoutSlash: {
    description: 'redirect to the path without the trailing slash',
    headers: headersOf({ Location: 'the path' }),
    content: { 'text/html; charset=utf-8': {} }
  },
  HeadersTooLarge: failure('the URL or the headers exceed a size limit, which the error message states'),
  Forbidden: failure(
    `${
      isSecured ? 'the scoped token does not allow the operation, or ' : ''
    }the CORS rules do not allow this cross-origin write request`
  ),
  ...isSecured
    ? {
      Unauthorized: {
        ...failure('missing or invalid credentials'),
        headers: headersOf({ 'Www-Authenticate': 'the supported authentication schemes' })
      }
    }
    : {}
})

/** Moves each schema that has a `title` to `schemas`, and leaves a reference in its place. */
function hoisted (value: Json | undefined, schemas: Record<string, Json>): Json | undefined {
  if (typeof value !== 'object' || value === null) return value
  if (Array.isArray(value)) return value.map((item: Json) => hoisted(item, schemas) ?? null)
  const copy = Object.fromEntries(
    Object.entries(value as JsonObject).map(([key, item]) => [key, hoisted(item, schemas)])
  )
  const { title, ...schema } = copy
  if (typeof title !== 'string') return copy
  schemas[title] = schema
  return { $ref: `#/components/schemas/${title}` }
}

/** Builds the OpenAPI document. `isSecured` means that the API requires authentication. */
export function openApiOf (endpoints: readonly Endpoint[], { isSecured }: { readonly isSecured: boolean }): JsonObject {
  const paths: Record<string, Record<string, JsonObject>> = {}
  for (const [method, pattern, operation] of endpoints) {
    for (const path of pathsOf(pattern)) {
      ;(paths[path.template] ??= {})[method.toLowerCase()] = operationOf(operation, path, method, isSecured)
    }
  }
  const schemas = { ...values }
  return {
    openapi: '3.1.1',
    info: {
      title: 'pinswarm',
      summary: 'The REST API of an IPFS Cluster peer',
      description: about,
      version: ownVersion,
      license: { name: 'MIT OR Apache-2.0', identifier: 'MIT OR Apache-2.0' }
    },
    servers: [{ url: '/' }],
    paths: hoisted(paths, schemas),
    components: { schemas, responses: responses(isSecured), securitySchemes: isSecured ? security : undefined }
  }
}
