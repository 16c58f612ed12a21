/** OpenAPI operations for a peer's settings, API tokens, history and active alerts. */
import { alertNames, historyKinds } from '../../../history/types.ts'
import type { Operation } from '../operation.ts'
import { emptyResponse, inQuery, jsonOf, jsonResponse } from '../operation.ts'
import { boolean, choice, integer, listOf, mapOf, object, orNull, text } from '../schema.ts'
import { ref } from '../values.ts'

const factor = integer('the default for new pins; -1 = everywhere', { minimum: -1 })
const values = {
  peername: text(),
  storage_max: integer('the storage limit in bytes'),
  replication_factor_min: factor,
  replication_factor_max: factor,
  repair: boolean(),
  alert_webhook_url: text('empty for none. Responses contain only its origin, or `…` without admin rights')
}
const changes = { ...values, storage_max: { anyOf: [values.storage_max, text('a size such as 500GB')] } }
const settings = object({
  values: object(values),
  read_only: mapOf(text(), 'the reason for each setting that cannot be changed here'),
  needs_restart: listOf(text('a key that has changed in service.json, and takes effect after a restart')),
  is_admin: boolean('whether the credentials of this request may change settings'),
  requires_login: boolean('whether the REST API requires credentials'),
  store: choice(['helia', 'kubo'], '`helia` is the embedded store'),
  storage_used: integer('in bytes, with the bin and garbage'),
  storage: object({
    capacity: integer('the storage limit in bytes, or less if the disk fills up first'),
    used: integer('the bytes that the store does not delete by itself'),
    bin: integer('the bytes of removed content, which is deleted when its space is needed'),
    free: integer('the rest of the capacity')
  }, ['bin']),
  disk: object({ size: integer('in bytes'), free: integer('in bytes') }),
  webhook: object({ pending: integer('events not delivered yet'), error: text('why the last delivery failed') }, [
    'error'
  ])
}, ['storage_used', 'storage', 'disk'])

const scopeList = listOf(text('read, pin, unpin, share, invite or admin'))
const token = {
  id: text(),
  owner: text(),
  scopes: scopeList,
  name_prefix: text(),
  max_pins: integer(),
  created_at: ref('Time'),
  expires_at: ref('Time')
}
const optional = ['name_prefix', 'max_pins', 'expires_at']

const description = 'Needs admin rights, even if the API requires no credentials.'
const forbidden = { 403: 'the caller has no admin rights' }
const peer = text('a peer ID')

export const settingsOperations = {
  settings: {
    summary: "Get this peer's settings",
    answers: { 200: jsonResponse('the settings', settings) },
    failures: {}
  },
  settingsChange: {
    summary: 'Change settings in service.json, and apply them',
    description,
    body: {
      description: 'the settings to change',
      content: jsonOf({ ...object(changes, Object.keys(changes)), additionalProperties: false })
    },
    answers: { 200: jsonResponse('the new settings', settings) },
    failures: {
      400: 'a value is invalid. Nothing was changed',
      ...forbidden,
      409: 'a setting is read-only, or service.json is invalid or cannot be written. Nothing was changed'
    }
  },
  binEmpty: {
    summary: "Delete the content of all removed pins from this peer's embedded store",
    description: `${description} The response starts at once, and ends when the content is deleted.`,
    answers: {
      200: jsonResponse('the outcome', object({ error: orNull(text('why it failed')) }))
    },
    failures: { ...forbidden, 409: 'the peer uses kubo, which has no bin' }
  },
  webhookTest: {
    summary: 'Send a test message to the alert webhook',
    description,
    answers: emptyResponse('the webhook accepted the message'),
    failures: { ...forbidden, 409: 'no webhook is set, or it did not accept the message' }
  },
  tokens: {
    summary: 'List the scoped API tokens',
    description,
    answers: { 200: jsonResponse('the tokens, without their secrets', listOf(object(token, optional))) },
    failures: { ...forbidden, 500: 'failed to read tokens.json' }
  },
  tokenCreate: {
    summary: 'Create a scoped API token',
    description: `${description} The token expires no later than the caller's own.`,
    body: {
      description: 'the name and the rights of the token',
      content: jsonOf(object({ owner: text(), scopes: scopeList, expires: text('a Go duration') }, ['expires']))
    },
    answers: {
      200: jsonResponse('the token, which is shown only once', object({ ...token, token: text() }, optional))
    },
    failures: { 400: 'invalid body', ...forbidden, 500: 'failed to write tokens.json' }
  },
  tokenRevoke: {
    summary: 'Revoke a scoped API token',
    description,
    answers: emptyResponse('the token is revoked'),
    failures: { 400: 'invalid URL escape', ...forbidden, 404: 'no such token', 500: 'failed to write tokens.json' }
  },
  history: {
    summary: 'List the events that this peer has recorded, newest first',
    parameters: [inQuery('limit', 'the most entries to return; 100 by default', integer(undefined, { minimum: 0 }))],
    answers: {
      200: jsonResponse(
        'the entries',
        listOf(object({
          id: integer('increases with each entry'),
          time: ref('Time'),
          kind: choice(historyKinds),
          text: text('one sentence'),
          count: integer('the number of pins'),
          cid: ref('Cid'),
          peer,
          alert: choice(alertNames)
        }, ['count', 'cid', 'peer', 'alert']))
      )
    },
    failures: { 400: 'invalid limit' }
  },
  storageHistory: {
    summary: 'List the storage use of each day, oldest first',
    answers: {
      200: jsonResponse(
        'the last measurement of each day on which this peer ran',
        listOf(object({
          date: text('in UTC', { format: 'date' }),
          used: integer('in bytes, without the bin and garbage'),
          capacity: integer('in bytes'),
          pins: integer(),
          cluster_used: integer("the day's highest total of all peers that responded, in bytes")
        }, ['cluster_used']))
      )
    },
    failures: {}
  },
  activeAlerts: {
    summary: 'List the alerts whose problem still exists',
    answers: {
      200: jsonResponse(
        'the alerts, oldest first',
        listOf(object({ name: choice(alertNames), peer, since: ref('Time'), text: text() }, ['peer']))
      )
    },
    failures: {}
  }
} satisfies Record<string, Operation>
