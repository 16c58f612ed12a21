/** Routes for the settings and API tokens of a server. */
import type { Shape } from '../../encoding/json-codec.ts'
import {
  checked,
  choice,
  integer,
  listOf,
  nullable,
  object,
  optional,
  text,
  timeText
} from '../../encoding/json-codec.ts'
import { settingChangesJson, settingsJson } from '../../settings/types.ts'
import { scopes } from '../auth/scopes.ts'
import { isOwner } from '../auth/tokens.ts'
import { define, route } from './definition.ts'

const token = {
  id: text,
  owner: text,
  scopes: listOf(choice(scopes)),
  name_prefix: optional(text),
  max_pins: optional(integer),
  created_at: timeText,
  expires_at: optional(timeText)
}
export type TokenInfo = Shape<typeof token>

const description = 'Needs admin rights, even if the API requires no credentials.'
const forbidden = { 403: 'the caller has no admin rights' }

export const settingsApi = define({
  settings: route('GET', '/settings', ['read'], { response: settingsJson, noStore: true }).about({
    summary: "Get this peer's settings",
    returns: 'the settings'
  }),
  settingsChange: route('POST', '/settings', ['admin'], {
    body: settingChangesJson,
    response: settingsJson,
    noStore: true
  }).about({
    summary: 'Change settings in service.json, and apply them',
    description,
    returns: 'the new settings',
    body: 'the settings to change',
    failures: {
      400: 'a value is invalid. Nothing was changed',
      ...forbidden,
      409: 'a setting is read-only, or service.json is invalid or cannot be written. Nothing was changed'
    }
  }),
  binEmpty: route('DELETE', '/settings/bin', ['admin'], {
    response: object({ error: nullable(text.about('why it failed')), error_code: optional(text) })
  }).about({
    summary: "Delete the content of all removed pins from this peer's embedded store",
    description: `${description} The response starts at once, and ends when the content is deleted.`,
    returns: 'the outcome',
    failures: { ...forbidden, 409: 'the peer uses kubo, which has no bin' }
  }),
  webhookTest: route('POST', '/settings/webhook/test', ['admin']).about({
    summary: 'Send a test message to the alert webhook',
    description,
    returns: 'the webhook accepted the message',
    failures: { ...forbidden, 409: 'no webhook is set, or it did not accept the message' }
  }),
  tokens: route('GET', '/settings/tokens', ['admin'], { response: listOf(object(token)), noStore: true }).about({
    summary: 'List the scoped API tokens',
    description,
    returns: 'the tokens, without their secrets',
    failures: { ...forbidden, 500: 'failed to read tokens.json' }
  }),
  tokenCreate: route('POST', '/settings/tokens', ['admin'], {
    body: object({
      owner: checked(
        text,
        isOwner,
        'the token name must be 1 to 64 characters long, using only letters, digits and . _ @ + -'
      ),
      scopes: checked(token.scopes, ({ length }) => length > 0, `scopes: choose from ${scopes.join(', ')}`),
      expires: optional(text).about('a Go duration')
    }),
    response: object({ ...token, token: text }),
    noStore: true
  }).about({
    summary: 'Create a scoped API token',
    description: `${description} The token expires no later than the caller's own.`,
    returns: 'the token, which is shown only once',
    body: 'the name and the rights of the token',
    failures: { 400: 'invalid body', ...forbidden, 500: 'failed to write tokens.json' }
  }),
  tokenRevoke: route('DELETE', '/settings/tokens/:id', ['admin']).about({
    summary: 'Revoke a scoped API token',
    description,
    returns: 'the token is revoked',
    failures: { 400: 'invalid URL escape', ...forbidden, 404: 'no such token', 500: 'failed to write tokens.json' }
  })
})
