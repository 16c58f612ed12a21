import type { Candidates } from '../../errors.ts'
import type { ApiResponse, HeaderList } from './response.ts'

/** Builds an error response from a status, a message, extra headers, and details on peers that could not hold a pin. */
export type Problem = (
  status: number,
  message: string,
  headers?: HeaderList,
  candidates?: readonly Candidates[]
) => ApiResponse
