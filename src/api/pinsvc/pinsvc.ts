/** The peer's Pinning Service API, as used by `ipfs pin remote`. */
import { encodeJson } from '../../base/encoding/go/json.ts'
import { candidatesText } from '../../base/errors.ts'
import type { Cluster } from '../../cluster/cluster.ts'
import { pinsvcAudience } from '../auth/auth.ts'
import { isUploadToken } from '../auth/scopes.ts'
import { clusterOf } from '../auth/token-gate.ts'
import { forbidden } from '../errors.ts'
import type { Problem } from '../http/problem.ts'
import { jsonText } from '../http/response.ts'
import type { RequestParts } from '../routes/route.ts'
import type { Api, ServiceOptions } from '../service.ts'
import { createService } from '../service.ts'
import { clusterPins } from './cluster-pins.ts'
import { customerPins } from './customers/customer-pins.ts'
import type { PinRequests } from './customers/pin-requests.ts'
import { pinsvcRoutes } from './routes.ts'
import type { PinService } from './service.ts'
import type { Inventory } from './status.ts'

export const pinsvcProblem: Problem = (status, reason, headers = [], candidates) =>
  jsonText(
    encodeJson({ error: { reason, details: candidates === undefined ? undefined : candidatesText(candidates) } }),
    status,
    headers
  )

export interface PinsvcOptions extends ServiceOptions {
  /** Without it, the state of every pin is unknown. */
  readonly inventory?: Inventory | undefined
  /** The requests of customers. Without it, upload tokens are refused. */
  readonly requests?: PinRequests | undefined
}

export function createPinsvcApi (cluster: Cluster, { inventory, requests, ...options }: PinsvcOptions = {}): Api {
  function pinsOf ({ grant, clock, request }: RequestParts): PinService {
    if (grant === undefined || !isUploadToken(grant)) {
      return clusterPins(clusterOf(cluster, options.tokens, grant), clock, request)
    }
    if (requests === undefined) throw forbidden('this server takes no pins from upload tokens')
    return customerPins(requests, grant, request)
  }
  return createService({
    ...options,
    problem: pinsvcProblem,
    audience: pinsvcAudience,
    routes: pinsvcRoutes,
    context: (parts) => ({ ...parts, pins: pinsOf(parts), inventory })
  })
}
