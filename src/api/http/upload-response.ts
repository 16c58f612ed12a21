/**
 * A streaming response to an upload. Over a network it starts only after the last byte of the upload, because proxies
 * stop forwarding an upload once the response has started.
 */
import type { Body, HeaderList } from './response.ts'
import { ApiResponse } from './response.ts'

export interface UploadAnswerComponents {
  readonly answer: ApiResponse
  /** Start the response while the upload is still in progress. */
  readonly isEarly: boolean
  /**
   * Returns the error response to send if the upload failed before this response started. `error` is a failure from
   * outside the response body.
   */
  readonly instead: (error?: unknown) => ApiResponse | undefined
}

export class UploadAnswer extends ApiResponse {
  readonly isEarly: boolean
  readonly instead: UploadAnswerComponents['instead']

  constructor ({ answer, isEarly, instead }: UploadAnswerComponents) {
    super(answer)
    this.isEarly = isEarly
    this.instead = instead
  }

  override with (headers: HeaderList): UploadAnswer {
    return new UploadAnswer({
      answer: super.with(headers),
      isEarly: this.isEarly,
      instead: (error) => this.instead(error)?.with(headers)
    })
  }
}

/** Returns a copy of the response with a different body. */
export function withBody (answer: ApiResponse, body: Body): ApiResponse {
  const { status, headers, trailers } = answer
  const changed = new ApiResponse({ status, headers, body, trailers })
  return answer instanceof UploadAnswer
    ? new UploadAnswer({ answer: changed, isEarly: answer.isEarly, instead: answer.instead })
    : changed
}
