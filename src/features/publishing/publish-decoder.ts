/** Decodes the arguments of the RPC method `Names.Publish`. */
import { asText, parseJson } from '../../base/encoding/go/json.ts'
import type { AnyCodec } from '../../base/encoding/json-codec.ts'
import {
  boolean,
  choice,
  codec,
  fieldsOf,
  integer,
  listOf,
  object,
  optional,
  struct,
  text
} from '../../base/encoding/json-codec.ts'
import { DecodeError } from '../../base/errors.ts'
import type { AddEntry } from '../../content/adder/adder.ts'
import { editFields } from '../../content/versions/edit-json.ts'
import { nameChunkers, type NameSource, type PublishOptions } from '../../content/versions/names.ts'
import { nameKeyJson } from '../../content/versions/version-json.ts'
import type { PublishPart } from '../../network/rpc/methods.ts'
import { fewerCopiesFlag } from './publish-encoder.ts'

const optionFields = {
  ...fieldsOf(
    [
      'keep',
      'keepFor',
      'keepDaily',
      'keepMonthly',
      'attempt',
      'maxSize',
      'size',
      'replicationFactorMin',
      'replicationFactorMax'
    ],
    optional(integer)
  ),
  ...fieldsOf(['hidden', 'replaces'], optional(listOf(text))),
  ...fieldsOf(
    [
      'share',
      'allowKeys',
      'refuseShrink',
      'preserveMode',
      'preserveMtime',
      'storesMode',
      'storesMtime',
      'changeRecipients',
      'replacesNameKey'
    ],
    optional(boolean)
  ),
  ...fieldsOf(['request', 'recipientsHash'], optional(text)),
  chunker: optional(choice(nameChunkers)),
  nameKey: optional(nameKeyJson)
} satisfies Record<
  Exclude<
    keyof PublishOptions,
    'signal' | 'allowFewerCopies' | 'unattended' | 'defaultKeepFor' | 'allowThinning' | 'merges'
  >,
  AnyCodec
>

const requestJson = struct({
  name: text,
  source: struct({
    kind: choice(['folder', 'file', 'car', 'edit', 'path']),
    path: optional(text),
    ...editFields
  }),
  options: object(optionFields)
})
const nanoseconds = codec((value, at) => {
  if (!/^-?\d{1,27}$/.test(asText(value, at))) throw new DecodeError(`${at} must be a whole number in a string`)
  return BigInt(asText(value, at))
})
const entryJson = struct(
  {
    kind: choice(['file', 'sparse', 'directory', 'symlink', 'end']),
    path: text,
    target: text,
    mode: optional(integer),
    mtimeNs: optional(nanoseconds)
  },
  { mtimeNs: 'mtimeNs' }
)

async function* entriesOf (next: () => Promise<PublishPart>): AsyncGenerator<AddEntry> {
  let part = await next()
  async function* content (): AsyncGenerator<Uint8Array> {
    for (; part.json === ''; part = await next()) yield part.data
  }
  for (;;) {
    const { kind, target, ...entry } = entryJson.decode(parseJson(part.json), 'entry')
    if (kind === 'end') return
    part = await next()
    yield kind === 'file' || kind === 'sparse'
      ? { ...entry, kind: 'file', content: content(), ...kind === 'sparse' && { isSparse: true } }
      : { ...entry, kind, target }
  }
}

/** Reads the request. The entries are read on demand, and each file must be read in full before the next entry. */
export async function readPublish (
  parts: AsyncIterable<PublishPart>
): Promise<{ readonly name: string, readonly source: NameSource, readonly options: PublishOptions }> {
  const iterator = parts[Symbol.asyncIterator]()
  const next = async (): Promise<PublishPart> => {
    const part = await iterator.next()
    if (part.done === true) throw new DecodeError('the upload was interrupted, so nothing was published')
    return part.value
  }
  const { json, data: [flags = 0] } = await next()
  // Refuse unknown options. A newer client may send a precondition that this release does not know, and ignoring it
  // could replace the wrong version.
  const { source: { kind, path = '', ...edit }, name, options } = requestJson
    .decode(parseJson(json), 'request', true)
  const request = { name, options: { ...options, ...(flags & fewerCopiesFlag) !== 0 && { allowFewerCopies: true } } }
  if ((edit.move ?? edit.restore) !== undefined && kind !== 'edit') {
    throw new DecodeError('only an edit can move or restore paths')
  }
  const entries = entriesOf(next)
  if (kind !== 'path') return { ...request, source: { kind, entries, ...edit } }
  if ((await entries.next()).done !== true) throw new DecodeError('a request to publish a path must have no entries')
  return { ...request, source: { kind, path } }
}
