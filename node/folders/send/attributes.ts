/** Decides which attributes a command stores in a name, from its flags and the name's settings. */
import { storesAttributes } from '../../../src/content/adder/attributes.ts'
import { attributeSettingsOf } from '../../../src/content/versions/attribute-settings.ts'
import { settingsOf } from '../../../src/content/versions/history.ts'
import type { AttributeSettings, NameState, NameVersion, PublishOptions } from '../../../src/content/versions/names.ts'
import type { ReceivedVersion } from '../../../src/features/folders/record.ts'
import type { ClientContext } from '../../client/context.ts'
import { releaseOf, requireAbility, storingAttributes } from '../../client/release.ts'
import { rootOf } from '../../client/versions.ts'
import type { AttributeFlags } from '../disk/local-walk.ts'

export interface ResolvedAttributes {
  /** The flags as given, plus those that the name has turned on. Pass them to the walk. */
  readonly flags: AttributeFlags
  /** The options that store the attributes of the uploaded entries, and change the name's settings if necessary. */
  readonly options: Pick<PublishOptions, keyof AttributeFlags | keyof AttributeSettings>
}

/**
 * Combines `--preserve-mode` and `--preserve-mtime` with the settings of a name. Throws if the server cannot store
 * attributes. `isReadable` is false if the token may not read the content of the name. `received` is the version
 * that the folder has synced last.
 */
export async function resolveAttributes (
  context: ClientContext,
  { preserveMode, preserveMtime }: AttributeFlags,
  state: NameState | undefined,
  isReadable = true,
  received?: ReceivedVersion
): Promise<ResolvedAttributes> {
  const { signal } = context
  // Content that cannot be read must not prevent a publish, which is the way to replace it.
  const inherited: AttributeSettings = state === undefined || !isReadable
    ? settingsOf(state)
    : received?.cid === state.current.cid && state.conflicts.length === 0
    ? received
    : await attributeSettingsOf(state, rootOf(context, state.current).blockGet, { signal })
      .catch(() => settingsOf(state))
  signal.throwIfAborted()
  const flags = {
    preserveMode: preserveMode ?? (inherited.storesMode || undefined),
    preserveMtime: preserveMtime ?? (inherited.storesMtime || undefined)
  }
  if (storesAttributes(flags)) requireAbility(context, await releaseOf(context), ['older', '0.4.0'], storingAttributes)
  return {
    flags,
    options: {
      preserveMode: flags.preserveMode || undefined,
      preserveMtime: flags.preserveMtime || undefined,
      storesMode: preserveMode === inherited.storesMode ? undefined : preserveMode,
      storesMtime: preserveMtime === inherited.storesMtime ? undefined : preserveMtime
    }
  }
}

/** Returns warnings if the upload of `version` has missed a setting of the name, or the server has not recorded a new one. */
export const attributeWarnings = ({ flags, options }: ResolvedAttributes, version: NameVersion): readonly string[] =>
  ([
    ['--preserve-mode', flags.preserveMode, 'storesMode'],
    ['--preserve-mtime', flags.preserveMtime, 'storesMtime']
  ] as const).flatMap(([flag, applied, setting]) =>
    version[setting] === true && applied === undefined
      ? `Warning: ${version.name} uses ${flag}, but this upload could not read that setting, and did not apply it. Repeat the command with ${flag}.`
      : options[setting] !== undefined && version[setting] === undefined
      ? `Warning: the server runs pinswarm 0.6.0 or earlier, so later versions may not inherit ${flag}. Keep passing the flag, or upgrade the server.`
      : []
  )
