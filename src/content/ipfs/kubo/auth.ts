/** Credentials for kubo's API, in the format of `AuthSecret` in kubo's `API.Authorizations` setting. */

const utf8 = new TextEncoder()
const base64 = (text: string): string => btoa(String.fromCharCode(...utf8.encode(text)))

/**
 * Returns the `Authorization` header for a secret in a form that kubo accepts: `basic:USER:PASSWORD`, `basic:BASE64`,
 * `bearer:TOKEN`, or a bare token. Returns undefined for any other form.
 */
export function kuboAuthHeader (secret: string): string | undefined {
  const colon = secret.indexOf(':')
  const [type, value] = colon < 0 ? ['bearer', secret] : [secret.slice(0, colon), secret.slice(colon + 1)]
  const header = type === 'bearer'
    ? `Bearer ${value}`
    : type === 'basic'
    ? `Basic ${value.includes(':') ? base64(value) : value}`
    : ''
  // Reject characters that are invalid in a header. They would make every request fail with an error that might reveal
  // the secret.
  return value !== '' && /^[\x21-\x7e]+ [\x21-\x7e]+$/.test(header) ? header : undefined
}

/** Returns the reason why a `node_authorization` value is invalid, or undefined if it is valid. */
export const authSecretError = (secret: string): string | undefined =>
  secret === '' || kuboAuthHeader(secret) !== undefined
    ? undefined
    : 'must be an AuthSecret from API.Authorizations in kubo: basic:USER:PASSWORD or bearer:TOKEN'
