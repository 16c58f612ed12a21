/** Selects a version by the ID in an argument, and reads the content of versions. */
import { CID } from 'multiformats/cid'
import type { BlockGet } from '../../../../src/content/ipfs/dag/resolve.ts'
import { type Change, changesBetween, storedTree, type Tree } from '../../../../src/content/versions/changes.ts'
import type { NameState, NameVersion } from '../../../../src/content/versions/names.ts'
import { tagLength } from '../../../../src/content/versions/version-ids.ts'
import { quoted } from '../../invocation.ts'
import { remoteCluster } from '../backup/remote-cluster.ts'
import { type CtlContext, UsageError } from '../command.ts'

/** Returns the version with this ID or CID. Throws unless there is exactly one. */
export function selectVersion ({ program, backup }: CtlContext, { name, versions }: NameState, id = ''): NameVersion {
  const [found, other] = id.length < tagLength ? [] : versions.filter(({ cid }) => cid.endsWith(id))
  if (found !== undefined && other === undefined) return found
  const problem = found === undefined ? 'no version' : 'several versions with the ID'
  const remedy = backup?.hint ?? `To list its versions, run: ${program} name log ${quoted(name)}`
  throw new UsageError(`${JSON.stringify(name)} has ${problem} ${JSON.stringify(id)}. ${remedy}`)
}

/** How long the peer searches for a block of a version, in ms. */
const blockTimeout = 20_000

/** Returns a reader for the blocks below the pin `root`. */
export function blocksBelow ({ client, signal, backup }: CtlContext, root: CID): BlockGet {
  const remote = remoteCluster(client, signal, blockTimeout)
  return backup?.blockGet ?? (async (cid) => await remote.block(root, cid))
}

export const treeOf = (context: CtlContext, { cid, content }: NameVersion): Tree =>
  storedTree(CID.parse(content), blocksBelow(context, CID.parse(cid)), { signal: context.signal })

export const changesOfVersions = (
  context: CtlContext,
  from: NameVersion | undefined,
  to: NameVersion
): AsyncIterable<Change> => changesBetween(from && treeOf(context, from), treeOf(context, to))
