/** HTTP Basic authentication headers. */

/** Builds the value of the `Authorization` header (RFC 7617). */
export const basicAuthHeader = (user: string, password: string): string =>
  `Basic ${btoa(String.fromCharCode(...new TextEncoder().encode(`${user}:${password}`)))}`

/**
 * Moves the credentials of a URL (`https://ana:secret@example.org/`) into a header, because `fetch` rejects such URLs.
 * The returned address has no password, so it is safe to show in errors.
 */
export function splitCredentials (
  text: string
): { readonly address: string, readonly headers: Readonly<Record<string, string>> } {
  const url = new URL(text)
  const { username, password } = url
  if (username === '' && password === '') return { address: text, headers: {} }
  url.username = url.password = ''
  return {
    address: url.href,
    headers: { Authorization: basicAuthHeader(decodeURIComponent(username), decodeURIComponent(password)) }
  }
}
