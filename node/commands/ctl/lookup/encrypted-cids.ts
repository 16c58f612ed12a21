/** Recognizes a CID that belongs to encrypted content, before any path below it is sent. */
import * as dagPb from '@ipld/dag-pb'
import { CID } from 'multiformats/cid'
import { hasStatus } from '../../../../src/api/errors.ts'
import { readContentName } from '../../../../src/base/encoding/content-name.ts'
import { looksHidden, namesHidden } from '../../../../src/content/encryption/hidden-names.ts'
import { sourceOf, whileReading } from '../../../client/content-source.ts'
import type { ClientContext } from '../../../client/context.ts'
import { isEncrypted, type NamedPin, pinAround, type Target } from '../../../client/named-pins.ts'
import { note } from '../../../client/notes.ts'
import { splitInside, targetSource } from '../../../client/target-source.ts'
import { isPinswarm } from '../../cli/command.ts'

const isProtected = (pin: NamedPin): boolean => isEncrypted(pin) || pin.hasSecretPaths === true

/** Returns true if a CID is a folder in which every name has the form of a hidden one. */
async function hasHiddenNames (context: ClientContext, root: string, timeout: number | undefined): Promise<boolean> {
  if (CID.parse(root).code !== dagPb.code) return false
  return await whileReading(context.signal, async (signal) => {
    const node = await sourceOf(context).node(`/ipfs/${root}`, { signal, timeout })
    let count = 0
    for await (const { name } of node.kind === 'directory' ? node.entries : []) {
      if (!looksHidden(name)) return false
      count++
    }
    return count > 0
  }).catch((error: unknown) => {
    context.signal.throwIfAborted()
    // The caller's own request reports any other problem, and would wait for the same block again.
    if (hasStatus(error, 504)) throw error
    return false
  })
}

/** Returns the target for a content path to read. A folder from within a version has no key, so it is read as stored. */
export async function targetOfPath (context: ClientContext, path: string, timeout?: number): Promise<Target> {
  const { namespace, root, segments } = readContentName(path)
  if (namespace === 'ipns') return { path }
  // Content stays readable by its CID while the pinset is not.
  const around = await pinAround(context, root).catch(() => void context.signal.throwIfAborted())
  if (around !== undefined) {
    const isRecord = segments.length > 0 && splitInside(around, path) === undefined
    return isProtected(around) && !isRecord ? { path, around } : { path }
  }
  if (!await hasHiddenNames(context, root, timeout)) return { path }
  const error = namesHidden(root, 'Give the path that leads to it from its name instead, as in NAME/folder')
  if (!segments.every(looksHidden)) throw error
  note(context, `warning: ${error.message}`)
  return { path }
}

/** Returns a content path as it is stored, for a command that passes it on to the server. */
export async function storedContentPath (context: ClientContext, path: string): Promise<string> {
  const { namespace, root, segments } = readContentName(path)
  if (namespace === 'ipns' || segments.length === 0) return path
  const around = await pinAround(context, root).catch((error: unknown) => {
    // A token may be allowed to pin but not to read, and a server that cannot search has no hidden names.
    if (hasStatus(error, 403, 501)) return undefined
    throw error
  })
  return await targetSource(context, { around }).storedPath(path, { signal: context.signal })
}

/** Like `storedContentPath`, for the `pin` commands. `ipfs-cluster-ctl` sends only the requests of the Go implementation. */
export const pinnedPath = async (context: ClientContext, path: string): Promise<string> =>
  isPinswarm(context.program) ? await storedContentPath(context, path) : path
