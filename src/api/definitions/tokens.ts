/** Routes for the API tokens of a server. */
import { boolean, choice, integer, listOf, optional, struct, text, time } from '../../base/encoding/json-codec.ts'
import { scopes } from '../auth/scopes.ts'
import { define, route } from './definition.ts'

const grant = {
  owner: text,
  scopes: listOf(choice(scopes)),
  maxBytes: optional(integer).about('the quota of an upload token, which has the scope `publish`'),
  requiresEncryption: optional(boolean).about('true if an upload token can publish only encrypted versions')
}
const token = {
  id: text,
  ...grant,
  namePrefix: optional(text),
  maxPins: optional(integer),
  createdAt: time,
  expiresAt: optional(time),
  loginExpiresAt: optional(time).about('the end of its login code; absent without one, or once that is used')
}

export const tokensApi = define({
  tokens: route('GET', '/settings/tokens', ['admin'], {
    needs: 'admin',
    response: listOf(struct(token)),
    noStore: true
  }).about({
    summary: 'List the scoped API tokens',
    returns: 'the tokens, without their secrets',
    failures: { 500: 'failed to read the token file' }
  }),
  tokenCreate: route('POST', '/settings/tokens', ['admin'], {
    needs: 'admin',
    body: struct({
      ...grant,
      expires: optional(text).about('a Go duration'),
      login: optional(boolean).about('for an upload token: return a code for `POST /login` instead of the token')
    }),
    response: struct({ ...token, token: text }),
    noStore: true
  }).about({
    summary: 'Create a scoped API token',
    description: "The token expires no later than the caller's own.",
    returns: 'the token, which is shown only once',
    body: 'the name and the rights of the token',
    failures: {
      400: 'invalid body',
      409: 'there are too many tokens, or an API without credentials would defeat an upload token',
      500: 'failed to write the token file'
    }
  }),
  login: route('POST', '/login', [], { body: struct({ code: text }), response: struct({ token: text }), noStore: true })
    .about({
      summary: 'Exchange a login code for its upload token',
      description: 'It needs no credentials. A code works once, for seven days.',
      returns: 'the token',
      body: 'the code',
      failures: { 400: 'invalid body', 403: 'the code is invalid, has expired, or was used' }
    }),
  tokenRevoke: route('DELETE', '/settings/tokens/:id', ['admin'], { needs: 'admin' }).about({
    summary: 'Revoke a scoped API token',
    returns: 'the token is revoked',
    failures: { 400: 'invalid URL escape', 404: 'no such token', 500: 'failed to write the token file' }
  })
})
