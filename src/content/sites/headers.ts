/** The file `_headers`, in which sites for Netlify and Cloudflare Pages list their response headers. */
import { UnshareableError } from './unshareable.ts'

export const headersFile = '_headers'

/** The maximum number of characters to keep from a line that continues in the next chunk. */
const maxLineStart = 1024

/**
 * Passes the content of a `_headers` file through. Throws if it has a `Basic-Auth` line, because the gateway would not
 * check the password.
 */
export async function* withoutPassword (content: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const decoder = new TextDecoder()
  let lineStart = ''
  for await (const chunk of content) {
    // Remove NUL bytes, so that ASCII text is also recognized in a UTF-16 file.
    const lines = (lineStart + decoder.decode(chunk).replaceAll('\0', '')).split(/[\r\n]/)
    if (lines.some((line) => /^\s*basic-auth\s*:/i.test(line))) {
      throw new UnshareableError(
        `${headersFile} asks for a password, which the gateway does not check, so these pages would be public. Remove them or the line with Basic-Auth, or use a private link`
      )
    }
    lineStart = lines.at(-1)?.slice(0, maxLineStart) ?? ''
    yield chunk
  }
}
