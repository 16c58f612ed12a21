/** A button that is busy while its action runs, and reports a failure. */
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import type { ButtonProps } from './button.tsx'
import { Button, toastError } from './index.ts'

interface Props extends ButtonProps {
  /** Completes the message "Could not …". */
  readonly verb: string
  readonly run: () => Promise<unknown>
}

export function ActionButton ({ verb, run, ...button }: Props): JSX.Element {
  const [busy, setBusy] = useState(false)
  const onClick = (): void => {
    setBusy(true)
    run().catch((error: unknown) => toastError(`Could not ${verb}`, error)).finally(() => setBusy(false))
  }
  return <Button {...button} busy={busy} onClick={onClick} />
}
