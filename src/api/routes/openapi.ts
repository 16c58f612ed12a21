/** `GET /openapi.json`: serves the API description. It requires the same authentication as the routes it describes. */
import { ApiError } from '../errors.ts'
import { json } from '../http/response.ts'
import type { RestRoute } from './route.ts'

export const openApiRoutes: readonly RestRoute[] = [
  ['GET', '/openapi.json', ({ openApi }) => {
    if (openApi === undefined) throw new ApiError(404, 'this peer does not serve an OpenAPI document')
    return json(openApi())
  }, 'openApi']
]
