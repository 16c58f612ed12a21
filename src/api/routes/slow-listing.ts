import { mapped } from '../../base/async/mapped.ts'
import type { Codec } from '../../base/encoding/json-codec.ts'
import { withKeepAlive } from '../http/keep-alive.ts'
import type { ApiResponse } from '../http/response.ts'
import { streamed } from '../http/stream.ts'
import type { RouteContext } from './route.ts'

/**
 * Streams results that may be slow to arrive. The response starts at once and is kept alive, so that a proxy does not
 * time out.
 */
export const slowListing = <T>(
  { request, clock }: RouteContext,
  line: Codec<T>,
  results: AsyncIterable<NoInfer<T>>
): ApiResponse =>
  streamed(request, withKeepAlive(mapped(results, (result) => `${JSON.stringify(line.encode(result))}\n`), clock))
