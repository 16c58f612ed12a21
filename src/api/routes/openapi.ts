/** `GET /openapi.json`: what this API is. It asks for the same login as the routes that it tells of. */
import { ApiError } from '../errors.ts'
import { json } from '../http/response.ts'
import type { RestRoute } from './route.ts'

export const openApiRoutes: readonly RestRoute[] = [
  ['GET', '/openapi.json', ({ openApi }) => {
    if (openApi === undefined) throw new ApiError(404, 'this peer does not describe its API')
    return json(openApi())
  }, 'openApi']
]
