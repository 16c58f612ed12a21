/** Routes for the history of a peer. */
import type { Recorder } from '../../features/alerts/recorder.ts'
import type { ActiveAlert } from '../../features/alerts/types.ts'
import { historyApi } from '../definitions/history.ts'
import { handle } from './handle.ts'
import type { RestRoute } from './route.ts'

export const historyRoutes = (recorder: Pick<Recorder, 'entries' | 'history'>): readonly RestRoute[] => [
  handle(historyApi.history, (_, { limit = 100 }) => recorder.entries().slice(0, limit)),
  handle(historyApi.storageHistory, () => recorder.history.days())
]

export const alertRoutes = (alerts: { readonly active: () => readonly ActiveAlert[] }): readonly RestRoute[] => [
  handle(historyApi.activeAlerts, () => alerts.active())
]
