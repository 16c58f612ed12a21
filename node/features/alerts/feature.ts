/** Attaches the event history and the alerts to a server, and implements the requests of the webhook and the heartbeat. */
import { alertRoutes, historyRoutes } from '../../../src/api/routes/history.ts'
import { Alerting } from '../../../src/features/alerts/alerting.ts'
import type { DeliveryComponents } from '../../../src/features/alerts/delivery.ts'
import { localSources } from '../../../src/features/alerts/local-problems.ts'
import { maxResponseLength } from '../../../src/features/alerts/webhook-reason.ts'
import type { Server } from '../../assembly/server.ts'
import { proxiedFetch } from '../../http/proxied-fetch.ts'
import type { Feature } from '../feature.ts'

async function startOf (body: AsyncIterable<Uint8Array>): Promise<string> {
  const decoder = new TextDecoder()
  let text = ''
  for await (const chunk of body) {
    text += decoder.decode(chunk, { stream: true })
    if (text.length >= maxResponseLength) break
  }
  return text
}

/** Does not follow redirects, because a POST would lose its message, and a login page would count as a success. */
const send: DeliveryComponents['send'] = async (url, request, { signal = null }) => {
  const response = await proxiedFetch(url, { ...request, redirect: 'manual', signal })
  const { status, body: stream } = response
  if ((status >= 400 || request.method === 'GET') && stream !== null) {
    return { status, text: await startOf(stream).catch(() => '') }
  }
  await stream?.cancel()
  return { status }
}

/**
 * Attaches the alerts, which report problems of the cluster, of this server and of the given features. `whyOverdue`
 * returns a reason to withhold the heartbeat even if the files are safe.
 */
export function attachAlerts (
  { peer, recorder, ipfs, config }: Server,
  features: readonly Feature[],
  whyOverdue: () => string | undefined
): Feature & Pick<Alerting, 'webhook' | 'heartbeat'> {
  const alerting = new Alerting({
    ...peer.context,
    history: recorder.history,
    events: peer,
    sources: [...localSources(peer, ipfs.diskProblems), ...features.flatMap(({ problems = [] }) => problems)],
    members: () => peer.members(),
    absences: peer.replication?.absences,
    report: async (isFresh) => await peer.replication?.report(isFresh),
    url: () => config().cluster.alertWebhookUrl,
    heartbeatUrl: () => config().cluster.heartbeatUrl,
    whyNotSafe: () =>
      whyOverdue()
        ?? (peer.replication === undefined ? 'this machine counts no copies' : peer.replication.whyNotSafe()),
    send
  })
  return {
    webhook: alerting.webhook,
    heartbeat: alerting.heartbeat,
    services: [alerting],
    routes: [...historyRoutes(recorder), ...alertRoutes(alerting.alerts)]
  }
}
