/** Logins of kubo's API, in the words of its own configuration: `AuthSecret` in `API.Authorizations`. */

const utf8 = new TextEncoder()
const base64 = (text: string): string => btoa(String.fromCharCode(...utf8.encode(text)))

/**
 * The `Authorization` header for a secret in the forms that kubo takes: `basic:USER:PASSWORD`, `basic:BASE64`,
 * `bearer:TOKEN`, or a token alone. Undefined for any other.
 */
export function kuboLogin (secret: string): string | undefined {
  const colon = secret.indexOf(':')
  const [type, value] = colon < 0 ? ['bearer', secret] : [secret.slice(0, colon), secret.slice(colon + 1)]
  const header = type === 'bearer'
    ? `Bearer ${value}`
    : type === 'basic'
    ? `Basic ${value.includes(':') ? base64(value) : value}`
    : ''
  // A header cannot have these characters. Every request would fail with an error that may show the secret.
  return value !== '' && /^[\x21-\x7e]+ [\x21-\x7e]+$/.test(header) ? header : undefined
}

/** Why a value of `node_authorization` is refused. */
export const refusedLogin = (secret: string): string | undefined =>
  secret === '' || kuboLogin(secret) !== undefined
    ? undefined
    : 'must be what AuthSecret is in API.Authorizations of kubo: basic:USER:PASSWORD or bearer:TOKEN'
