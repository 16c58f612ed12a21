/** Modal dialogs based on the native `<dialog>` element, which traps the focus and closes on Esc. */
import type { ComponentChildren, JSX } from 'preact'
import { useEffect, useId, useLayoutEffect, useRef, useState } from 'preact/hooks'
import { Button } from './button.tsx'

export interface DialogProps {
  readonly title: string
  readonly children?: ComponentChildren
  readonly onClose: () => void
  /** Buttons at the bottom. */
  readonly actions?: ComponentChildren
  readonly wide?: boolean | undefined
}

/** The elements that had the focus when the current dialogs, or the dialogs that they replaced, were opened. */
const openers: HTMLElement[] = []

/**
 * Returns the focus to the latest opener that still exists. The browser does not do that for a dialog that is removed
 * from the page while it is open.
 */
function returnFocus (): void {
  const below = [...document.querySelectorAll('dialog')].at(-1)
  const opener = openers.findLast((element) => element.isConnected && below?.contains(element) !== false)
  if (below === undefined) openers.length = 0
  if (document.activeElement !== document.body) return
  opener?.focus()
  if (below === undefined && document.activeElement === document.body) document.querySelector('main')?.focus()
}

/** A modal dialog that stays open while it is rendered. */
export function Dialog ({ title, children, onClose, actions, wide = false }: DialogProps): JSX.Element {
  const ref = useRef<HTMLDialogElement>(null)
  const heading = useId()
  /**
   * The target of the last pointerdown event. Dragging a text selection out of the dialog fires a click on the
   * backdrop, and this target is used to recognize and ignore that click.
   */
  const pressed = useRef<EventTarget>(null)
  useLayoutEffect(() => {
    const { current: dialog } = ref
    const { activeElement } = document
    if (activeElement instanceof HTMLElement && activeElement !== document.body) openers.push(activeElement)
    if (dialog !== null && !dialog.open) dialog.showModal()
    return () => {
      dialog?.close()
      // Wait until the page has rendered, because another dialog may replace this one.
      queueMicrotask(returnFocus)
    }
  }, [])
  return (
    <dialog
      ref={ref}
      class={wide ? 'dialog wide' : 'dialog'}
      aria-labelledby={heading}
      onCancel={(event) => {
        event.preventDefault()
        onClose()
      }}
      onPointerDown={(event) => {
        pressed.current = event.target
      }}
      onClick={({ target }) => {
        if (target === ref.current && pressed.current === target) onClose()
      }}
    >
      <div class="dialog-body">
        <div class="dialog-head">
          <h2 id={heading}>{title}</h2>
          <Button tone="quiet" icon="close" label="Close" onClick={onClose} />
        </div>
        <div class="dialog-content">{children}</div>
        {actions !== undefined && <div class="dialog-actions">{actions}</div>}
      </div>
    </dialog>
  )
}

export interface Confirmation {
  readonly title: string
  readonly text: string
  /** Label of the confirm button. */
  readonly action: string
  readonly danger?: boolean | undefined
}

let show: ((dialog: JSX.Element | null) => void) | undefined

/** Shows the dialog that `create` returns until it calls `end`, and resolves to the value passed to `end`. */
export const openDialog = async <T,>(create: (end: (result?: T) => void) => JSX.Element): Promise<T | undefined> =>
  await new Promise((resolve) => {
    if (show === undefined) return resolve(undefined)
    show(create((result) => {
      show?.(null)
      resolve(result)
    }))
  })

/** Asks the user to confirm an irreversible action. */
export const confirm = async ({ title, text, action, danger }: Confirmation): Promise<boolean> =>
  await openDialog<true>((end) => (
    <Dialog
      title={title}
      onClose={() => end()}
      actions={
        <>
          <Button onClick={() => end()}>Cancel</Button>
          <Button tone={danger === true ? 'danger' : 'primary'} autofocus onClick={() => end(true)}>{action}</Button>
        </>
      }
    >
      <p>{text}</p>
    </Dialog>
  )) ?? false

/** Renders the dialogs opened by `openDialog` and `confirm`. The `Shell` component renders this once. */
export function ConfirmHost (): JSX.Element | null {
  const [dialog, setDialog] = useState<JSX.Element | null>(null)
  useEffect(() => {
    show = setDialog
    return () => {
      show = undefined
    }
  }, [])
  return dialog
}
