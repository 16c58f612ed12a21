/** Progress bars. */
import type { JSX } from 'preact'

export interface ProgressProps {
  readonly label: string
  /** The completed fraction from 0 to 1, or undefined if the total is unknown. */
  readonly value?: number | undefined
  /** Text beside the bar. */
  readonly text?: string | undefined
}

export function Progress ({ label, value, text }: ProgressProps): JSX.Element {
  const known = value === undefined ? undefined : Math.min(1, Math.max(0, value))
  return (
    <div class="progress-line">
      <progress class="progress" aria-label={label} max={1} {...known === undefined ? {} : { value: known }} />
      {text !== undefined && <span class="progress-text num">{text}</span>}
    </div>
  )
}

interface MeterProps extends ProgressProps {
  readonly value: number
  /** A fraction of the capacity, in addition to `value`, that is occupied but can be freed when needed. */
  readonly extra?: number | undefined
}

/** A bar that shows the used share of a capacity. */
export function Meter ({ label, value, extra = 0, text }: MeterProps): JSX.Element {
  const share = Math.min(1, Math.max(0, value))
  return (
    <div class="progress-line">
      <span
        class={`meter ${share > 0.9 ? 'full' : ''}`}
        role="meter"
        aria-label={label}
        aria-valuemin={0}
        aria-valuemax={100}
        aria-valuenow={Math.round(share * 100)}
      >
        <span style={{ width: `${share * 100}%` }} />
        {extra > 0 && <i style={{ width: `${Math.min(extra, 1 - share) * 100}%` }} />}
      </span>
      {text !== undefined && <span class="progress-text num">{text}</span>}
    </div>
  )
}
