/** Checks one publish against the rules for encrypted names: its recipients, and the age header of each new file. */
import type { CID } from 'multiformats/cid'
import { bufferUpTo } from '../../base/async/buffer-up-to.ts'
import type { AbortOptions } from '../../base/component.ts'
import { CodedError } from '../../base/error-codes.ts'
import type { PeerContext } from '../../cluster/components.ts'
import type { AddEntry } from '../../content/adder/adder.ts'
import { ageHeader } from '../../content/encryption/cipher.ts'
import { looksHidden, type NameKey, namesHidden } from '../../content/encryption/hidden-names.ts'
import { readContent } from '../../content/ipfs/dag/content-reader.ts'
import { pathsBelow } from '../../content/ipfs/dag/folder-paths.ts'
import type { BlockGet } from '../../content/ipfs/dag/resolve.ts'
import type { EncryptionMark } from '../../content/versions/encryption-mark.ts'
import { headsOf } from '../../content/versions/history.ts'
import type { NameSource, NameState, PublishOptions, PublishRestrictions } from '../../content/versions/names.ts'
import {
  checkRecipients,
  isEncrypted,
  keysOf,
  type NameWrite,
  otherRecipientsRefusal,
  plaintextRefusal,
  recipientsHashesOf
} from '../../content/versions/recipients.ts'
import { invalidRequest } from './sources.ts'

type Keys = Pick<NameWrite, 'recipientsHash' | 'nameKey'>
type Request = PublishOptions & Pick<PublishRestrictions, 'requiresEncryption'> & { readonly name: string }

const header = new TextEncoder().encode(ageHeader)

/** Passes the content of a file through unchanged. Throws before the first chunk unless it starts with the age header. */
async function* withHeader (content: AsyncIterable<Uint8Array>, path: string): AsyncGenerator<Uint8Array> {
  const notAge = (): Error =>
    new CodedError(
      `${
        path === '' ? 'the file' : JSON.stringify(path.toWellFormed())
      } is not in the binary age format, so it cannot be part of an encrypted version. Encrypt it first`,
      { errorCode: 'name_encrypted' }
    )
  const buffered = await bufferUpTo(header.length, content)
  // A file that is no longer than the first line of the header is invalid too.
  if (buffered instanceof Uint8Array) throw notAge()
  let matched = 0
  for await (const chunk of buffered) {
    for (const byte of chunk.subarray(0, header.length - matched)) if (byte !== header[matched++]) throw notAge()
    yield chunk
  }
}

export class EncryptedContentCheck {
  readonly #components: Pick<PeerContext, 'admission'>
  readonly #request: Request
  readonly #base: NameState | undefined
  #write: NameWrite

  /** `base` is the state of the name when the request began. */
  constructor (
    components: Pick<PeerContext, 'admission'>,
    request: Request,
    base: NameState | undefined,
    kind: NameSource['kind']
  ) {
    const { changeRecipients, replacesNameKey, share, requiresEncryption } = request
    const inherited = kind === 'edit' ? recipientsHashesOf(headsOf(base))[0] : undefined
    this.#components = components
    this.#request = request
    this.#base = base
    const recipientsHash = request.recipientsHash ?? inherited
    if (request.nameKey !== undefined && recipientsHash === undefined) {
      throw invalidRequest('name-key', 'requires recipients-hash')
    }
    const keys = this.#asStored({ recipientsHash, nameKey: request.nameKey })
    this.#write = { kind, changeRecipients, replacesNameKey, share, requiresEncryption, ...keys }
  }

  /** A writer cannot replace the sealed form of a key, from which other computers get it. */
  #asStored (keys: Keys): Keys {
    const { recipientsHash, nameKey } = headsOf(this.#base).find((head) => keysOf(head) === keysOf(keys)) ?? keys
    return { recipientsHash, nameKey }
  }

  /** The hash that the new version gets. It is undefined if the version is not encrypted. */
  get recipientsHash (): string | undefined {
    return this.#write.recipientsHash
  }

  /** The key for the file names of the new version, if they are hidden. */
  get nameKey (): NameKey | undefined {
    return this.#write.nameKey
  }

