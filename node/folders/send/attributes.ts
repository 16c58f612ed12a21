/** Decides which attributes a command stores in a name, from its flags and the name's settings. */
import { storesAttributes } from '../../../src/content/adder/attributes.ts'
import { attributeSettingsOf, mayHaveDefaultTimes } from '../../../src/content/versions/attribute-settings.ts'
import { settingsOf } from '../../../src/content/versions/history.ts'
import type { AttributeSettings, NameState, NameVersion, PublishOptions } from '../../../src/content/versions/names.ts'
import type { ReceivedVersion } from '../../../src/features/folders/record.ts'
import type { ClientContext } from '../../client/context.ts'
import { type Release, releaseOf, requireAbility, storingAttributes } from '../../client/release.ts'
import { rootOf } from '../../client/versions.ts'
import type { AttributeFlags } from '../disk/local-walk.ts'

export interface ResolvedAttributes {
  /** The flags as given, plus those that the name has turned on. Pass them to the walk. */
  readonly flags: AttributeFlags
  /** True if times are stored only by default. An entry of which only the time has changed then stays as it is. */
  readonly hasDefaultTimes: boolean
  /** The options that store the attributes of the uploaded entries, and change the name's settings if necessary. */
  readonly options: Pick<PublishOptions, keyof AttributeFlags | keyof AttributeSettings>
}

export interface AttributeScope {
  /** False if the token may not read the content of the name. @default true */
  readonly isReadable?: boolean
  /** The version that the folder has synced last. */
  readonly received?: ReceivedVersion | undefined
  /** True if the name, should it be new, stores modes and times by default. @default false */
  readonly hasDefault?: boolean
}

const lacking: readonly Release[] = ['older', '0.4.0']

async function inheritedBy (
  context: ClientContext,
  state: NameState | undefined,
  { isReadable = true, received }: AttributeScope
): Promise<AttributeSettings> {
  if (state === undefined) return {}
  if (received?.cid === state.current.cid && state.conflicts.length === 0) return received
  return await attributeSettingsOf(state, isReadable ? rootOf(context, state.current).blockGet : undefined, context)
}

/**
 * Combines `--preserve-mode` and `--preserve-mtime` with the settings of a name. Throws if the server cannot store
 * attributes.
 */
export async function resolveAttributes (
  context: ClientContext,
  { preserveMode, preserveMtime }: AttributeFlags,
  state: NameState | undefined,
  scope: AttributeScope = {}
): Promise<ResolvedAttributes> {
  const [inherited, recorded] = [await inheritedBy(context, state, scope), settingsOf(state)]
  // A token that cannot read a name does not know whether it is new.
  const isKnown = state !== undefined || scope.isReadable !== false
  const release = state === undefined && isKnown && scope.hasDefault === true ? await releaseOf(context) : undefined
  const takesDefault = release !== undefined && !lacking.includes(release)
  const asked = {
    preserveMode: preserveMode ?? (inherited.storesMode || undefined),
    preserveMtime: preserveMtime ?? (inherited.storesMtime || undefined)
  }
  // An inherited setting needs no further requests, because a server that reports one can store attributes.
  const isAble = (recorded.storesMode ?? recorded.storesMtime) !== undefined
  if (storesAttributes(isAble ? { preserveMode, preserveMtime } : asked)) {
    requireAbility(context, release ?? await releaseOf(context), lacking, storingAttributes)
  }
  const flags = takesDefault ? { preserveMode: preserveMode ?? true, preserveMtime: preserveMtime ?? true } : asked
  const hasDefaultTimes = preserveMtime === undefined && flags.preserveMtime === true
    && (state === undefined || mayHaveDefaultTimes(state))
  const storesMode = takesDefault
    ? flags.preserveMode
    : preserveMode === inherited.storesMode
    ? undefined
    : preserveMode
  // A name that has recorded only `storesMode` can be taken for one with the default.
  const isAmbiguous = isKnown && !hasDefaultTimes && recorded.storesMtime === undefined
    && (storesMode !== undefined || (recorded.storesMode !== undefined && flags.preserveMtime === true))
  return {
    flags,
    hasDefaultTimes,
    options: {
      preserveMode: flags.preserveMode || undefined,
      preserveMtime: flags.preserveMtime || undefined,
      storesMode,
      storesMtime: isAmbiguous
        ? flags.preserveMtime === true
        : preserveMtime === inherited.storesMtime
        ? undefined
        : preserveMtime
    }
  }
}

/** Returns warnings if the upload of `version` has missed a setting of the name, or the server has not recorded a new one. */
export const attributeWarnings = (
  { flags, options, hasDefaultTimes }: ResolvedAttributes,
  version: NameVersion
): readonly string[] =>
  ([
    ['--preserve-mode', flags.preserveMode, 'storesMode'],
    ['--preserve-mtime', flags.preserveMtime, 'storesMtime']
  ] as const).flatMap(([flag, applied, setting]) =>
    version[setting] === true && applied === undefined
      ? `Warning: ${version.name} uses ${flag}, but this upload could not read that setting, and did not apply it. Repeat the command with ${flag}.`
      : options[setting] !== undefined && version[setting] === undefined && applied !== undefined && !hasDefaultTimes
      ? `Warning: the server runs pinswarm 0.6.0 or earlier, so later versions may not inherit ${flag}. Keep passing the flag, or upgrade the server.`
      : []
  )
