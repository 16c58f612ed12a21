/** Routes for the history of a peer. Browser tabs have no active alerts. */
import { listOf, optional } from '../../encoding/json-codec.ts'
import { activeAlertJson, historyEntryJson, storageDayJson } from '../../history/types.ts'
import { define, whole } from './definition.ts'

export const historyApi = define({
  history: {
    method: 'GET',
    path: '/history',
    scopes: ['read'],
    query: { limit: optional(whole()).about('the most entries to return; 100 by default').about({ minimum: 0 }) },
    response: listOf(historyEntryJson),
    doc: {
      summary: 'List the events that this peer has recorded, newest first',
      returns: 'the entries',
      failures: { 400: 'invalid limit' }
    }
  },
  storageHistory: {
    method: 'GET',
    path: '/history/storage',
    scopes: ['read'],
    response: listOf(storageDayJson),
    doc: {
      summary: 'List the storage use of each day, oldest first',
      returns: 'the last measurement of each day on which this peer ran'
    }
  },
  activeAlerts: {
    method: 'GET',
    path: '/health/alerts/active',
    scopes: ['read'],
    response: listOf(activeAlertJson),
    doc: { summary: 'List the alerts whose problem still exists', returns: 'the alerts, oldest first' }
  }
})
