/** Converts the settings that a user gives for a new version to the options of its request. */
import { settingsOf } from '../../src/content/versions/history.ts'
import type { NameState, PublishOptions } from '../../src/content/versions/names.ts'

export interface VersionSettings {
  readonly share: boolean
  readonly keep: number | undefined
  readonly keepFor: number | undefined
  readonly keepDaily: number | undefined
  readonly keepMonthly: number | undefined
  readonly copies: readonly [min: number, max: number] | undefined
  readonly allowHidden: readonly string[]
}

/** Returns the dotfile names that a shared version may contain: the names allowed earlier, plus `--allow-hidden`. */
export const allowedHidden = ({ allowHidden }: VersionSettings, state: NameState | undefined): readonly string[] => [
  ...new Set([...settingsOf(state).hidden, ...allowHidden.map((name) => name.replace(/\/$/, ''))])
]

export const publishOptionsOf = (given: VersionSettings, state: NameState | undefined): PublishOptions => ({
  share: given.share,
  keep: given.keep,
  keepFor: given.keepFor === undefined ? undefined : Math.ceil(given.keepFor),
  keepDaily: given.keepDaily,
  keepMonthly: given.keepMonthly,
  hidden: given.allowHidden.length === 0 ? undefined : allowedHidden(given, state),
  replicationFactorMin: given.copies?.[0],
  replicationFactorMax: given.copies?.[1]
})
