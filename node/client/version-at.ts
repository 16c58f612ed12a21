/** Selects a version by the date or duration in an argument, and reports the choice. */
import { errorText } from '../../src/base/component.ts'
import { InvalidValueError } from '../../src/base/errors.ts'
import type { NameState, NameVersion } from '../../src/content/versions/names.ts'
import { versionId } from '../../src/content/versions/version-ids.ts'
import { selectByTime, type TimedVersion } from '../../src/content/versions/version-times.ts'
import { quoted } from '../system/shell.ts'
import { UsageError } from '../system/usage-error.ts'
import type { ClientContext } from './context.ts'
import { note } from './notes.ts'

export type SelectionContext = Pick<ClientContext, 'program' | 'backup' | 'err'> & {
  /**
   * Set by a command that removes or gives up data. A time is then refused, because the user has not seen which version
   * it selects, and a repeated command would select another one.
   */
  readonly needsId?: boolean | undefined
}

/** The ways to give a version, for error messages. */
export const versionForms = 'an ID from `name log`, a date such as 2027-01-06, or a duration such as 3d'

/** Returns the newest version up to a date or duration, and reports its time. `advice` is added to an error. */
export function selectVersionAt (
  context: SelectionContext,
  state: Pick<NameState, 'name' | 'versions'>,
  time: string,
  advice?: string
): NameVersion {
  const refusal = (text: string, cause?: unknown): Error =>
    new UsageError(advice === undefined ? text : `${text}. ${advice}`, { cause })
  let selected: TimedVersion
  try {
    selected = selectByTime(state, time, Date.now())
  } catch (cause) {
    throw refusal(cause instanceof InvalidValueError ? cause.reason : errorText(cause), cause)
  }
  note(context, ...selected.notes)
  if (context.needsId !== true) return selected.version
  const exact = quoted(`${state.name}@${versionId(selected.version, state.versions)}`)
  throw refusal(`this command needs the ID of a version, so nothing was changed. If you mean that one, give ${exact}`)
}
