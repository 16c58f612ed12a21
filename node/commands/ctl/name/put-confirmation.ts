/** Ends `name put --wait`: checks that the files are in the version that is current by then. */
import { errorText } from '../../../../src/base/component.ts'
import { plural } from '../../../../src/base/encoding/counts.ts'
import { shortList } from '../../../../src/base/format-list.ts'
import { parentOf, pathBelow } from '../../../../src/content/ipfs/dag/path-below.ts'
import type { StoredNode } from '../../../../src/content/versions/merge/nodes.ts'
import type { NameState, NameVersion } from '../../../../src/content/versions/names.ts'
import { versionId } from '../../../../src/content/versions/version-ids.ts'
import { withoutConflicts } from '../../../client/merge-heads.ts'
import { note } from '../../../client/notes.ts'
import { findName } from '../../../client/send-version.ts'
import { StoredPaths } from '../../../client/stored-paths.ts'
import { changesOfVersions } from '../../../client/versions.ts'
import { isStored, type PutCipher } from '../../../folders/put/cipher.ts'
import type { Placement } from '../../../folders/put/placements.ts'
import { quoted } from '../../invocation.ts'
import { type CommandContext, UsageError } from '../command.ts'
import type { versionFlags } from '../publish/flags.ts'
import { waitForVersion } from '../publish/outcome.ts'

type Context = CommandContext<typeof versionFlags>

/** The maximum number of further versions to wait for, while other clients keep changing the name. */
const maxRounds = 5

/** Merges the conflicts of a name and waits for its current version, until that is safe. Returns the last state. */
async function settledState (context: Context, { name, cid }: NameVersion): Promise<NameState | undefined> {
  for (let round = 0, safe = cid;; round++) {
    const found = await findName(context, name)
    if (found === undefined || round === maxRounds) return found
    // Two machines that merge at once get the same content. Merging that again could go on for ever.
    const isMerged = round > 0 && found.conflicts.every(({ content }) => content === found.current.content)
    const state = isMerged ? found : await withoutConflicts(context, found).catch((error: unknown) => {
      context.signal.throwIfAborted()
      // The refusal says that nothing was published, which is true only of the merge.
      const reason = error instanceof UsageError ? error.cause ?? error : error
      if (round === 0) note(context, `warning: someone else published at the same time: ${errorText(reason)}`)
      return found
    })
    if (state.current.cid === safe) return state
    safe = state.current.cid
    await waitForVersion(context, state.current)
  }
}

/** Returns the paths that `current` has gained or changed since `published`, by their CID. */
async function newPaths (context: Context, published: NameVersion, current: NameVersion, now: StoredPaths) {
  const paths = new Map<string | undefined, string>()
  for await (const { change, path, isFolder } of changesOfVersions(context, published, current)) {
    if (change !== 'removed' && !isFolder) paths.set((await now.cidAt(path))?.toString(), path)
  }
  return paths
}

/** Throws unless the current version has the bytes of every placed file. Names those that are at another path now. */
export async function requireInCurrent (
  context: Context,
  published: NameVersion,
  placements: readonly Placement[],
  cipher: PutCipher
): Promise<void> {
  const { name } = published
  const state = await settledState(context, published)
  if (state === undefined) throw new Error(`${JSON.stringify(name)} was removed in the meantime. Keep your originals`)
  const [sent, now] = [new StoredPaths(context, published), new StoredPaths(context, state.current)]
  let moved: Awaited<ReturnType<typeof newPaths>> | undefined
  const missing: string[] = []
  for (const { found, path } of placements) {
    if (found.kind === 'directory') continue
    const cid = await sent.cidAt(path)
    const matches = async (other: StoredNode | undefined): Promise<boolean> =>
      other !== undefined && (other.cid.equals(cid) || await isStored(cipher, found, other, { signal: context.signal }))
    if (await matches(await now.nodeAt(path))) continue
    moved ??= await newPaths(context, published, state.current, now)
    let elsewhere = moved.get(cid?.toString())
    for (const each of elsewhere === undefined ? await now.copiesOf(path) : []) {
      const copy = pathBelow(parentOf(path), each)
      if (await matches(await now.nodeAt(copy))) elsewhere = copy
    }
    if (elsewhere === undefined) missing.push(path)
    else note(context, `Someone else changed ${path} in the meantime. Your file is now ${elsewhere}`)
  }
  if (missing.length === 0) return
  const cause = state.conflicts.some(({ cid }) => cid === published.cid)
    ? `Your version ${versionId(published, state.versions)} is a conflict`
    : 'Someone else has replaced or removed that in the meantime'
  throw new Error(
    `the current version of ${JSON.stringify(name)} lacks ${plural(missing.length, 'file')} that you put: ${
      shortList(missing)
    }. ${cause}. Keep your originals, and see: ${context.program} name log ${quoted(name)}`
  )
}
