/** The short IDs of versions. An ID is the end of the version's CID, and is also the tag in `NAME@TAG`. */
import type { NameState, NameVersion } from '../../../../src/names/names.ts'
import { quoted } from '../../invocation.ts'
import { type CtlContext, UsageError } from '../command.ts'
import { tagLength } from '../names.ts'

/** Returns the short ID of a version, or its CID if one of `others` has the same short ID. */
export function versionId ({ cid }: NameVersion, others: readonly NameVersion[] = []): string {
  const id = cid.slice(-tagLength)
  return others.some((other) => other.cid !== cid && other.cid.endsWith(id)) ? cid : id
}

/** Returns the version with this ID or CID. Throws unless there is exactly one. */
export function selectVersion ({ program }: CtlContext, { name, versions }: NameState, id = ''): NameVersion {
  const [found, other] = id.length < tagLength ? [] : versions.filter(({ cid }) => cid.endsWith(id))
  if (found !== undefined && other === undefined) return found
  const problem = found === undefined ? 'no version' : 'several versions with the ID'
  const remedy = `To list its versions, run: ${program} name log ${quoted(name)}`
  throw new UsageError(`${JSON.stringify(name)} has ${problem} ${JSON.stringify(id)}. ${remedy}`)
}
