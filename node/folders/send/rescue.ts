/**
 * Keeps other people's files that a plain `publish` is about to remove or revert. They go into one ordinary private pin,
 * or into a name of their own, from which retention never removes them.
 */
import { errorText } from '../../../src/base/component.ts'
import { errorCodeOf } from '../../../src/base/error-codes.ts'
import type { NameCipher } from '../../../src/content/encryption/hidden-names.ts'
import { utcDate } from '../../../src/content/versions/merge/copy-name.ts'
import { haveSameStoredBytes, isIdentical, nodeAt } from '../../../src/content/versions/merge/nodes.ts'
import type { NameState } from '../../../src/content/versions/names.ts'
import { isEncrypted } from '../../../src/content/versions/recipients.ts'
import type { ClientContext } from '../../client/context.ts'
import { quoted } from '../../system/shell.ts'
import { UsageError } from '../../system/usage-error.ts'
import { type Files, type RescuePlace, rescuePrefix, rescueStorage } from './rescue-storage.ts'

export interface Rescue {
  /** The files that need a new pin. */
  readonly files: Files
  /** The earlier pins that already have some of the files, with the paths of those files. */
  readonly earlier: ReadonlyMap<RescuePlace, readonly string[]>
  readonly pinName: string
}

/** Returns the paths at which an earlier pin has these files. A pin that cannot be read has none. */
async function pathsIn (context: ClientContext, { root }: RescuePlace, files: Files): Promise<readonly string[]> {
  if (root === undefined) return []
  const paths: string[] = []
  try {
    for (const [path, node] of files) {
      const found = await nodeAt(root, path)
      if (found !== undefined && (isIdentical(found, node) || await haveSameStoredBytes(found, node))) paths.push(path)
    }
    return paths
  } catch {
    context.signal.throwIfAborted()
    return []
  }
}

/** Returns the error for files that cannot be rescued. `problem` says why. */
export function rescueRefusal ({ program }: ClientContext, name: string, problem: string, cause: unknown): Error {
  const reason = `nothing was published, because this would replace other people's changes, and ${problem} (${
    errorText(cause)
  })`
  if (errorCodeOf(cause) === 'quota_exceeded') {
    return new UsageError(`${reason}. To leave their files in the name instead, publish with --merge`, { cause })
  }
  return new UsageError(
    `${reason}. Try again when the machines that hold ${
      JSON.stringify(name)
    } are online. If a version is lost for good, find it with "${program} name log ${
      quoted(name)
    }", and remove it with "${program} name rm"`,
    { cause }
  )
}

/** Finds the pins that have or will have these files. */
export async function placeRescue (context: ClientContext, state: NameState, wanted: Files): Promise<Rescue> {
  const [files, namePrefix] = [new Map(wanted), rescuePrefix(state.name)]
  const pins = await (await rescueStorage(context, state)).list(namePrefix)
  const earlier = new Map<RescuePlace, readonly string[]>()
  for (const pin of pins) {
    const paths = files.size === 0 ? [] : await pathsIn(context, pin, files)
    if (paths.length > 0) earlier.set(pin, paths)
    for (const path of paths) files.delete(path)
  }
  const dated = namePrefix + utcDate(Date.now())
  let pinName = dated
  for (let number = 2; pins.some(({ name }) => name === pinName); number++) pinName = `${dated}-${number}`
  return { files, earlier, pinName }
}

/** Stores the files, and waits until a machine has all of them. `cipher` is that of the publish. */
export async function storeRescue (
  context: ClientContext,
  state: NameState,
  rescue: Rescue,
  cipher: NameCipher | undefined
): Promise<void> {
  try {
    if (rescue.files.size > 0) {
      await (await rescueStorage(context, state)).add(
        rescue.pinName,
        rescue.files,
        isEncrypted(state) ? cipher : undefined
      )
    }
    for (const place of rescue.earlier.keys()) await place.requireHeld()
  } catch (cause) {
    context.signal.throwIfAborted()
    throw rescueRefusal(context, state.name, 'they could not be stored first', cause)
  }
}
