/** Routes for the history of a peer. */
import type { Recorder } from '../../history/recorder.ts'
import type { ActiveAlert } from '../../history/types.ts'
import { badRequest } from '../errors.ts'
import { json } from '../http/response.ts'
import type { RestRoute } from './route.ts'

export const historyRoutes = (recorder: Pick<Recorder, 'entries' | 'history'>): readonly RestRoute[] => [
  ['GET', '/history', ({ query }) => {
    const limit = query.get('limit') ?? '100'
    if (!/^\d+$/.test(limit)) throw badRequest('limit must be a whole number')
    return json(recorder.entries().slice(0, Number(limit)))
  }, 'history'],
  ['GET', '/history/storage', () => json(recorder.history.days()), 'storageHistory']
]

export const alertRoutes = (alerts: { readonly active: () => readonly ActiveAlert[] }): readonly RestRoute[] => [
  ['GET', '/health/alerts/active', () => json(alerts.active()), 'activeAlerts']
]
