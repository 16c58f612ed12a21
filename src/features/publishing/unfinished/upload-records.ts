/**
 * The server's record of unfinished uploads. Each record is a list of blocks that one caller has sent for one name. The
 * list is itself a block that links them, so the holders can check and keep them like any other content.
 */
import * as dagPb from '@ipld/dag-pb'
import { bytesToHex } from '@noble/hashes/utils.js'
import type { CID } from 'multiformats/cid'
import type { AbortOptions } from '../../../base/component.ts'
import { concat } from '../../../base/encoding/bytes.ts'
import { percentDecode } from '../../../base/encoding/file-names.ts'
import { encodeJson, parseJson } from '../../../base/encoding/go/json.ts'
import { type Infer, int64, listOf, struct, text } from '../../../base/encoding/json-codec.ts'
import { peerIdOfText } from '../../../base/encoding/parse-address.ts'
import { DecodeError } from '../../../base/errors.ts'
import { prefixRange } from '../../../base/store/store.ts'
import type { EditorContext } from '../../../cluster/components.ts'
import { denialsIn } from '../../../cluster/withdrawals/denials.ts'
import { isSuspended } from '../../../cluster/withdrawals/suspensions.ts'
import type { LeavesQuery } from '../../../content/versions/names.ts'
import { blockOf } from '../../../content/versions/record.ts'
import { ownerOfName } from '../../../content/versions/syntax.ts'
import type { Block } from '../../../model/blocks/connector.ts'
import { sha256OfText } from '../../../model/blocks/denial.ts'
import { timedCall } from '../../../network/rpc/timed-call.ts'

export const unfinishedPrefix = '/names/unfinished/'
const lifetime = 86_400_000
/** The most CIDs in one request to a holder. */
const maxRoots = 100

const headerJson = struct({
  /** The Unix time in ms at which the list was last saved. */
  time: int64,
  /** The size of the listed blocks in bytes. */
  bytes: int64,
  holders: listOf(text),
  /** Identifies the denials that applied. */
  denials: text
})

export type UploadList = Infer<typeof headerJson> & { readonly key: string, readonly block: Block }

/** The options that an upload must share with an unfinished one, because they decide how its content was checked. */
export type UploadScope = Pick<LeavesQuery, 'caller' | 'recipientsHash' | 'share' | 'allowKeys'>

const shortHash = (value: unknown): string => bytesToHex(sha256OfText(JSON.stringify(value))).slice(0, 32)
const namesPrefix = (start: string): string => unfinishedPrefix + encodeURIComponent(start)
const callerPrefix = (name: string, caller = ''): string => `${namesPrefix(name)}/${shortHash(caller)}/`

export const scopePrefix = (
  name: string,
  { caller, recipientsHash = '', share = false, allowKeys = false }: UploadScope
): string => `${callerPrefix(name, caller)}${shortHash([recipientsHash, share, allowKeys])}/`

/** Throws if the record is damaged. */
export function decodeUploadList (key: string, value: Uint8Array): UploadList {
  const end = value.indexOf(0x0a)
  const header = headerJson.decode(parseJson(new TextDecoder().decode(value.subarray(0, end))), 'the upload')
  const block = blockOf(dagPb.code, value.subarray(end + 1))
  if (!key.endsWith(`/${block.cid}`)) throw new DecodeError('the list of an unfinished upload is damaged')
  return { ...header, key, block }
}

type Components = Pick<EditorContext, 'store' | 'clock' | 'withdrawals' | 'rpc'>

export class UploadRecords {
  readonly #components: Components

  constructor (components: Components) {
    this.#components = components
  }

  /** Changes whenever content is denied. A list cannot tell whether its leaves belong to that content. */
  get denials (): string {
    return shortHash([...denialsIn(this.#components.withdrawals.records).keys()])
  }

  /** Returns the lists whose keys start with `prefix`. Drops those that are damaged or must no longer be kept. */
  async load (prefix: string, { signal }: AbortOptions = {}): Promise<readonly UploadList[]> {
    const [{ store, clock, withdrawals }, lists] = [this.#components, [] as UploadList[]]
    for await (const entries of store.entries({ ...prefixRange(prefix), signal })) {
      for (const [key, value] of entries) {
        const list = await (async () => decodeUploadList(key, value))().catch(() => undefined)
        if (list === undefined) await store.batch([{ type: 'del', key }])
        else lists.push(list)
      }
    }
    const denials = lists.length === 0 ? '' : this.denials
    const { valid = [], expired = [] } = Object.groupBy(lists, ({ key, time, ...list }) => {
      const owner = ownerOfName(percentDecode(key.slice(unfinishedPrefix.length)) ?? '')
      const isValid = Math.abs(clock.now() - time) < lifetime && list.denials === denials
      return isValid && !isSuspended(withdrawals.records, owner) ? 'valid' : 'expired'
    })
    await this.drop(expired)
    return valid
  }

  /** Ignores a failure, after which the next upload sends those blocks again. */
  async save (lists: readonly UploadList[]): Promise<void> {
    await this.#components.store.batch(lists.map(({ key, block, ...header }) => ({
      type: 'put',
      key,
      value: concat([new TextEncoder().encode(`${encodeJson(headerJson.encode(header))}\n`), block.bytes])
    }))).catch(() => {})
  }

  /** Deletes lists, and lets their holders delete the blocks. */
  async drop (lists: readonly UploadList[]): Promise<void> {
    if (lists.length === 0) return
    await this.#components.store.batch(lists.map(({ key }) => ({ type: 'del', key }))).catch(() => {})
    const holders = new Set(lists.flatMap((list) => list.holders))
    // A holder that does not get this releases the blocks after a day.
    void this.tell([...holders], 'release', lists.map(({ block }) => block.cid))
  }

  /** Drops the uploads to a name, or only those of one caller. */
  async dropFor (name: string, scope?: Pick<UploadScope, 'caller'>): Promise<void> {
    await this.drop(await this.load(scope === undefined ? `${namesPrefix(name)}/` : callerPrefix(name, scope.caller)))
  }

  /** Drops the oldest lists of the names that start with `start`, until the others have at most `room` bytes. */
  async trim (start: string, room: number): Promise<void> {
    const lists = (await this.load(namesPrefix(start))).toSorted((one, other) => other.time - one.time)
    await this.drop(lists.filter(({ bytes }) => (room -= bytes) < 0))
  }

  /** Never rejects. Go peers, earlier releases and tabs lack the method. */
  async tell (holders: readonly string[], action: 'keep' | 'release', roots: readonly CID[]): Promise<void> {
    await Promise.allSettled(holders.map(async (holder) => {
      for (let at = 0; at < roots.length; at += maxRoots) {
        const some = roots.slice(at, at + maxRoots)
        const lists = action === 'keep' ? [some, []] : [[], some]
        await timedCall(this.#components, peerIdOfText(holder), 'IPFSConnector.KeepUnfinished', lists, {})
      }
    }))
  }
}
