/** Writes a UnixFS file or directory as a TAR archive in the POSIX (pax) format. */
import type { CID } from 'multiformats/cid'
import { inPackets } from '../../base/async/packets.ts'
import { concat } from '../../base/encoding/bytes.ts'
import { bytesOfName } from '../../base/encoding/file-names.ts'
import type { BlockSource } from '../../content/ipfs/dag/block-source.ts'
import { directoryLinks } from '../../content/ipfs/dag/content-reader.ts'
import { fileContent } from '../../content/ipfs/dag/file-content.ts'
import { isWindowsFolderMode } from '../../content/ipfs/dag/folder-mode.ts'
import { readAhead } from '../../content/ipfs/dag/pending-steps.ts'
import { type FolderLink, unixFsNode } from '../../content/ipfs/dag/unixfs-node.ts'
import { ApiError } from '../errors.ts'
import type { EntryFilter } from './entry-filter.ts'

const recordSize = 512
/** The largest number that fits the 11 octal digits of the size and time fields. */
const maxNumber = 8 ** 11 - 1
const maxPathLength = 4096
/** Each request of the gateway may hold a chunk of this size, however many requests there are. */
const packetBytes = 16_384
const typeFlags = { file: '0', symlink: '2', directory: '5', extended: 'x' } as const

interface Header {
  readonly path: string
  readonly kind: keyof typeof typeFlags
  readonly size: number
  readonly mode?: number
  readonly mtime?: number
  readonly target?: string
}

const padding = (size: number): Uint8Array => new Uint8Array((recordSize - size % recordSize) % recordSize)

function ustarHeader ({ path, kind, size, mode = 0o644, mtime = 0, target = '' }: Header): Uint8Array {
  const header = new Uint8Array(recordSize)
  const text = (offset: number, value: string): void => header.set(bytesOfName(value).subarray(0, 100), offset)
  const octal = (offset: number, digits: number, value: number): void =>
    text(offset, Math.min(maxNumber, Math.max(0, Math.floor(value))).toString(8).padStart(digits, '0'))
  text(0, path)
  octal(100, 7, mode)
  octal(108, 7, 0) // user
  octal(116, 7, 0) // group
  octal(124, 11, size)
  octal(136, 11, mtime)
  text(148, ' '.repeat(8)) // the checksum field counts as spaces
  text(156, typeFlags[kind])
  text(157, target)
  text(257, 'ustar\u000000')
  text(148, `${header.reduce((sum, byte) => sum + byte).toString(8).padStart(6, '0')}\0`)
  return header
}

/** Encodes `<length> <key>=<value>\n`, in which the length includes its own digits. */
function paxRecord (key: string, value: string): Uint8Array {
  const rest = bytesOfName(` ${key}=${value}\n`)
  const length = rest.length + String(rest.length + String(rest.length).length).length
  return concat([bytesOfName(String(length)), rest])
}

/** Encodes a header. Values that do not fit its fields go into an extended header before it. */
function headerOf (header: Header): Uint8Array {
  const { path, target = '', size } = header
  const records = concat([
    ...Object.entries({ path, linkpath: target }).filter(([, value]) => bytesOfName(value).length > 100)
      .map(([key, value]) => paxRecord(key, value)),
    ...size > maxNumber ? [paxRecord('size', String(size))] : []
  ])
  if (records.length === 0) return ustarHeader(header)
  const extended = ustarHeader({ path: 'PaxHeader', kind: 'extended', size: records.length })
  return concat([extended, records, padding(records.length), ustarHeader(header)])
}

function checkName (name: string, parent: string): void {
  if (/^\.{0,2}$|[/\0]/.test(name) || parent.length > maxPathLength) {
    throw new ApiError(500, `the name ${JSON.stringify(name)} cannot be extracted safely. Use format=car instead`)
  }
}

/** Yields the links of a folder, and starts to read the blocks of the next ones. */
async function* prefetched (links: AsyncIterable<FolderLink>, read: BlockSource): AsyncGenerator<FolderLink> {
  const waiting: FolderLink[] = []
  for await (const link of links) {
    read.prefetch(link.cid)
    if (waiting.push(link) > readAhead) yield* waiting.splice(0, 1)
  }
  yield* waiting
}

/** Describes an entry without the bytes of its block, which must not stay in memory while the client is slow. */
function outlineOf (cid: CID, block: Uint8Array) {
  const node = unixFsNode(cid, block)
  if (node.kind === 'symlink') return { kind: node.kind, target: node.target, ...node.metadata }
  if (node.kind === 'directory' || node.kind === 'shard') return { kind: 'directory' as const, node, ...node.metadata }
  const [only, ...others] = node.kind === 'file' && node.bytes.length === 0 ? node.parts : []
  const size = node.kind === 'file' ? node.size : BigInt(node.bytes.length)
  // A small file with attributes has one leaf, which can be read without this block.
  return { kind: 'file' as const, part: only && others.length === 0 ? only : { cid, size }, ...node.metadata }
}

async function* entriesOf (
  cid: CID,
  path: string,
  read: BlockSource,
  defaultTime: number,
  filter: EntryFilter | undefined
): AsyncGenerator<Uint8Array> {
  const entry = await read.map(cid, (block) => outlineOf(cid, block))
  const { kind, mtime = defaultTime } = entry
  const size = kind === 'file' ? Number(entry.part.size) : 0
  const stored = kind === 'directory' && isWindowsFolderMode(entry.mode) ? undefined : entry.mode
  // Drop setuid, setgid and sticky bits.
  const mode = (stored ?? (kind === 'file' ? 0o644 : 0o755)) & 0o777
  yield headerOf({ path, kind, size, mode, mtime, target: kind === 'symlink' ? entry.target : '' })
  if (kind === 'file') {
    yield* fileContent(entry.part, { start: 0n, end: entry.part.size }, read, {})
    yield padding(size)
  } else if (kind === 'directory') {
    for await (const { name, cid: child } of prefetched(directoryLinks(entry.node, read, {}), read)) {
      const below = await filter?.(name, child)
      if (filter !== undefined && below === undefined) continue
      checkName(name, path)
      yield* entriesOf(child, `${path}/${name}`, read, defaultTime, below)
    }
  }
}

export interface TarOptions {
  /** The name of the top-level entry. @default the CID */
  readonly name?: string | undefined
  /** The modification time of entries that store none, in Unix seconds. @default 0 */
  readonly mtime?: number | undefined
  /** @default all entries are included */
  readonly filter?: EntryFilter | undefined
}

/** Yields an archive with one top-level entry. */
export async function* tarFile (
  cid: CID,
  read: BlockSource,
  { name = cid.toString(), mtime = 0, filter }: TarOptions = {}
): AsyncGenerator<Uint8Array> {
  checkName(name, '')
  yield* inPackets(entriesOf(cid, name, read, mtime, filter), packetBytes)
  yield new Uint8Array(2 * recordSize)
}
