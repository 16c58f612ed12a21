/** Toast notifications with an optional Undo button. */
import type { JSX } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import { problemText } from '../problem.ts'
import { Button } from './button.tsx'
import { withCode } from './with-code.tsx'

export interface ToastOptions {
  readonly text: string
  /** Reverts the action that the toast reports. */
  readonly undo?: (() => Promise<void>) | undefined
  /** Identifies the toast for `dismissToast`. */
  readonly subject?: string | undefined
  /** @default 'note' */
  readonly tone?: 'note' | 'error' | undefined
}

interface Shown extends ToastOptions {
  readonly id: number
}

let shown: readonly Shown[] = []
let nextId = 1
const listeners = new Set<() => void>()

function set (toasts: readonly Shown[]): void {
  shown = toasts
  for (const listener of listeners) listener()
}
const dismiss = (id: number): void => {
  set(shown.filter((toast) => toast.id !== id))
}

/** Removes the toasts about a subject, because they no longer apply. */
export const dismissToast = (subject: string): void => set(shown.filter((toast) => toast.subject !== subject))

/** Shows a toast. Undoable toasts stay longer, and errors stay until dismissed. */
export function toast (options: ToastOptions): void {
  const id = nextId++
  set([...shown.slice(-2), { ...options, id }])
  if (options.tone !== 'error') {
    setTimeout(() => {
      dismiss(id)
    }, options.undo === undefined ? 5_000 : 15_000)
  }
}

/** Shows an error toast with the reason for a failure. */
export const toastError = (what: string, error: unknown): void => {
  toast({ text: `${what}: ${problemText(error)}`, tone: 'error' })
}

/** Renders the active toasts. The `Shell` component renders this once. */
export function Toasts (): JSX.Element {
  const [toasts, setToasts] = useState(shown)
  useEffect(() => {
    const onChange = (): void => {
      setToasts(shown)
    }
    listeners.add(onChange)
    return () => {
      listeners.delete(onChange)
    }
  }, [])
  const runUndo = ({ id, undo }: Shown): void => {
    dismiss(id)
    undo?.().catch((error: unknown) => {
      toastError('Could not undo', error)
    })
  }
  return (
    <div class="toasts" role="status" aria-live="polite">
      {toasts.map((item) => (
        <div key={item.id} class={`toast ${item.tone ?? 'note'}`}>
          <span class="toast-text">{item.tone === 'error' ? withCode(item.text) : item.text}</span>
          {item.undo !== undefined && (
            <Button
              tone="quiet"
              class="undo"
              onClick={() => {
                runUndo(item)
              }}
            >
              Undo
            </Button>
          )}
          <Button
            tone="quiet"
            icon="close"
            label="Dismiss"
            onClick={() => {
              dismiss(item.id)
            }}
          />
        </div>
      ))}
    </div>
  )
}
