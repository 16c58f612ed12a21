/** Detects metrics whose latest value has expired. */
import { isExpired } from './metric-store.ts'
import type { Alert, Metric } from './metric.ts'

/** Number of failed checks after which a metric that is still expired raises another alert. */
const alertAgainAfter = 300

/** Raises one alert per peer and metric name, until a valid value resets it. */
export class FailureDetector {
  #failures = new Map<string, number>()

  /** Returns alerts for metrics that have expired, and forgets those that are no longer among the newest. */
  check (newest: Iterable<Metric>, nowMs: number): readonly Alert[] {
    const alerts: Alert[] = []
    const failures = new Map<string, number>()
    for (const metric of newest) {
      if (!isExpired(metric, nowMs)) continue
      const key = `${metric.peer.toString()} ${metric.name}`
      const failed = (this.#failures.get(key) ?? 0) + 1
      if (failed === 1) alerts.push({ ...metric, triggeredAt: nowMs })
      if (failed < alertAgainAfter) failures.set(key, failed)
    }
    this.#failures = failures
    return alerts
  }
}
