/** Modal dialogs based on the native `<dialog>` element, which traps the focus and closes on Esc. */
import { type ComponentChildren, Fragment, type JSX } from 'preact'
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
  const clicked = useRef<Element>(null)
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
      onClickCapture={(event) => {
        // The first click of a double click may have opened the dialog, or put another button under the pointer.
        const button = event.target instanceof Element ? event.target.closest('button, dialog') : null
        if (event.detail > 1 && button !== null && button !== clicked.current) {
          event.stopPropagation()
          event.preventDefault()
        } else clicked.current = button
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
  /** Shown below the text. */
  readonly details?: JSX.Element | undefined
  /** Label of the confirm button. */
  readonly action: string
  /** Label of a second way to confirm. */
  readonly alternative?: string | undefined
  readonly danger?: boolean | undefined
  /** True if the dialog can open while the user is typing. The focus then starts on Cancel. */
  readonly isUnprompted?: boolean | undefined
}

/** The open dialogs by ID. A question can open above the dialog whose action has raised it. */
type Dialogs = ReadonlyArray<readonly [id: number, dialog: JSX.Element]>

let update: ((change: (dialogs: Dialogs) => Dialogs) => void) | undefined
let nextId = 1

/** Shows the dialog that `create` returns until it calls `end`, and resolves to the value passed to `end`. */
export const openDialog = async <T,>(create: (end: (result?: T) => void) => JSX.Element): Promise<T | undefined> =>
  await new Promise((resolve) => {
    if (update === undefined) return resolve(undefined)
    const id = nextId++
    const dialog = create((result) => {
      update?.((dialogs) => dialogs.filter(([each]) => each !== id))
      resolve(result)
    })
    update((dialogs) => [...dialogs, [id, dialog]])
  })

/** Asks the user to confirm an action. Returns the button that was chosen, or undefined if the user declines. */
export const choose = async (
  { title, text, details, action, alternative, danger, isUnprompted = false }: Confirmation
): Promise<'action' | 'alternative' | undefined> =>
  await openDialog<'action' | 'alternative'>((end) => (
    <Dialog
      title={title}
      onClose={() => end()}
      actions={
        <>
          <Button autofocus={isUnprompted} onClick={() => end()}>Cancel</Button>
          {alternative !== undefined && <Button onClick={() => end('alternative')}>{alternative}</Button>}
          <Button tone={danger === true ? 'danger' : 'primary'} autofocus={!isUnprompted} onClick={() => end('action')}>
            {action}
          </Button>
        </>
      }
    >
      <p>{text}</p>
      {details}
    </Dialog>
  ))

/** Asks the user to confirm an irreversible action. */
export const confirm = async (question: Confirmation): Promise<boolean> => await choose(question) !== undefined

/** Renders the dialogs opened by `openDialog` and `confirm`. The `Shell` component renders this once. */
export function ConfirmHost (): JSX.Element {
  const [dialogs, setDialogs] = useState<Dialogs>([])
  useEffect(() => {
    update = setDialogs
    return () => {
      update = undefined
    }
  }, [])
  return <>{dialogs.map(([id, dialog]) => <Fragment key={id}>{dialog}</Fragment>)}</>
}
