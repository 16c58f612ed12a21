/** Derives the OpenAPI operation of each route from its definition. */
import type { Right } from '../auth/scopes.ts'
import type { Operation } from '../openapi/operation.ts'
import { cidInPath, emptyResponse, inQuery, jsonOf, jsonResponse, listing, notACid } from '../openapi/operation.ts'
import { ref } from '../openapi/values.ts'
import { allRoutes } from './all.ts'
import type { Definition } from './definition.ts'

function successOf ({ response, lines, noStore, doc: { returns } }: Definition): Operation['answers'] {
  if (returns === undefined) return {}
  if (lines !== undefined) return listing(lines.doc, returns)
  if (response === undefined) return emptyResponse(returns)
  return { 200: { ...jsonResponse(returns, response.doc), headers: noStore && { 'Cache-Control': 'no-store' } } }
}

const rightTexts: Readonly<Record<Right, { readonly note: string, readonly refusal: string }>> = {
  admin: {
    note: 'Needs admin rights, even if the API requires no credentials.',
    refusal: 'the caller has no admin rights'
  },
  invite: {
    note: 'Needs credentials or a token with the scope `invite`, even if the API has no credentials.',
    refusal: 'the caller may not invite'
  }
}

function operationOf (route: Definition): Operation {
  const { scopes, needs, query = {}, body, doc } = route
  const right = needs && rightTexts[needs]
  const parameters = Object.entries(query).map(([name, { doc: { description, ...schema }, isOptional }]) => ({
    ...inQuery(name, typeof description === 'string' ? description : name, schema),
    required: isOptional !== true
  }))
  const invalid = route.path.includes(':cid') ? notACid : route.path.includes(':peer') ? 'invalid peer ID' : undefined
  const content = doc.bodyType === undefined ? body && jsonOf(body.doc) : { [doc.bodyType]: {} }
  return {
    ...doc,
    ...right && { description: [right.note, doc.description ?? []].flat().join(' ') },
    scopes,
    path: { cid: cidInPath, peer: { description: 'the ID of the peer', schema: ref('PeerId') }, ...doc.path },
    parameters: [...doc.parameters ?? [], ...parameters],
    body: content && { description: doc.body ?? 'the request', content },
    answers: { ...successOf(route), ...doc.answers },
    failures: {
      ...(parameters.length > 0 || body !== undefined) && { 400: 'invalid request' },
      ...invalid && { 400: invalid },
      ...right && { 403: right.refusal },
      ...doc.failures
    }
  }
}

const operationsOf = <Name extends string>(routes: Record<Name, Definition | Operation>) =>
  Object.fromEntries(
    Object.entries<Definition | Operation>(routes).map((
      [name, route]
    ) => [name, 'doc' in route ? operationOf(route) : route])
  ) as { [Key in Name]: Operation }

/** The OpenAPI operations, by name. */
export const all = operationsOf(allRoutes)
export type OperationName = keyof typeof all

/** An HTTP method, a router path pattern, and the name of the OpenAPI operation that describes them. */
export type Endpoint = readonly [method: string, pattern: string, operation: OperationName]
