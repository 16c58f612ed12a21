/** The error pages for browsers. Other clients get the message as plain text. */
import { escapeHtml } from '../../../base/encoding/html.ts'
import type { ApiRequest, HeaderList } from '../../http/response.ts'
import { ApiResponse } from '../../http/response.ts'
import { htmlType, page } from './layout.ts'

export const wantsPage = (headers: ApiRequest['headers']): boolean =>
  headers.get('accept')?.includes('text/html') === true

function errorResponse (
  status: number,
  [title = '', ...paragraphs]: readonly string[],
  headers: HeaderList = []
): ApiResponse {
  const text = paragraphs.map((paragraph) => `<p>${escapeHtml(paragraph)}</p>`).join('\n')
  return new ApiResponse({
    status,
    headers: [
      ['Content-Type', htmlType],
      ['Cache-Control', 'no-store'],
      ['Content-Security-Policy', "default-src 'none'; style-src 'unsafe-inline'"],
      ...headers
    ],
    body: page(title, `<div class="notice"><h1>${escapeHtml(title)}</h1>\n${text}</div>`)
  })
}

/** Returns the heading and the paragraphs that explain an error to a visitor. */
function explanation (status: number, message: string): readonly string[] {
  if (status === 404) {
    return [
      'Nothing was found here',
      'This content does not exist, or is not shared.',
      'Check the address, or ask the person who sent it.'
    ]
  }
  const sentence = `${message.charAt(0).toUpperCase()}${message.slice(1)}.`
  if (status === 410) return ['This content was taken down', sentence]
  if (status === 429 || status === 503) return ['The server is busy', sentence]
  return [status >= 500 ? 'This content is not available right now' : 'This request cannot be served', sentence]
}

export const errorPage = (status: number, message: string, headers: HeaderList): ApiResponse =>
  errorResponse(status, explanation(status, message), headers)

/** Returns the same page for unknown, expired and revoked links, so that it reveals nothing about a token. */
export const invalidLinkPage = (): ApiResponse =>
  errorResponse(404, [
    'This link does not work',
    'It may have expired or been revoked, or a part of it may be missing.',
    'Ask the person who sent it for a new link.'
  ])
