/** Logins with a password, as a header. */

/** The value of `Authorization` (RFC 7617). */
export const basicLogin = (user: string, password: string): string =>
  `Basic ${btoa(String.fromCharCode(...new TextEncoder().encode(`${user}:${password}`)))}`

/**
 * Moves the login of a URL (`https://ana:secret@example.org/`) into a header, because `fetch` refuses such URLs. The
 * remaining address has no password, so errors may show it.
 */
export function withoutLogin (
  text: string
): { readonly address: string, readonly headers: Readonly<Record<string, string>> } {
  const url = new URL(text)
  const { username, password } = url
  if (username === '' && password === '') return { address: text, headers: {} }
  url.username = url.password = ''
  return {
    address: url.href,
    headers: { Authorization: basicLogin(decodeURIComponent(username), decodeURIComponent(password)) }
  }
}
