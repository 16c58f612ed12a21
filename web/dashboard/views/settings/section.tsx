/** The frame of one setting: its controls, a save button, and the reason if it is read-only. */
import type { ComponentChildren, JSX } from 'preact'
import { hasStatus } from '../../../../src/api/errors.ts'
import { errorText } from '../../../../src/base/component.ts'
import type { SettingChanges, Settings } from '../../../../src/config/settings/types.ts'
import { Button, Failure, useAction } from '../../ui/index.ts'

export interface SectionProps {
  readonly settings: Settings
  /** Resolves to false if the user declined to unlock the settings. */
  readonly save: (changes: SettingChanges) => Promise<boolean>
}

export interface SettingFormProps {
  /** The setting's name in lower case, for the save button and errors. */
  readonly name: string
  readonly readOnly: string | undefined
  readonly isChanged: boolean
  readonly onSave: () => Promise<unknown>
  readonly children: ComponentChildren
}

/** Rethrows the refusal of a setting without the keys of service.json, which the form does not show. */
function withoutKeys (error: unknown): never {
  if (!hasStatus(error, 400, 409)) throw error
  const message = errorText(error).replaceAll(/(^|[;\n] ?)(?:invalid )?[a-z_.]+:? (?=(must|is) )/g, '$1it ').replace(
    /^[a-z_.]+: /,
    ''
  )
    .replaceAll(/(?:cluster\.)?replication_factor_(min|max)/g, 'the $1imum')
  throw new Error(message, { cause: error })
}

export function SettingForm ({ name, readOnly, isChanged, onSave, children }: SettingFormProps): JSX.Element {
  const [isBusy, error, run] = useAction()
  const submit = (event: Event): void => {
    event.preventDefault()
    if (isChanged) run(async () => await onSave().catch(withoutKeys))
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
