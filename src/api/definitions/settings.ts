/** Routes for the settings of a server. */
import { nullable, object, optional, text } from '../../encoding/json-codec.ts'
import { settingChangesJson, settingsJson } from '../../settings/types.ts'
import { define, route } from './definition.ts'

export const description = 'Needs admin rights, even if the API requires no credentials.'
export const forbidden = { 403: 'the caller has no admin rights' }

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
  })
})
