/** Selects a version by the ID in an argument. */
import type { NameState, NameVersion } from '../../../../src/names/names.ts'
import { tagLength } from '../../../../src/names/version-ids.ts'
import { quoted } from '../../invocation.ts'
import { type CtlContext, UsageError } from '../command.ts'

/** Returns the version with this ID or CID. Throws unless there is exactly one. */
export function selectVersion ({ program }: CtlContext, { name, versions }: NameState, id = ''): NameVersion {
  const [found, other] = id.length < tagLength ? [] : versions.filter(({ cid }) => cid.endsWith(id))
  if (found !== undefined && other === undefined) return found
  const problem = found === undefined ? 'no version' : 'several versions with the ID'
  const remedy = `To list its versions, run: ${program} name log ${quoted(name)}`
  throw new UsageError(`${JSON.stringify(name)} has ${problem} ${JSON.stringify(id)}. ${remedy}`)
}
