/**
 * Validates REST API responses against the API's OpenAPI description. Anything that the description does not document
 * is an error.
 */
import addFormats from 'ajv-formats'
import type { ValidateFunction } from 'ajv/dist/2020.js'
import { Ajv2020 } from 'ajv/dist/2020.js'
import { statusLineType } from '../../src/api/http/stream.ts'

interface Media {
  readonly schema?: object
  readonly 'x-item-schema'?: object
}
interface ResponseSpec {
  readonly $ref?: string
  readonly headers?: Readonly<Record<string, unknown>>
  readonly content?: Readonly<Record<string, Media>>
}
export interface DescribedParameter {
  readonly name: string
  readonly in: 'query' | 'path' | 'header'
  readonly schema: Record<string, unknown>
}
export interface DescribedOperation {
  readonly operationId: string
  readonly parameters: readonly DescribedParameter[]
  readonly requestBody?: { readonly content: Readonly<Record<string, Media>> }
  readonly responses: Readonly<Record<string, ResponseSpec>>
  readonly security?: readonly unknown[]
}
/** The parsed `/openapi.json` document. */
export interface OpenApi {
  readonly openapi: string
  readonly paths: Readonly<Record<string, Readonly<Record<string, DescribedOperation>>>>
  readonly components: {
    readonly schemas: Readonly<Record<string, Record<string, unknown>>>,
    readonly responses: Readonly<Record<string, ResponseSpec>>
  }
}

/** A raw HTTP response. */
export interface TestResponse {
  readonly status: number
  /** Header names are in lowercase. */
  readonly headers: ReadonlyArray<readonly [string, string]>
  readonly text: string
  readonly trailers: ReadonlyArray<readonly [string, string]>
}

/**
 * Returns a copy of the schema that rejects unknown properties, so that undocumented fields are caught. The published
 * schemas allow unknown properties for forward compatibility.
 */
function closed (schema: unknown): unknown {
  if (Array.isArray(schema)) return schema.map(closed)
  if (typeof schema !== 'object' || schema === null) return schema
  const inner = Object.fromEntries(Object.entries(schema).map(([key, value]) => [key, closed(value)]))
  return 'properties' in inner && inner['type'] === 'object' && !('additionalProperties' in inner)
    ? { ...inner, additionalProperties: false }
    : inner
}

const specificity = (template: string): number => template.split('/').filter((part) => !part.startsWith('{')).length
const patternOf = (template: string): RegExp =>
  new RegExp(
    `^${
      template.split('/').map((part) => part === '{path}' ? '.+' : part.startsWith('{') ? '[^/]+' : RegExp.escape(part))
        .join('/')
    }$`
  )

export class ResponseValidator {
  readonly #description: OpenApi
  readonly #ajv = new Ajv2020({ strict: false, allErrors: true })
  readonly #validators = new Map<string, ValidateFunction>()
  readonly #templates: ReadonlyArray<readonly [RegExp, string]>

  constructor (description: OpenApi) {
    this.#description = description
    ;(addFormats as unknown as (ajv: Ajv2020) => void)(this.#ajv)
    this.#ajv.addSchema({ $id: 'api:/', components: { schemas: closed(description.components.schemas) } })
    this.#templates = Object.keys(description.paths).toSorted((a, b) => specificity(b) - specificity(a)).map((
      template
    ) => [patternOf(template), template])
  }

  /** Returns the operation that matches a request, or undefined if none is documented. */
  operation (method: string, url: string): DescribedOperation | undefined {
    const path = url.split('?')[0] ?? ''
    const found = this.#templates.find(([pattern, template]) =>
      pattern.test(path) && this.#description.paths[template]?.[method.toLowerCase()] !== undefined
    )
    return found === undefined ? undefined : this.#description.paths[found[1]]?.[method.toLowerCase()]
  }

  /** Returns why the value does not match the schema, or undefined if it does. */
  #mismatch (schema: object, value: unknown): string | undefined {
    const key = JSON.stringify(schema)
    let validate = this.#validators.get(key)
    if (validate === undefined) {
      validate = this.#ajv.compile({ ...closed(JSON.parse(key.replaceAll('"#/', '"api:/#/'))) as object })
      this.#validators.set(key, validate)
    }
    return validate(value) === true ? undefined : this.#ajv.errorsText(validate.errors)
  }

  #lines (item: object, text: string, hasEnd: boolean): string | undefined {
    const lines = text.split('\n').filter((line) => line !== '').map((line) =>
      JSON.parse(line) as Record<string, unknown>
    )
    const end = hasEnd ? lines.pop() : undefined
    if (hasEnd && end?.['stream_status'] !== 'complete' && end?.['stream_status'] !== 'failed') {
      return 'the last line has no valid stream_status'
    }
    return lines.map((line) => this.#mismatch(item, line)).find((reason) => reason !== undefined)
  }

  /**
   * Returns how a response deviates from the description. Returns undefined if it conforms or the operation is
   * undocumented.
   */
  violation (method: string, url: string, { status, headers, text }: TestResponse): string | undefined {
    const operation = this.operation(method, url)
    if (operation === undefined) return undefined
    const declared = operation.responses[status]
    if (declared === undefined) return `status ${status} is not described`
    const spec = declared.$ref === undefined
      ? declared
      : this.#description.components.responses[declared.$ref.split('/').at(-1) ?? '']
    if (spec === undefined) return `${declared.$ref} cannot be resolved`
    const type = headers.find(([name]) => name === 'content-type')?.[1]
    if (text === '') return undefined
    const media = spec.content?.[type ?? ''] ?? spec.content?.['*/*']
    if (media === undefined) return `status ${status} with content of type ${type} is not described`
    const { schema, 'x-item-schema': item } = media
    if (type?.includes('json') !== true || (schema === undefined && item === undefined)) return undefined
    const ofLines = item === undefined
      ? undefined
      : this.#lines(item, text, type.includes(statusLineType.split(';')[1] ?? ''))
    if (item !== undefined && ofLines === undefined) return undefined
    return schema === undefined ? ofLines : this.#mismatch(schema, JSON.parse(text))
  }
}
