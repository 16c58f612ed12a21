/** Status badges with a colored dot and a label, so that color is never the only indicator. */
import type { ComponentChildren, JSX } from 'preact'
import type { TrackerStatus } from '../../../src/model/pin/status.ts'

export type Tone = 'good' | 'busy' | 'bad' | 'idle'

const labels: Readonly<Record<TrackerStatus, readonly [Tone, string]>> = {
  undefined: ['idle', 'unknown'],
  cluster_error: ['bad', 'unreachable'],
  pin_error: ['bad', 'failed'],
  unpin_error: ['bad', 'removal failed'],
  pinned: ['good', 'stored'],
  pinning: ['busy', 'copying'],
  unpinning: ['busy', 'removing'],
  unpinned: ['idle', 'not stored'],
  remote: ['idle', 'not assigned'],
  pin_queued: ['busy', 'queued'],
  unpin_queued: ['busy', 'removal queued'],
  sharded: ['good', 'sharded'],
  unexpectedly_unpinned: ['bad', 'missing']
}

export const toneOf = (status: TrackerStatus): Tone => labels[status][0]
export const statusLabel = (status: TrackerStatus): string => labels[status][1]

export function Badge (
  { tone, children, title }: {
    readonly tone: Tone,
    readonly children: ComponentChildren,
    readonly title?: string | undefined
  }
): JSX.Element {
  return (
    <span class={`badge ${tone}`} title={title}>
      <i class="dot" aria-hidden="true" />
      {children}
    </span>
  )
}

export function StatusBadge (
  { status, title }: { readonly status: TrackerStatus, readonly title?: string | undefined }
): JSX.Element {
  return <Badge tone={toneOf(status)} title={title}>{statusLabel(status)}</Badge>
}

/** A small neutral label, such as a type or role. */
export function Tag ({ children }: { readonly children: ComponentChildren }): JSX.Element {
  return <span class="tag">{children}</span>
}
