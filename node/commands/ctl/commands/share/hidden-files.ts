/** Explains the refusal to share content that has hidden files. */
import { SharingRefusedError } from '../../../../../src/api/client/sharing/public-sharing.ts'
import { toArray } from '../../../../../src/base/async/to-array.ts'
import { errorText } from '../../../../../src/base/component.ts'
import { errorCodeOf } from '../../../../../src/base/error-codes.ts'
import { shortList } from '../../../../../src/base/format-list.ts'
import { isHiddenName } from '../../../../../src/content/sites/hidden-files.ts'
import { settingsOf } from '../../../../../src/content/versions/history.ts'
import { sourceOf } from '../../../../client/content-source.ts'
import { findName } from '../../../../client/send-version.ts'
import { quoted } from '../../../invocation.ts'
import type { CtlContext } from '../../command.ts'

/** Finds the topmost folder that has hidden entries which the name does not allow. */
async function findHidden (context: CtlContext, name: string, content: string) {
  const { hidden: allowed } = settingsOf(await findName(context, name))
  const folders = [{ prefix: '', source: `/ipfs/${content}` }]
  for (const { prefix, source } of folders) {
    const node = await sourceOf(context).node(source, { signal: context.signal })
    const entries = node.kind === 'directory' ? await toArray(node.entries) : []
    const names = entries.map((entry) => entry.name).filter((each) => isHiddenName(each) && !allowed.includes(each))
    if (names.length > 0) return { prefix, names }
    for (const entry of entries) {
      if (entry.type === 'directory') folders.push({ prefix: `${prefix}${entry.name}/`, source: entry.cid })
    }
  }
  return undefined
}

/**
 * Returns the message for a name that cannot be shared, with the command that allows its hidden files. Returns
 * undefined for any other error. `content` is the CID of the refused folder, optionally followed by a path.
 */
export async function hiddenFileAdvice (
  context: CtlContext,
  error: unknown,
  name: string,
  content: string
): Promise<string | undefined> {
  if (errorCodeOf(error) !== 'hidden_file') return undefined
  const share = `${context.program} name set ${quoted(name)} --share`
  const found = await findHidden(context, name, content).catch(() => undefined)
  if (found === undefined) return `${errorText(error)} with: ${share}`
  const paths = shortList(found.names.map((each) => JSON.stringify(found.prefix + each)))
  const flags = found.names.map((each) => `--allow-hidden ${quoted(each)}`).join(' ')
  return `a shared version must not contain hidden files: ${paths}. Remove them, or make them public too with: ${share} ${flags}`
}

/** Rethrows an error. To a refusal of hidden files, it adds the option that allows them. */
export function withHiddenRemedy (cause: unknown): never {
  if (errorCodeOf(cause) !== 'hidden_file') throw cause
  throw new SharingRefusedError(`${errorText(cause)}. Share a part of it, or add --allow-hidden`, { cause })
}
