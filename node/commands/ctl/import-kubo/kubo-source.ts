/** Reads the pins, blocks and key names of a kubo. No request changes it, or makes it fetch from its network. */
import { CID } from 'multiformats/cid'
import { FingerprintSet } from '../../../../src/base/collections/fingerprint-set.ts'
import type { AbortOptions } from '../../../../src/base/component.ts'
import { errorText } from '../../../../src/base/component.ts'
import { DecodeError } from '../../../../src/base/errors.ts'
import { kuboAuthHeader } from '../../../../src/content/ipfs/kubo/auth.ts'
import { CorruptBlockError } from '../../../../src/content/ipfs/kubo/errors.ts'
import { IpfsError } from '../../../../src/content/ipfs/kubo/errors.ts'
import { type KuboCall, KuboHttp } from '../../../../src/content/ipfs/kubo/http.ts'
import { readBlock } from '../../../../src/content/ipfs/kubo/read.ts'
import {
  decodeBlockSize,
  decodeFilesStat,
  decodeId,
  decodeKeyList,
  decodeNamePath,
  decodePinLine,
  decodePinName,
  decodeRef,
  decodeRepoStat
} from '../../../../src/content/ipfs/kubo/responses.ts'
import { IncompleteFileError } from '../../../../src/features/backup/archive.ts'
import { blockKey, maxBlockSize } from '../../../../src/model/blocks/block.ts'
import { type Pin, pinWith } from '../../../../src/model/pin/pin.ts'
import { nodeKuboPost } from '../../../ipfs/kubo-post.ts'
import { UsageError } from '../command.ts'

export interface KuboAccess {
  /** The URL of the API, without `/api/v0`. */
  readonly origin: string
  /** The address as the user wrote it. */
  readonly address: string
  /** An `AuthSecret` from kubo's `API.Authorizations`, or an empty string. */
  readonly secret: string
  /** Tells the user where the address and the secret are set. */
  readonly remedy: string
}

export interface KuboInfo {
  readonly id: string
  /** The size of the repository in bytes, with the blocks that are not pinned. */
  readonly size: number
  readonly storageMax: number
}

export interface KuboKey {
  readonly name: string
  /** The IPNS address of the key, such as `k51…`. */
  readonly id: string
  /** The path in kubo's own record for the key. Undefined if it has none that is still valid. */
  readonly path: string | undefined
}

/** The empty folder, which `ipfs init` pins, and publishes under the key `self`. */
export const initialFolder = CID.parse('QmUNLLsPACCz1vLxQVkXqqLX5R1X345qqfHbsf67hvA3Nn')

/** The number of roots whose blocks are listed with one request. */
const refsBatch = 50
/** The number of unpinned blocks whose sizes are read. The size of the others is extrapolated. */
const sampleSize = 1000
/** How long kubo may send nothing, in ms. Measuring a large repository takes minutes. */
const timeout = 1_800_000

export class KuboSource {
  /** The bytes of all blocks that have been read. */
  bytesRead = 0
  /** The keys of the blocks that are known to belong to a pin or to the MFS. */
  readonly #used = new FingerprintSet()
  readonly #access: KuboAccess
  readonly #poster = nodeKuboPost()
  readonly #http: KuboHttp
  readonly #call: KuboCall

  constructor (access: KuboAccess, { signal }: AbortOptions) {
    this.#access = access
    const authorization = kuboAuthHeader(access.secret)
    this.#http = new KuboHttp(access.origin, { post: this.#poster.post, authorization })
    this.#call = { signal, timeout }
  }

  close (): void {
    this.#poster.close()
  }

  async info (): Promise<KuboInfo> {
    const { id } = decodeId(await this.#get('id?offline=true'))
    const { repoSize, storageMax } = decodeRepoStat(await this.#get('repo/stat?size-only=true&offline=true'))
    return { id: String(id), size: Number(repoSize), storageMax: Number(storageMax) }
  }

  /** Lists the recursive and the direct pins. */
  async pins (): Promise<readonly Pin[]> {
    const pins: Pin[] = []
    for (const mode of ['recursive', 'direct'] as const) {
      try {
        for await (
          const line of this.#http.values(`pin/ls?stream=true&names=true&offline=true&type=${mode}`, this.#call)
        ) {
          pins.push(pinWith(decodePinLine(line).cid, { mode, name: decodePinName(line) }))
        }
      } catch (error) {
        throw this.#explained(error)
      }
    }
    // If kubo stops during a listing, the response can look complete. Only the next request shows that it was not.
    await this.#get('id?offline=true')
    return pins
  }

  async mfsRoot (): Promise<CID> {
    return decodeFilesStat(await this.#get('files/stat?arg=/&offline=true'))
  }

  /** Lists the IPNS keys, without their secrets. Returns undefined if kubo refuses to. */
  async keys (): Promise<readonly KuboKey[] | undefined> {
    return await this.#unlessRefused(async () => {
      const keys: KuboKey[] = []
      for (const key of decodeKeyList(await this.#http.value('key/list?offline=true', this.#call))) {
        const request = `name/resolve?arg=${key.id}&recursive=false&nocache=true&offline=true`
        const path = await this.#http.value(request, this.#call).then(decodeNamePath, (error: unknown) => {
          if (error instanceof IpfsError && error.code === 500) return undefined
          throw error
        })
        keys.push({ ...key, path })
      }
      return keys
    })
  }

