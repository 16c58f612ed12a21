/** Placeholders for the empty, loading and error states of a view. */
import type { ComponentChildren, JSX } from 'preact'
import { useEffect, useRef } from 'preact/hooks'
import { errorText } from '../../../src/base/component.ts'
import { candidatesIn, candidatesText } from '../../../src/base/errors.ts'
import { capitalized } from '../format.ts'
import { problemText } from '../problem.ts'
import { Button } from './button.tsx'
import type { IconName } from './icons.tsx'
import { Icon } from './icons.tsx'
import { withCode } from './with-code.tsx'

export interface EmptyProps {
  readonly icon?: IconName | undefined
  readonly title: string
  readonly children?: ComponentChildren
  readonly action?: ComponentChildren
}

export function Empty ({ icon = 'pin', title, children, action }: EmptyProps): JSX.Element {
  return (
    <div class="state">
      <span class="state-icon">
        <Icon name={icon} size={28} />
      </span>
      <h2>{title}</h2>
      {children !== undefined && <p>{children}</p>}
      {action !== undefined && <div class="state-action">{action}</div>}
    </div>
  )
}

export function Loading ({ text = 'Loading…' }: { readonly text?: string }): JSX.Element {
  return (
    <div class="state loading" role="status">
      <span class="spinner" aria-hidden="true" />
      <p>{text}</p>
    </div>
  )
}

export interface ErrorStateProps {
  readonly title: string
  readonly error: unknown
  readonly onRetry?: (() => void) | undefined
}

export function ErrorState ({ title, error, onRetry }: ErrorStateProps): JSX.Element {
  return (
    <div class="state failed" role="alert">
      <span class="state-icon">
        <Icon name="warning" size={28} />
      </span>
      <h2>{title}</h2>
      <p class="state-detail" title={errorText(error)}>{withCode(capitalized(problemText(error)))}</p>
      {onRetry !== undefined && (
        <div class="state-action">
          <Button icon="recover" onClick={onRetry}>Try again</Button>
        </div>
      )}
    </div>
  )
}

/** A note inside a view or form. */
export function Notice (
  { tone = 'note', children }: { readonly tone?: 'note' | 'warning' | 'error', readonly children: ComponentChildren }
): JSX.Element {
  return (
    <div class={`notice ${tone}`} role={tone === 'error' ? 'alert' : undefined}>
      {tone !== 'note' && <Icon name="warning" />}
      <div>{withCode(children)}</div>
    </div>
  )
}

/**
 * Shows the failed action and its cause. For an allocation failure, also lists why each peer could not take the pin.
 */
export function Failure ({ what, error }: { readonly what: string, readonly error: unknown }): JSX.Element {
  const candidates = candidatesIn(error)
  const end = useRef<HTMLSpanElement>(null)
  // Scrolls the notice into view, because it appears at the end of a form and may be off screen.
  useEffect(() => {
    end.current?.scrollIntoView({ block: 'center' })
  }, [error])
  return (
    <Notice tone="error">
      <span ref={end}>{what}: {withCode(problemText(error))}</span>
      {candidates !== undefined && (
        <ul class="reasons" aria-label="Machines">
          {candidates.map((same) => <li key={same.reason}>{candidatesText([same])}</li>)}
        </ul>
      )}
    </Notice>
  )
}
