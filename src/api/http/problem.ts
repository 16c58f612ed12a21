import type { ErrorCode } from '../../base/error-codes.ts'
import type { Candidates } from '../../base/errors.ts'
import type { ApiResponse, HeaderList } from './response.ts'

/** Builds an error response. `candidates` gives the reason why each peer could or could not hold the pin. */
export type Problem = (
  status: number,
  message: string,
  headers?: HeaderList,
  candidates?: readonly Candidates[],
  errorCode?: ErrorCode
) => ApiResponse