  /** Throws if a path should be hidden, but is not. The error does not repeat it. */
  requireHidden (path: string): void {
    this.#requireHidden(path.split('/').filter((segment) => segment !== '' && segment !== '.'))
  }

  #requireHidden (texts: readonly string[]): void {
    if (this.nameKey === undefined || texts.every(looksHidden)) return
    throw namesHidden(this.#request.name, 'Encrypt each path and link target with their key')
  }

  /** Throws unless the new version may replace the heads of `state`. */
  async require (state: NameState | undefined): Promise<void> {
    const { name, signal } = this.#request
    checkRecipients(name, headsOf(state), this.#write)
    if (this.recipientsHash === undefined) return
    const objection = await this.#components.admission?.()?.encryptionObjection?.({
      signal,
      hidesNames: this.nameKey !== undefined
    })
    if (objection !== undefined) throw new CodedError(objection, { errorCode: 'encryption_unsupported' })
  }

  /** Checks the entries of an upload, each before any of its content is stored. */
  async *entries (entries: AsyncIterable<AddEntry>): AsyncGenerator<AddEntry> {
    for await (const given of entries) {
      // The name of a single file is not stored, and an error must not repeat it.
      const entry = this.#write.kind === 'file' && this.nameKey !== undefined ? { ...given, path: '' } : given
      this.requireHidden(entry.path)
      if (entry.kind === 'symlink') this.#requireHidden([entry.target])
      if (entry.kind !== 'file') yield entry
      else if (this.#request.recipientsHash === undefined) throw plaintextRefusal(this.#request.name)
      else yield { ...entry, content: withHeader(entry.content, entry.path), whole: undefined }
    }
  }

  /** Refuses an `/ipns/` source, because reading it would store its blocks before they could be checked. */
  path (path: string): void {
    if ((this.recipientsHash === undefined && !isEncrypted(this.#base)) || !path.startsWith('/ipns/')) return
    throw new CodedError('an /ipns/ path cannot be encrypted. Download it, and publish the files with --encrypt-to', {
      errorCode: 'name_encrypted'
    })
  }

  /**
   * Checks content that the cluster already stores. That of one of the name's versions keeps its keys, and any other
   * gets those of its `source`.
   */
  async stored (
    cid: CID,
    source: EncryptionMark | undefined,
    blockGet: BlockGet,
    options: AbortOptions
  ): Promise<void> {
    const { name, recipientsHash: declared } = this.#request
    const same = this.#base?.versions.filter(({ content }) => content === cid.toString()) ?? []
    const [marks, wanted] = [recipientsHashesOf(same), declared ?? recipientsHashesOf(headsOf(this.#base))[0]]
    const mark = marks.find((each) => each === wanted) ?? marks[0]
    if (mark !== undefined && mark !== (declared ?? mark)) throw otherRecipientsRefusal(name)
    const isRollback = same.length > 0 && (mark !== undefined || declared === undefined)
    const { nameKey } = same.find(({ recipientsHash }) => recipientsHash === mark) ?? {}
    if (isRollback) this.#write = { ...this.#write, kind: 'rollback', recipientsHash: mark, nameKey }
    else if (source !== undefined) {
      if (source.recipientsHash !== (declared ?? source.recipientsHash)) {
        throw new CodedError('that content is encrypted to other recipients. Publish it without recipients', {
          errorCode: 'recipients_differ'
        })
      }
      this.#write = { ...this.#write, ...this.#asStored(source) }
    }
    await this.require(this.#base)
    // Anyone who may pin can write a mark, so it proves nothing about the files.
    if (isRollback || this.recipientsHash === undefined) return
    for await (const entry of pathsBelow({ path: '', cid }, blockGet, options)) {
      this.requireHidden(entry.path)
      const node = await readContent(entry.cid.toString(), blockGet, options)
      if (node.kind === 'symlink') this.#requireHidden([node.target])
      if (node.kind !== 'file') continue
      const start = node.content({ offset: 0n, length: BigInt(Math.min(Number(node.size), header.length + 1)) })
      for await (const _ of withHeader(start, entry.path));
    }
  }
}
