/**
 * A streaming answer to an upload. If a network is in between, it begins after the last byte of the upload: a proxy
 * stops sending an upload once its answer has begun.
 */
import type { Body, HeaderList } from './response.ts'
import { ApiResponse } from './response.ts'

export interface UploadAnswerComponents {
  readonly answer: ApiResponse
  /** Begin while the upload is still coming in. */
  readonly isEarly: boolean
  /** The answer instead of this one if it failed before it began. `error` is a failure that its body does not know. */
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

/** The same answer with this in place of its body. */
export function withBody (answer: ApiResponse, body: Body): ApiResponse {
  const { status, headers, trailers } = answer
  const changed = new ApiResponse({ status, headers, body, trailers })
  return answer instanceof UploadAnswer
    ? new UploadAnswer({ answer: changed, isEarly: answer.isEarly, instead: answer.instead })
    : changed
}
