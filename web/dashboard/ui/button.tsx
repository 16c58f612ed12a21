/** Buttons, and links styled as buttons. */
import type { ComponentChildren, JSX } from 'preact'
import type { IconName } from './icons.tsx'
import { Icon } from './icons.tsx'

export interface ButtonProps {
  readonly children?: ComponentChildren
  readonly icon?: IconName | undefined
  /** Use `primary` at most once per view, and `danger` for destructive actions. @default 'plain' */
  readonly tone?: 'plain' | 'primary' | 'danger' | 'quiet' | undefined
  /** The accessible name for a button that shows only an icon. */
  readonly label?: string | undefined
  readonly onClick?: ((event: MouseEvent) => void) | undefined
  readonly type?: 'button' | 'submit' | undefined
  readonly disabled?: boolean | undefined
  /** Disables the button, and gives the reason in its tooltip. */
  readonly blocked?: string | undefined
  /** Shows a spinner and ignores clicks while an action is in progress. */
  readonly busy?: boolean | undefined
  readonly pressed?: boolean | undefined
  readonly autofocus?: boolean | undefined
  readonly class?: string | undefined
}

export function Button (
  {
    children,
    icon,
    tone = 'plain',
    label,
    onClick,
    type = 'button',
    disabled = false,
    blocked,
    busy = false,
    pressed,
    autofocus = false,
    class: more = ''
  }: ButtonProps
): JSX.Element {
  const act = (event: MouseEvent): void => {
    // Prevents a form from being submitted twice.
    if (busy) event.preventDefault()
    else onClick?.(event)
  }
  return (
    <button
      type={type}
      class={`button ${tone} ${children === undefined ? 'bare' : ''} ${more}`}
      disabled={disabled || blocked !== undefined}
      aria-disabled={busy || undefined}
      aria-busy={busy || undefined}
      aria-label={label}
      title={blocked ?? label}
      aria-pressed={pressed}
      autofocus={autofocus}
      onClick={act}
    >
      {busy ? <span class="spinner" aria-hidden="true" /> : icon !== undefined && <Icon name={icon} />}
      {children !== undefined && <span>{children}</span>}
    </button>
  )
}

export interface LinkButtonProps {
  readonly href: string
  readonly children?: ComponentChildren
  readonly icon?: IconName | undefined
  readonly tone?: 'plain' | 'primary' | 'quiet' | undefined
  readonly label?: string | undefined
  readonly download?: string | undefined
  readonly external?: boolean | undefined
}

export function LinkButton (
  { href, children, icon, tone = 'plain', label, download, external = false }: LinkButtonProps
): JSX.Element {
  return (
    <a
      class={`button ${tone} ${children === undefined ? 'bare' : ''}`}
      href={href}
      download={download}
      aria-label={label}
      title={label}
      {...external ? { target: '_blank', rel: 'noopener noreferrer' } : {}}
    >
      {icon !== undefined && <Icon name={icon} />}
      {children !== undefined && <span>{children}</span>}
    </a>
  )
}
