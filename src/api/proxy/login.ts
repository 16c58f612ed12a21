/** Limits the IPFS proxy to admins, because it cannot apply the scopes of a token to kubo's commands. */
import { systemClock } from '../../base/component.ts'
import type { Login } from '../auth/auth.ts'
import { rightsOf } from '../auth/rights.ts'
import type { TokenGate } from '../auth/token-gate.ts'
import { ApiResponse } from '../http/response.ts'
import type { Api } from '../service.ts'
import { kuboProblem } from './responses.ts'

const remedy =
  'The IPFS proxy needs a password of the REST API or an admin token, as in: ipfs --api-auth basic:USER:PASSWORD'

export function forAdmins (api: Api, login: Login, tokens: TokenGate): Api {
  const auth = login((status, message, headers) => kuboProblem(status, `${message}. ${remedy}`, headers), {
    tokens,
    clock: systemClock
  })
  return {
    close: api.close,
    fetch: async (request) => {
      // A preflight request has no credentials, and runs no command.
      if (request.method === 'OPTIONS') return new ApiResponse({ status: 204 })
      const caller = await auth.check(request, '')
      if (caller instanceof ApiResponse) return caller
      const { whyNot: { admin } } = await rightsOf(request, caller, async () => undefined)
      return admin === undefined ? await api.fetch(request) : kuboProblem(403, `forbidden: ${admin}. ${remedy}`)
    }
  }
}
