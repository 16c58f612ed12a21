/**
 * A streaming response to an upload request. If the client is connected over a network, the response is held back until
 * the whole upload has arrived, because proxies stop forwarding an upload once the response starts.
 */
import type { Body, HeaderList } from './response.ts'
import { ApiResponse } from './response.ts'

export interface UploadResponseInit {
  readonly response: ApiResponse
  /** If true, the response starts while the upload is still in progress. */
  readonly isEarly: boolean
  /**
   * Returns the error response to send in place of this one if the upload failed before the response started. The
   * `error` argument is needed only for a failure that did not come from reading the response body.
   */
  readonly errorResponse: (error?: unknown) => ApiResponse | undefined
}

export class UploadResponse extends ApiResponse {
  readonly isEarly: boolean
  readonly errorResponse: UploadResponseInit['errorResponse']

  constructor ({ response, isEarly, errorResponse }: UploadResponseInit) {
    super(response)
    this.isEarly = isEarly
    this.errorResponse = errorResponse
  }

  override with (headers: HeaderList): UploadResponse {
    return new UploadResponse({
      response: super.with(headers),
      isEarly: this.isEarly,
      errorResponse: (error) => this.errorResponse(error)?.with(headers)
    })
  }
}

/** Returns a copy of the response with a different body. */
export function withBody (response: ApiResponse, body: Body): ApiResponse {
  const { status, headers, trailers } = response
  const changed = new ApiResponse({ status, headers, body, trailers })
  return response instanceof UploadResponse
    ? new UploadResponse({ response: changed, isEarly: response.isEarly, errorResponse: response.errorResponse })
    : changed
}
