/** The peer's Pinning Service API, as used by `ipfs pin remote`. */
import { encodeJson } from '../../base/encoding/go/json.ts'
import { candidatesText } from '../../base/errors.ts'
import type { Cluster } from '../../cluster/cluster.ts'
import { pinsvcAudience } from '../auth/auth.ts'
import { clusterOf } from '../auth/token-gate.ts'
import type { Problem } from '../http/problem.ts'
import { jsonText } from '../http/response.ts'
import type { Api, ServiceOptions } from '../service.ts'
import { createService } from '../service.ts'
import { pinsvcRoutes } from './routes.ts'

export const pinsvcProblem: Problem = (status, reason, headers = [], candidates) =>
  jsonText(
    encodeJson({ error: { reason, details: candidates === undefined ? undefined : candidatesText(candidates) } }),
    status,
    headers
  )

export const createPinsvcApi = (cluster: Cluster, options: ServiceOptions = {}): Api =>
  createService({
    ...options,
    problem: pinsvcProblem,
    audience: pinsvcAudience,
    routes: pinsvcRoutes,
    context: (parts) => ({ ...parts, cluster: clusterOf(cluster, options.tokens, parts.grant) })
  })
