/** Reads the pins and blocks of a kubo. No request changes it, or makes it fetch from its network. */
import type { Multiaddr } from '@multiformats/multiaddr'
import type { CID } from 'multiformats/cid'
import type { AbortOptions } from '../../../../src/base/component.ts'
import { errorText } from '../../../../src/base/component.ts'
import { DecodeError } from '../../../../src/base/errors.ts'
import { kuboAuthHeader } from '../../../../src/content/ipfs/kubo/auth.ts'
import { CorruptBlockError } from '../../../../src/content/ipfs/kubo/errors.ts'
import { IpfsError } from '../../../../src/content/ipfs/kubo/errors.ts'
import { type KuboCall, KuboHttp } from '../../../../src/content/ipfs/kubo/http.ts'
import { originOf } from '../../../../src/content/ipfs/kubo/kubo.ts'
import { readBlock } from '../../../../src/content/ipfs/kubo/read.ts'
import {
  decodeFilesStat,
  decodeId,
  decodePinLine,
  decodePinName,
  decodeRepoStat
} from '../../../../src/content/ipfs/kubo/responses.ts'
import { IncompleteFileError } from '../../../../src/features/backup/archive.ts'
import { maxBlockSize } from '../../../../src/model/blocks/block.ts'
import { type Pin, pinWith } from '../../../../src/model/pin/pin.ts'
import { nodeKuboPost } from '../../../ipfs/kubo-post.ts'
import { UsageError } from '../command.ts'

export interface KuboAccess {
  readonly address: Multiaddr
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

/** How long kubo may send nothing, in ms. Measuring a large repository takes minutes. */
const timeout = 1_800_000

export class KuboSource {
  /** The bytes of all blocks that have been read. */
  bytesRead = 0
  readonly #access: KuboAccess
  readonly #poster = nodeKuboPost()
  readonly #http: KuboHttp
  readonly #call: KuboCall

  constructor (access: KuboAccess, { signal }: AbortOptions) {
    this.#access = access
    const authorization = kuboAuthHeader(access.secret)
    this.#http = new KuboHttp(originOf(access.address), { post: this.#poster.post, authorization })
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
    if (bytes === undefined) {
      throw new IncompleteFileError(`kubo does not have block ${cid}. \`ipfs refs -r CID\` fetches missing blocks`)
    }
    if (bytes.length > maxBlockSize) throw new IncompleteFileError(`block ${cid} exceeds ${maxBlockSize} bytes`)
    this.bytesRead += bytes.length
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
