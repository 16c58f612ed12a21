/** Encodes a publish request as the arguments of the RPC method `Names.Publish`. */
import type { NameSource, PublishOptions } from '../../content/versions/names.ts'
import type { PublishPart } from '../../network/rpc/methods.ts'

const maxData = 262_144

/**
 * The bit for `allowFewerCopies` in the first byte of the request's `data`. It is not among the JSON options, because a
 * server refuses those that it does not know.
 */
export const fewerCopiesFlag = 1

const described = (value: object): PublishPart => ({ json: JSON.stringify(value), data: new Uint8Array(0) })

/** Marks the end of a request. Without it, the server could mistake an interrupted upload for a smaller folder. */
export const endPart: PublishPart = described({ kind: 'end' })

/** Yields the request, and then each entry followed by its content. The caller must send `endPart` after them. */
export async function* publishParts (
  name: string,
  source: NameSource,
  { allowFewerCopies, ...options }: PublishOptions
): AsyncGenerator<PublishPart> {
  yield {
    ...described({ name, source: { ...source, entries: undefined }, options: { ...options, signal: undefined } }),
    data: allowFewerCopies === true ? Uint8Array.of(fewerCopiesFlag) : new Uint8Array(0)
  }
  for await (const entry of source.kind === 'path' ? [] : source.entries) {
    const { kind, path, mode, mtimeNs } = entry
    yield described({
      // A server up to 0.7.0 refuses this kind.
      kind: kind === 'file' && entry.isSparse === true ? 'sparse' : kind,
      path,
      mode,
      mtimeNs: mtimeNs?.toString(),
      ...kind === 'symlink' && { target: entry.target }
    })
    for await (const chunk of entry.kind === 'file' ? entry.content : []) {
      for (let at = 0; at < chunk.length; at += maxData) yield { json: '', data: chunk.slice(at, at + maxData) }
    }
  }
}
