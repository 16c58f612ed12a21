/** Connects the alerting service to a server's peer, its configuration and the network. */
import type { ClusterPeer } from '../../../src/cluster/peer.ts'
import type { Config } from '../../../src/config/config.ts'
import { Alerting } from '../../../src/features/alerts/alerting.ts'
import type { History } from '../../../src/features/alerts/history.ts'
import type { ProblemSource } from '../../../src/features/alerts/problem-sources.ts'
import { maxResponseLength } from '../../../src/features/alerts/webhook-reason.ts'
import type { WebhookComponents } from '../../../src/features/alerts/webhook.ts'
import type { Replication } from '../../../src/features/repair/replication.ts'
import { proxiedFetch } from '../../http/proxied-fetch.ts'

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

export const serverAlerting = (
  peer: ClusterPeer<Replication>,
  history: History,
  config: () => Config,
  sources: readonly ProblemSource[]
): Alerting =>
  new Alerting({
    ...peer.context,
    history,
    events: peer,
    sources,
    members: () => peer.members(),
    report: async (isFresh) => await peer.replication?.report(isFresh),
    url: () => config().cluster.alertWebhookUrl,
    post
  })
