import type { Candidates } from '../../errors.ts'
import type { ApiResponse, HeaderList } from './response.ts'

/** An error as an answer: status, text, more headers, and what is known of the peers that could not hold a pin. */
export type Problem = (
  status: number,
  message: string,
  headers?: HeaderList,
  candidates?: readonly Candidates[]
) => ApiResponse
