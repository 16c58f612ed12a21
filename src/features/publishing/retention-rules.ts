/** Decides which retention settings a new version gets, and whether its name has room for it. */
import { formatCount } from '../../base/encoding/counts.ts'
import { CodedError } from '../../base/error-codes.ts'
import { day, maxVersions, settingsOf } from '../../content/versions/history.ts'
import type { NameState, PublishOptions, RetentionSettings } from '../../content/versions/names.ts'
import { invalidRequest } from './sources.ts'

const defaultKeepDaily = 30
const amounts = ['keep', 'keepFor', 'keepDaily', 'keepMonthly'] as const

/** Returns the retention settings of a new version. */
export function retentionFor (state: NameState | undefined, options: PublishOptions): RetentionSettings {
  const inherited = settingsOf(state)
  const hasDefaults = state === undefined && options.keep === undefined && options.keepFor === undefined
  const { keep = inherited.keep, keepMonthly = inherited.keepMonthly ?? 0, defaultKeepFor = 0 } = options
  const { keepDaily = hasDefaults ? defaultKeepDaily : inherited.keepDaily ?? 0 } = options
  if ((options.keepDaily || options.keepMonthly) && keep + keepDaily + keepMonthly >= maxVersions) {
    throw invalidRequest('keep, keep-daily and keep-monthly', `must add up to less than ${maxVersions}`)
  }
  const [keepFor, allowsThinning] = options.keepFor !== undefined
    ? [options.keepFor, false]
    : inherited.keepFor > 0 || defaultKeepFor === 0
    ? [inherited.keepFor, inherited.allowsThinning === true]
    : keepDaily > 0
    ? [Math.min(defaultKeepFor, day), true]
    : [defaultKeepFor, options.allowThinning === true]
  // Once a name has these fields, it keeps them, because a version without them inherits those of an older one.
  const hasFields = keepDaily > 0 || keepMonthly > 0 || allowsThinning || inherited.keepDaily !== undefined
  return { keep, keepFor, ...hasFields && { keepDaily, keepMonthly }, ...allowsThinning && { allowsThinning } }
}

export const isLower = (wanted: RetentionSettings, before: RetentionSettings): boolean =>
  amounts.some((key) => (wanted[key] ?? 0) < (before[key] ?? 0))

export const isSameRetention = (one: RetentionSettings, other: RetentionSettings): boolean =>
  !isLower(one, other) && !isLower(other, one) && one.allowsThinning === other.allowsThinning

/** Returns the options that keep old versions of a name, such as `--keep-daily or --keep`. */
export const keepingOptions = ({ keepFor, keepDaily, keepMonthly }: RetentionSettings): string =>
  [keepMonthly && '--keep-monthly', keepDaily && '--keep-daily', keepFor && '--keep-for', '--keep']
    .filter(Boolean).join(', ').replace(/, (?!.*,)/, ' or ')

/** Returns the error for a name at the limit. `cause` and its remedy apply if the settings would allow a removal. */
export const tooManyVersions = (state: NameState, cause?: string): Error =>
  new CodedError(
    `${JSON.stringify(state.name)} has reached the limit of ${formatCount(maxVersions)} versions, and ${
      cause
        ?? `its settings keep them all. Lower ${
          keepingOptions(settingsOf(state))
        } with "pinswarm name set", or remove some versions`
    }`,
    { errorCode: 'too_many_versions' }
  )
