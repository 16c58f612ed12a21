/** Routes for the settings of a server. */
import { nullable, object, optional, text } from '../../base/encoding/json-codec.ts'
import { settingChangesJson, settingsJson } from '../../config/settings/types.ts'
import { define, route } from './definition.ts'

export const settingsApi = define({
  settings: route('GET', '/settings', ['read'], { response: settingsJson, noStore: true }).about({
    summary: "Get this peer's settings",
    returns: 'the settings'
  }),
  settingsChange: route('POST', '/settings', ['admin'], {
    needs: 'admin',
    body: settingChangesJson,
    response: settingsJson,
    noStore: true
  }).about({
    summary: 'Change settings in service.json, and apply them',
    returns: 'the new settings',
    body: 'the settings to change',
    failures: {
      400: 'a value is invalid. Nothing was changed',
      409: 'a setting is read-only, or service.json is invalid or cannot be written. Nothing was changed'
    }
  }),
  binEmpty: route('DELETE', '/settings/bin', ['admin'], {
    needs: 'admin',
    response: object({ error: nullable(text.about('why it failed')), error_code: optional(text) })
  }).about({
    summary: "Delete the content of all removed pins from this peer's embedded store",
    description: 'The response starts at once, and ends when the content is deleted.',
    returns: 'the outcome',
    failures: { 409: 'the peer uses kubo, which has no bin' }
  }),
  webhookTest: route('POST', '/settings/webhook/test', ['admin'], { needs: 'admin' }).about({
    summary: 'Send a test message to the alert webhook',
    returns: 'the webhook accepted the message',
    failures: { 409: 'no webhook is set, or it did not accept the message' }
  })
})
