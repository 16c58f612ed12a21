/** Modal dialogs based on the native `<dialog>` element, which traps the focus and closes on Esc. */
import type { ComponentChildren, JSX } from 'preact'
import { useEffect, useId, useRef, useState } from 'preact/hooks'
import { Button } from './button.tsx'

export interface DialogProps {
  readonly title: string
  readonly children?: ComponentChildren
  readonly onClose: () => void
  /** Buttons at the bottom. */
  readonly actions?: ComponentChildren
  readonly wide?: boolean | undefined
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
  useEffect(() => {
    const dialog = ref.current
    if (dialog !== null && !dialog.open) dialog.showModal()
    return () => {
      dialog?.close()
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
        <header class="dialog-head">
          <h2 id={heading}>{title}</h2>
          <Button tone="quiet" icon="close" label="Close" onClick={onClose} />
        </header>
        <div class="dialog-content">{children}</div>
        {actions !== undefined && <footer class="dialog-actions">{actions}</footer>}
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

let show: ((options: Confirmation, resolve: (isConfirmed: boolean) => void) => void) | undefined

/** Asks the user to confirm an irreversible action. */
export const confirm = async (options: Confirmation): Promise<boolean> =>
  await new Promise((resolve) => {
    if (show === undefined) resolve(false)
    else show(options, resolve)
  })

/** Renders the dialogs opened by `confirm`. The `Shell` component renders this once. */
export function ConfirmHost (): JSX.Element | null {
  const [pending, setPending] = useState<
    { readonly options: Confirmation, readonly resolve: (isConfirmed: boolean) => void }
  >()
  useEffect(() => {
    show = (options, resolve) => {
      setPending({ options, resolve })
    }
    return () => {
      show = undefined
    }
  }, [])
  if (pending === undefined) return null
  const { title, text, action, danger } = pending.options
  const end = (isConfirmed: boolean): void => {
    setPending(undefined)
    pending.resolve(isConfirmed)
  }
  return (
    <Dialog
      title={title}
      onClose={() => {
        end(false)
      }}
      actions={
        <>
          <Button
            onClick={() => {
              end(false)
            }}
          >
            Cancel
          </Button>
          <Button
            tone={danger === true ? 'danger' : 'primary'}
            autofocus
            onClick={() => {
              end(true)
            }}
          >
            {action}
          </Button>
        </>
      }
    >
      <p>{text}</p>
    </Dialog>
  )
}
