/** Finds out whether stored content is taken from an encrypted version, or from a pin with an encryption mark. */
import type { CID } from 'multiformats/cid'
import type { AbortOptions } from '../../base/component.ts'
import { parsePath } from '../../content/ipfs/dag/resolve.ts'
import { type EncryptionMark, markIn, markInMetadata } from '../../content/versions/encryption-mark.ts'
import { versionOf } from '../../content/versions/record.ts'
import type { PinsetReader } from '../../pinset/reader/pinset.ts'
import type { PeerContext } from '../components.ts'
import type { VersionIndex } from '../holders/version-index.ts'

/** An empty folder is at most this large. It has the same CID in every name, and nothing in it is encrypted. */
const maxEmptySize = 32

export function markFinder (pinset: PinsetReader, versions: VersionIndex): PeerContext['markOf'] {
  async function ofContent (content: CID): Promise<EncryptionMark | undefined> {
    for await (const pin of versions.withContent(pinset, content)) {
      const version = versionOf(pin)
      const mark = version && version.size > maxEmptySize ? markIn(version) : undefined
      if (mark !== undefined) return mark
    }
    return undefined
  }
  async function ofPath (path: string, abort: AbortOptions): Promise<EncryptionMark | undefined> {
    const { root, segments } = parsePath(path)
    const pin = await pinset.get(root, abort)
    const version = pin && versionOf(pin)
    if (version !== undefined) return segments[0] === 'record.json' ? undefined : markIn(version)
    return markInMetadata(pin?.metadata ?? null) ?? await ofContent(root)
  }
  return async (cid, path, abort) =>
    (path === undefined || path.startsWith('/ipns/') ? undefined : await ofPath(path, abort)) ?? await ofContent(cid)
}
