/** Routes for a peer's recorded events, daily storage use and active alerts. Browser tabs have no active alerts. */
import { listOf, optional } from '../../base/encoding/json-codec.ts'
import { activeAlertJson, historyEntryJson, storageDayJson } from '../../features/alerts/types.ts'
import { define, route, whole } from './definition.ts'

export const historyApi = define({
  history: route('GET', '/history', ['read'], {
    query: { limit: optional(whole()).about('the most entries to return; 100 by default').about({ minimum: 0 }) },
    response: listOf(historyEntryJson)
  }).about({
    summary: 'List the events that this peer has recorded, newest first',
    returns: 'the entries',
    failures: { 400: 'invalid limit' }
  }),
  storageHistory: route('GET', '/history/storage', ['read'], { response: listOf(storageDayJson) }).about({
    summary: 'List the storage use of each day, oldest first',
    returns: 'the last measurement of each day on which this peer ran'
  }),
  activeAlerts: route('GET', '/health/alerts/active', ['read'], { response: listOf(activeAlertJson) }).about({
    summary: 'List the alerts whose problem still exists',
    returns: 'the alerts, oldest first'
  })
})
