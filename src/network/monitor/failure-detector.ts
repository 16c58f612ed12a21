/** Detects metrics whose latest value has expired. */
import { isExpired } from './metric-store.ts'
import type { Alert, Metric } from './metric.ts'

/** Number of consecutive checks after which a metric that is still expired raises another alert. */
const alertAgainAfter = 300

/** Raises one alert when a peer's metric expires. A new valid value of that metric resets the alert. */
export class FailureDetector {
  #failures = new Map<string, number>()

  /**
   * Returns an alert for each metric in `newest` that has newly expired. If a metric is no longer in `newest`, its
   * earlier expiry is forgotten.
   */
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
