/** Records the blocks of one upload, and lets it name those that its caller has sent in earlier, unfinished ones. */
import * as dagPb from '@ipld/dag-pb'
import type { PeerId } from '@libp2p/interface'
import { bytesToHex } from '@noble/hashes/utils.js'
import type { AbortOptions } from '../../../base/component.ts'
import { peerIdOfText } from '../../../base/encoding/parse-address.ts'
import type { EditorContext } from '../../../cluster/components.ts'
import type { Linked } from '../../../content/adder/linked.ts'
import { blockOf } from '../../../content/versions/record.ts'
import { leavesMissing } from '../../../content/versions/sparse-file.ts'
import type { Block } from '../../../model/blocks/connector.ts'
import { timedCall } from '../../../network/rpc/timed-call.ts'
import { maxLeaves } from '../earlier-leaves.ts'
import type { UploadRecords } from './upload-records.ts'
import { type UploadList } from './upload-records.ts'

/** A list is saved once it has this many links or bytes. A crash loses at most the list that is still open. */
const [maxLinks, maxListed] = [1024, 8 * 2 ** 20]
/** An upload with fewer bytes is not worth keeping. */
const minKept = 2 ** 20
/** The number of lists that a holder checks in one request, for which it has a few seconds. */
const listsPerCheck = 16

/** Yields each link of the lists with its hash, which is the tag of an encrypted file, or else that of a leaf. */
export function* keptLinks (lists: readonly UploadList[]): Generator<readonly [string, Linked, UploadList]> {
  let count = 0
  for (const list of lists) {
    for (const { Name, Hash: cid, Tsize: size = 0 } of dagPb.decode(list.block.bytes).Links) {
      if (count++ === maxLeaves) return
      yield [Name || bytesToHex(cid.multihash.digest), { cid, size }, list]
    }
  }
}

export class ResumableUpload {
  readonly #components: EditorContext
  readonly #records: UploadRecords
  readonly #prefix: string
  /** The peers to which the blocks are sent. */
  holders: readonly PeerId[] = []
  readonly #earlier: readonly UploadList[]
  /** The lists of the earlier uploads, and then those of this one. */
  #lists: UploadList[]
  #open: dagPb.PBLink[] = []
  #openBytes = 0
  #links = 0
  #saving: Promise<unknown> = Promise.resolve()
  #kept: ReadonlyMap<string, readonly [Linked, UploadList]> | undefined
  /** The lists from which blocks were named. */
  readonly #used = new Set<UploadList>()

  /** `earlier` has the lists below `prefix`. */
  constructor (components: EditorContext, records: UploadRecords, prefix: string, earlier: readonly UploadList[]) {
    this.#components = components
    this.#records = records
    this.#prefix = prefix
    this.#earlier = earlier
    this.#lists = [...earlier]
  }

  get earlierHolders (): readonly PeerId[] {
    return [...new Set(this.#earlier.flatMap(({ holders }) => holders))].map(peerIdOfText)
  }

  get hasNamed (): boolean {
    return this.#used.size > 0
  }

  get isWorthKeeping (): boolean {
    return this.#lists.length > 0 || this.#openBytes >= minKept
  }

  /** Records a leaf or, with its tag, an encrypted file. */
  add ({ cid, size }: Linked, tag = ''): void {
    if (this.#links++ >= maxLeaves) return
    this.#open.push({ Name: tag, Hash: cid, Tsize: size })
    if ((this.#openBytes += size) >= maxListed || this.#open.length === maxLinks) this.#seal()
  }

  /** Returns the leaf or the encrypted file with this hash. Throws unless an earlier upload has it. */
  take (hash: string): Linked {
    this.#kept ??= new Map(Array.from(keptLinks(this.#earlier), ([each, ...found]) => [each, found]))
    const [linked, list] = this.#kept.get(hash) ?? []
    if (linked === undefined || list === undefined) throw leavesMissing()
    this.#used.add(list)
    return linked
  }

  /** Returns the blocks of all lists, which the holders need for `confirm` and `keep`. */
  blocks (): readonly Block[] {
    this.#seal()
    return this.#lists.map(({ block }) => block)
  }

  /**
   * Asks the peers whether they still have the named blocks, and returns those that do. Throws if they are fewer than
   * `needed`, after dropping the lists that cannot be used.
   */
  async confirm (peers: readonly PeerId[], needed: number, options: AbortOptions): Promise<readonly PeerId[]> {
    const used = [...this.#used]
    const present = await Promise.all(peers.map(async (peer) => await this.#presentOn(peer, used, options)))
    const confirmed = peers.filter((_, at) => present[at]?.size === used.length)
    if (confirmed.length >= needed) return confirmed
    const isComplete = (list: UploadList): boolean => present.filter((each) => each.has(list)).length >= needed
    const incomplete = used.filter((list) => !isComplete(list))
    // If each list has enough copies, no holder has all of them.
    const lost = new Set(incomplete.length > 0 ? incomplete : used)
    this.#lists = this.#lists.filter((list) => !lost.has(list))
    await this.#records.drop([...lost])
    throw leavesMissing()
  }

  /** Keeps the blocks for a day. */
  async keep (): Promise<void> {
    const holders = this.holders.length > 0 ? this.holders : this.earlierHolders
    const fields = { time: this.#components.clock.now(), holders: holders.map(String) }
    this.#seal()
    await this.#saving
    await this.#records.save(this.#lists.map((list) => ({ ...list, ...fields })))
    await this.#records.tell(fields.holders, 'keep', this.#lists.map(({ block }) => block.cid))
  }

  /** Resolves when the lists of this upload are in the store. */
  async saved (): Promise<void> {
    await this.#saving
  }

  #seal (): void {
    if (this.#open.length === 0) return
    const block = blockOf(dagPb.code, dagPb.encode(dagPb.prepare({ Links: this.#open })))
    const list = {
      key: this.#prefix + block.cid.toString(),
      block,
      time: this.#components.clock.now(),
      bytes: this.#openBytes,
      holders: this.holders.map(String),
      denials: this.#records.denials
    }
    this.#lists.push(list)
    this.#saving = Promise.all([this.#saving, this.#records.save([list])]).then(() => {})
    this.#open = []
    this.#openBytes = 0
  }

  /** The request also protects the blocks from garbage collection until the pin arrives. */
  async #presentOn (
    peer: PeerId,
    lists: readonly UploadList[],
    options: AbortOptions
  ): Promise<ReadonlySet<UploadList>> {
    const present = new Set<UploadList>()
    try {
      for (let at = 0; at < lists.length; at += listsPerCheck) {
        const some = lists.slice(at, at + listsPerCheck)
        const roots = some.map(({ block: { cid } }) => ({ cid, maxDepth: -1, isRestored: true }))
        const states = await timedCall(this.#components, peer, 'IPFSConnector.HasContent', roots, options)
        for (const [index, list] of some.entries()) if (states[index] === 'present') present.add(list)
      }
    } catch {
      options.signal?.throwIfAborted()
    }
    return present
  }
}