  /** Returns true if kubo has a block that is in no pin and not in the MFS. Call `otherBytes` first. */
  async isUnpinned (cid: CID, options: AbortOptions): Promise<boolean> {
    if (this.#used.has(blockKey(cid))) return false
    return await this.block(cid, options).then(() => true, (error: unknown) => {
      if (error instanceof IncompleteFileError) return false
      throw error
    })
  }

  /**
   * Estimates the bytes of the blocks that have not been read, and that belong to none of the `unread` pins. Returns
   * undefined if kubo refuses to list its blocks.
   */
  async otherBytes (unread: readonly Pin[]): Promise<number | undefined> {
    this.#used.add(blockKey(initialFolder))
    for (const { cid } of unread) this.#used.add(blockKey(cid))
    const roots = unread.filter(({ maxDepth }) => maxDepth < 0).map(({ cid }) => `&arg=${cid}`)
    return await this.#unlessRefused(async () => {
      for (let at = 0; at < roots.length; at += refsBatch) {
        const request = `refs?recursive=true&unique=true&offline=true${roots.slice(at, at + refsBatch).join('')}`
        for await (const cid of this.#refs(request)) this.#used.add(blockKey(cid))
      }
      // kubo orders its blocks by their hashes, so the first ones are a random sample.
      const sample: CID[] = []
      let [count, bytes] = [0, 0]
      for await (const cid of this.#refs('refs/local?offline=true')) {
        if (!this.#used.has(blockKey(cid)) && count++ < sampleSize) sample.push(cid)
      }
      const results = await this.#http.batch(sample.map((cid) => `block/stat?arg=${cid}&offline=true`), this.#call)
      const sizes = results.flatMap((result) => result.refused === undefined ? decodeBlockSize(result.value) : [])
      for (const size of sizes) bytes += size
      return count === 0 ? 0 : sizes.length === 0 ? undefined : Math.round(bytes * count / sizes.length)
    })
  }

  async *#refs (request: string): AsyncGenerator<CID> {
    for await (const line of this.#http.values(request, this.#call)) {
      const cid = decodeRef(line)
      if (cid !== undefined) yield cid
    }
  }

  /** Returns undefined if kubo responds to `read` with an error, as it does if `API.Authorizations` lacks a path. */
  async #unlessRefused<T> (read: () => Promise<T>): Promise<T | undefined> {
    return await read().catch((error: unknown) => {
      if (error instanceof IpfsError) return undefined
      throw this.#explained(error)
    })
  }

  /** Returns a verified block. Throws IncompleteFileError if kubo responds, but cannot supply it. */
  async block (cid: CID, { signal }: AbortOptions): Promise<Uint8Array> {
    const bytes = await readBlock(this.#http, cid, 'local', { signal, timeout }).catch((cause: unknown) => {
      if (cause instanceof CorruptBlockError) {
        throw new IncompleteFileError(`block ${cid} is corrupt in kubo`, { cause })
      }
      if (!(cause instanceof DecodeError || (cause instanceof IpfsError && cause.code === 500))) {
        throw this.#explained(cause)
      }
      const reason = cause instanceof IpfsError ? cause.reason : cause.message
      throw new IncompleteFileError(`kubo cannot read block ${cid}: ${reason}`, { cause })
    })
    if (bytes === undefined) throw new IncompleteFileError(`kubo does not have block ${cid}`)
    if (bytes.length > maxBlockSize) throw new IncompleteFileError(`block ${cid} exceeds ${maxBlockSize} bytes`)
    this.bytesRead += bytes.length
    this.#used.add(blockKey(cid))
    return bytes
  }

  async #get (path: string): Promise<unknown> {
    return await this.#http.value(path, this.#call).catch((error: unknown) => {
      throw this.#explained(error)
    })
  }

  #explained (cause: unknown): UsageError {
    const { address, remedy } = this.#access
    const isDenied = cause instanceof IpfsError && (cause.code === 401 || cause.code === 403)
    const reason = isDenied ? 'it denies access' : errorText(cause)
    return new UsageError(`cannot read from kubo at ${address}: ${reason}. ${remedy}`, { cause })
  }
}
