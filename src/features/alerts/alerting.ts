/** The alerting service of a server: looks for problems, records alerts, and runs the webhook and the heartbeat. */
import { TaskGroup } from '../../base/async/task-group.ts'
import type { Startable } from '../../base/component.ts'
import type { Cluster, ClusterEvents } from '../../cluster/cluster.ts'
import type { PeerContext } from '../../cluster/components.ts'
import { Alerts } from './alerts.ts'
import { Heartbeat, type HeartbeatComponents } from './heartbeat.ts'
import type { History } from './history.ts'
import { type ProblemComponents, ProblemFinder } from './problem-finder.ts'
import { repairRecorder } from './repairs.ts'
import { Webhook, type WebhookComponents } from './webhook.ts'

export type AlertingComponents =
  & ProblemComponents
  & Pick<PeerContext, 'log'>
  & Pick<WebhookComponents, 'url' | 'send'>
  & Pick<HeartbeatComponents, 'heartbeatUrl' | 'whyNotSafe'>
  & { readonly history: History, readonly events: Pick<Cluster, 'addEventListener'> }

/** The monitor's alerts that report a single event, which has no end. */
const noticeNames: ReadonlySet<string> = new Set(['audit', 'rewards'])

export class Alerting implements Startable {
  readonly alerts: Alerts
  readonly webhook: Webhook
  readonly heartbeat: Heartbeat
  readonly #tasks = new TaskGroup()

  constructor (components: AlertingComponents) {
    const { self, options, history, events } = components
    const recordRepairs = repairRecorder(components)
    const finder = new ProblemFinder({
      ...components,
      report: async (isFresh) => {
        const report = await components.report(isFresh)
        if (report !== undefined) recordRepairs(report)
        return report
      }
    })
    this.alerts = new Alerts(
      { ...components, survey: async (abort) => await finder.survey(abort) },
      options.monitorPingInterval
    )
    this.webhook = new Webhook({ ...components, sender: () => ({ id: self.toString(), peername: options.peername }) })
    this.heartbeat = new Heartbeat(components)
    events.addEventListener('alert:raised', ({ detail: { name, peer, value } }: ClusterEvents['alert:raised']) => {
      // Another peer could publish a metric with such a name, and let it expire.
      if (noticeNames.has(name) && peer.equals(self)) history.add({ kind: 'notice:raised', text: value })
    })
  }

  async start (): Promise<void> {
    for (const service of [this.alerts, this.webhook, this.heartbeat]) {
      void this.#tasks.track(service.run(this.#tasks.signal))
    }
  }

  async stop (): Promise<void> {
    await this.#tasks.stop()
  }
}
