/** `pinswarm name restore`. */
import { formatDate } from '../../../../src/base/encoding/local-time.ts'
import { changesBetween } from '../../../../src/content/versions/changes.ts'
import { haveSameStoredBytes, modeIn, nodeAt, type TreeNode } from '../../../../src/content/versions/merge/nodes.ts'
import type { NameState, NameVersion } from '../../../../src/content/versions/names.ts'
import { keysOf } from '../../../../src/content/versions/recipients.ts'
import { versionId } from '../../../../src/content/versions/version-ids.ts'
import { note } from '../../../client/notes.ts'
import { StoredPaths } from '../../../client/stored-paths.ts'
import { selectVersion } from '../../../client/versions.ts'
import { quoted } from '../../invocation.ts'
import { command, type CtlContext, UsageError } from '../command.ts'
import { versionFlags } from '../publish/flags.ts'
import { editName, innerPath } from './path-edit.ts'
import { findPath } from './path-log.ts'

/** What one version has at the path, in the spelling of that version. */
interface Found {
  readonly version: NameVersion
  readonly path: string
  readonly node: TreeNode | undefined
}

async function find (context: CtlContext, version: NameVersion, given: string): Promise<Found> {
  const stored = new StoredPaths(context, version)
  const path = await stored.spelled(given)
  return { version, path, node: await stored.nodeAt(path) }
}

/** Returns true if putting `old` back would add an entry, or change the bytes of a file. */
async function lacks (now: TreeNode | undefined, old: TreeNode | undefined): Promise<boolean> {
  if (old === undefined || now === undefined) return old !== undefined
  for await (const { change, path, isFolder } of changesBetween(now, old)) {
    if (change === 'added') return true
    if (change === 'removed' || isFolder) continue
    const [one, other] = [await nodeAt(now, path), await nodeAt(old, path)]
    if (one && other && !await haveSameStoredBytes(one, other)) return true
  }
  return false
}

/** Returns the newest of `versions` that has something at the path which `now` has removed or overwritten. */
async function lastLost (
  context: CtlContext,
  now: Found,
  versions: readonly NameVersion[]
): Promise<Found | undefined> {
  for (const version of versions) {
    // The ciphertexts for other keys always differ.
    const old = keysOf(version) === keysOf(now.version)
      ? await find(context, version, now.path)
      : undefined
    if (await lacks(now.node, old?.node)) return old
  }
  return undefined
}

/** Selects the version if the user has given none. A repeated command selects the same one, instead of going further back. */
async function earlierVersion (context: CtlContext, state: NameState, path: string): Promise<Found> {
  const { name, current, versions } = state
  const now = await find(context, current, path)
  let undone: Found | undefined
  // Look at the last change of the path, even if other paths have changed since.
  for (const [at, version] of versions.entries()) {
    const before = await find(context, version, path)
    if (await lacks(before.node, now.node)) undone = await lastLost(context, before, versions.slice(at + 1))
    else if (!await lacks(now.node, before.node)) continue
    break
  }
  const isRepeated = undone !== undefined && !await lacks(now.node, undone.node)
  const found = isRepeated ? undone : await lastLost(context, now, versions.slice(1))
  if (found !== undefined) return found
  const problem = now.node === undefined
    ? `has ${JSON.stringify(path)}`
    : `has other content at ${JSON.stringify(path)}`
  throw new UsageError(
    `no earlier version of ${JSON.stringify(name)} ${problem}${
      current.recipientsHash === undefined ? '' : ' with the present keys'
    }. To see the history of that path, run: ${context.program} name log ${quoted(`${name}/${path}`)}`
  )
}

export const restore = command({
  usage: '<NAME[@VERSION]/PATH>',
  minArguments: 1,
  description:
    `Puts a removed or overwritten file or folder back, as a new version that changes nothing else. In a folder, the entries that were added since then stay.

VERSION is an ID from \`name log\`, a date, or a duration. Without it, the last removal or change of that path is undone.

This changes the name, and no local folder. \`sync\` receives the change, and \`get\` downloads the path.`,
  examples: [
    ['name restore docs/taxes/2026.ods', 'undo the last removal or change of a file'],
    ['name restore docs@2027-01-06/taxes', 'put a folder back as it was on that day']
  ],
  flags: versionFlags,
  run: async (context) => {
    const { args: [text = ''], program } = context
    const target = await findPath(context, text, true)
    if (target === undefined || target.path === '') {
      throw new UsageError(
        `${
          JSON.stringify(text)
        } is not a path inside a name that you can read, such as docs/a.txt. \`${program} name ls\` lists the names, and \`${program} name rollback\` restores a whole version`
      )
    }
    const [{ state, tag }, given] = [target, innerPath(target.path)]
    const { version, path, node } = tag === ''
      ? await earlierVersion(context, state, given)
      : await find(context, selectVersion(context, state, tag), given)
    const id = versionId(version, state.versions)
    const source = `version ${id} of ${formatDate(version.time ?? version.number)}`
    const log = `${program} name log ${quoted(`${state.name}/${path}`)}`
    if (node === undefined) {
      throw new UsageError(`${source} does not have ${JSON.stringify(path)}. To list the versions that do, run: ${log}`)
    }
    await editName(context, state.name, state, async ({ current }) => ({
      source: () => ({ kind: 'edit', entries: [], restore: [{ path, version: version.cid }] }),
      links: [path],
      check: async ({ content, merges, recipientsHash }) => {
        if (context.out.encoding !== 'text') return
        if (content === current.content) {
          return note(context, `${path} is already as in ${source}. To choose another version, see: ${log}`)
        }
        note(context, `Restored ${path} from ${source}.`)
        const [mode = 0, replaced = mode] = [
          await modeIn(node),
          await modeIn((await find(context, current, path)).node)
        ]
        if (await node.entries() === undefined && (mode & ~replaced) !== 0) {
          note(
            context,
            `Warning: it has its earlier mode ${mode.toString(8)} again, instead of ${replaced.toString(8)}.`
          )
        }
        if (merges === true) return
        note(
          context,
          `To get it onto a disk, run: ${program} get ${recipientsHash === undefined ? '' : '--identity KEYFILE '}${
            quoted(`${state.name}/${path}`)
          }`
        )
      }
    }))
  }
})
