/** Attaches the event history and the alerts to a server, and implements the HTTP requests to the alert webhook. */
import { alertRoutes, historyRoutes } from '../../../src/api/routes/history.ts'
import { Alerting } from '../../../src/features/alerts/alerting.ts'
import { localSources } from '../../../src/features/alerts/local-problems.ts'
import { maxResponseLength } from '../../../src/features/alerts/webhook-reason.ts'
import type { Webhook, WebhookComponents } from '../../../src/features/alerts/webhook.ts'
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

/** Does not follow redirects, because that would turn the request into a GET, and lose the message. */
const post: WebhookComponents['post'] = async (url, headers, body, { signal = null }) => {
  const response = await proxiedFetch(url, { method: 'POST', headers, body, redirect: 'manual', signal })
  const { status, body: stream } = response
  if (status >= 400 && stream !== null) return { status, text: await startOf(stream).catch(() => '') }
  await stream?.cancel()
  return { status }
}

/** Attaches the alerts, which report problems of the cluster, of this server and of the given features. */
export function attachAlerts (
  { peer, recorder, ipfs, config }: Server,
  features: readonly Feature[]
): Feature & { readonly webhook: Webhook } {
  const alerting = new Alerting({
    ...peer.context,
    history: recorder.history,
    events: peer,
    sources: [...localSources(peer, ipfs.diskProblems), ...features.flatMap(({ problems = [] }) => problems)],
    members: () => peer.members(),
    report: async (isFresh) => await peer.replication?.report(isFresh),
    url: () => config().cluster.alertWebhookUrl,
    post
  })
  return {
    webhook: alerting.webhook,
    services: [alerting],
    routes: [...historyRoutes(recorder), ...alertRoutes(alerting.alerts)]
  }
}
