/**
 * The form of an uploaded file that names some of its blocks instead of carrying them. It is a series of frames, each of
 * which starts with the number of its kind. "Sparse files" in docs/contributors/protocol.md has the rules.
 */
import { framesOf } from '../../base/encoding/frames.ts'
import { boolean, choice, listOf, optional, struct, text } from '../../base/encoding/json-codec.ts'
import { CodedError } from '../../base/error-codes.ts'
import { DecodeError } from '../../base/errors.ts'
import { nameChunkers, type PathMove } from './names.ts'

export const sparseType = 'application/vnd.pinswarm.sparse'
export const hashBytes = 32
const maxFrame = 2 ** 20

/**
 * - `bytes`: bytes of the file.
 * - `earlier`: the SHA-256 of a leaf of the file's predecessor.
 * - `kept`: the SHA-256 of a leaf of an unfinished upload, or the tag of one of its encrypted files.
 * - `tag`: ends an encrypted file, and lets a later upload name it.
 */
const kinds = ['bytes', 'earlier', 'kept', 'tag'] as const

export interface SparsePart {
  readonly kind: typeof kinds[number]
  readonly data: Uint8Array
}

/** Returns the bytes that precede the data of a part. */
export function partHeader (kind: SparsePart['kind'], length: number): Uint8Array {
  const header = Uint8Array.of(0, 0, 0, 0, kinds.indexOf(kind))
  new DataView(header.buffer).setUint32(0, length + 1)
  return header
}

/** The most data that one part can have, in bytes. */
export const maxPartBytes = maxFrame - 1

/** Yields the parts of a sparse file. Throws DecodeError if it is malformed. */
export async function* sparseParts (content: AsyncIterable<Uint8Array>): AsyncGenerator<SparsePart> {
  for await (const frame of framesOf(content, maxFrame)) {
    const [kind, data] = [kinds[frame[0] ?? -1], frame.subarray(1)]
    if (kind === undefined || (kind === 'bytes' ? data.length === 0 : data.length !== hashBytes)) {
      throw new DecodeError('a sparse file has an invalid part')
    }
    yield { kind, data }
  }
}

/** Returns the path that an entry had before the moves of an edit. */
export function pathBeforeMoves (path: string, moves: readonly PathMove[] = []): string {
  const normalized = (text: string): string => text.split('/').filter((each) => each !== '' && each !== '.').join('/')
  return moves.reduceRight((now, move) => {
    const to = normalized(move.to)
    return `${now}/`.startsWith(`${to}/`) ? normalized(move.from) + now.slice(to.length) : now
  }, normalized(path))
}

/** The server does not have a block that an upload has named, or the upload may not name it. */
export const leavesMissing = (): Error =>
  new CodedError('the upload has named blocks that are no longer available, so nothing was published. Try again', {
    errorCode: 'leaves_missing'
  })

/** One line of the blocks that an upload may name. The first line exists even if there are none. */
export const leavesJson = struct({
  chunker: choice(nameChunkers).about('the chunker that the upload must use'),
  hashes: listOf(text).about('up to 1,024 SHA-256 hashes of leaves, or tags of encrypted files, in hex')
})

/** Selects the blocks that an upload may name. */
export const leavesQueryJson = struct({
  path: optional(text),
  chunker: optional(choice(nameChunkers)),
  recipientsHash: optional(text),
  share: optional(boolean),
  allowKeys: optional(boolean)
})
