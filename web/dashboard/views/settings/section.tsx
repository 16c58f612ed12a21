/** The frame of one setting: its controls, a save button, and the reason if it is read-only. */
import type { ComponentChildren, JSX } from 'preact'
import { useState } from 'preact/hooks'
import type { SettingChanges, Settings } from '../../../../src/config/settings/types.ts'
import { Button, Failure } from '../../ui/index.ts'

export interface SectionProps {
  readonly settings: Settings
  /** Resolves to false if the user declined to unlock the settings. */
  readonly save: (changes: SettingChanges) => Promise<boolean>
}

/** Returns whether an action is running, its last error, and a function that runs one. */
export function useAction (): readonly [boolean, unknown, (action: () => Promise<unknown>) => void] {
  const [isBusy, setBusy] = useState(false)
  const [error, setError] = useState<unknown>()
  return [isBusy, error, (action) => {
    setBusy(true)
    setError(undefined)
    action().catch(setError).finally(() => setBusy(false))
  }]
}

export interface SettingFormProps {
  /** The setting's name in lower case, for the save button and errors. */
  readonly name: string
  readonly readOnly: string | undefined
  readonly isChanged: boolean
  readonly onSave: () => Promise<unknown>
  readonly children: ComponentChildren
}

export function SettingForm ({ name, readOnly, isChanged, onSave, children }: SettingFormProps): JSX.Element {
  const [isBusy, error, run] = useAction()
  const submit = (event: Event): void => {
    event.preventDefault()
    if (isChanged) run(onSave)
  }
  return (
    <form class="setting" onSubmit={submit}>
      <fieldset disabled={readOnly !== undefined}>{children}</fieldset>
      {readOnly !== undefined && (
        <p class="field-note">
          <strong>Read-only.</strong> {readOnly}
        </p>
      )}
      {isChanged && error !== undefined && <Failure what={`Could not save the ${name}`} error={error} />}
      {isChanged && (
        <div class="view-actions">
          <Button tone="primary" type="submit" busy={isBusy}>Save {name}</Button>
        </div>
      )}
    </form>
  )
}
