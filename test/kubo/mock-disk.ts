/** A mock kubo with blocks, which has the faults of the real one: it neither syncs nor hashes them, and keeps bad ones. */
import { CID } from 'multiformats/cid'
import { sha256 } from 'multiformats/hashes/sha2'
import type { KuboPost } from '../../src/content/ipfs/kubo/http.ts'
import { blockKey, linksOf, matchesCid } from '../../src/model/blocks/block.ts'
import type { Block } from '../../src/model/blocks/connector.ts'
import { each } from '../contract/ipfs-connector.ts'
import { testPeer } from '../contract/values.ts'
import { errorResponse, KuboPins, type KuboResponse, okResponse } from './pins.ts'

const utf8 = new TextEncoder()

export class MockDiskKubo {
  readonly pins = new KuboPins()
  /** The block files, by `blockKey`. */
  readonly files = new Map<string, Block & { readonly writtenAt: number }>()
  /** The root of the MFS. Without one, kubo forbids the call. */
  mfs: CID | undefined
  /** Unless this is true, kubo fails to collect garbage. */
  collects = false
  /** Called after each scan or collection, before kubo responds. */
  onScanned: () => Promise<void> = async () => {}
  /** Called before the corrupt blocks are deleted. */
  onDeletion: () => Promise<void> = async () => {}
  isRunning = true
  /** The error of every write. */
  writeError: string | undefined
  /** The keys of the blocks that kubo believes it has, and therefore does not write. */
  readonly #cache = new Set<string>()
  readonly #now: () => number

  constructor (now: () => number) {
    this.#now = now
  }

  readonly post: KuboPost = async (url, { body = [], signal }) => {
    if (!this.isRunning) throw Object.assign(new Error('connect ECONNREFUSED'), { code: 'ECONNREFUSED' })
    const { pathname, searchParams: query } = new URL(url)
    const call = pathname.replace('/api/v0/', '')
    const response = await this.#handle(call, query, body) ?? await this.pins.handle(call, query, signal)
      ?? errorResponse(`no ${call}`)
    return response instanceof Uint8Array
      ? { status: 200, body: each([response]) }
      : { status: response.status, body: each(Array.from(response.lines, (line) => utf8.encode(line))) }
  }

  async isIntact ({ cid }: Block): Promise<boolean> {
    const file = this.files.get(blockKey(cid))
    return file !== undefined && await matchesCid(cid, file.bytes)
  }

  /** Empties the files of the last half minute, and returns their keys. */
  losePower (): readonly string[] {
    const lost = [...this.files].filter(([, { writtenAt }]) => this.#now() - writtenAt < 30_000)
    for (const [key, file] of lost) this.files.set(key, { ...file, bytes: new Uint8Array(), writtenAt: -Infinity })
    this.#cache.clear()
    return lost.map(([key]) => key)
  }

  async #handle (
    call: string,
    query: URLSearchParams,
    body: readonly Uint8Array[]
  ): Promise<KuboResponse | Uint8Array | undefined> {
    if (call === 'id') return okResponse({ ID: testPeer(1).toString() })
    if (call === 'repo/stat') return okResponse({ RepoSize: 1, StorageMax: 1e9 })
    if (call === 'block/put') return await this.#put(query, body.filter((_, index) => index % 3 === 1))
    if (call === 'repo/verify') return await this.#verify(query.has('heal'))
    if (call === 'repo/gc' && this.collects) return await this.#collect()
    if (call === 'files/stat') {
      return this.mfs === undefined
        ? { ...errorResponse('forbidden'), status: 403 }
        : okResponse({ Hash: this.mfs.toString(), Type: 'directory', Size: 0, CumulativeSize: 0 })
    }
    if (call !== 'block/get' && call !== 'block/stat') return undefined
    const key = blockKey(CID.parse(query.get('arg') ?? ''))
    const bytes = this.files.get(key)?.bytes
    if (bytes === undefined) this.#cache.delete(key)
    else this.#cache.add(key)
    return bytes === undefined
      ? errorResponse('block was not found locally')
      : call === 'block/get'
      ? bytes
      : okResponse({})
  }

  async #put (query: URLSearchParams, parts: readonly Uint8Array[]): Promise<KuboResponse> {
    if (this.writeError !== undefined) return errorResponse(this.writeError)
    const lines: unknown[] = []
    for (const bytes of parts) {
      const cid = CID.createV1(query.get('cid-codec') === 'raw' ? 0x55 : 0x70, await sha256.digest(bytes))
      if (!this.#cache.has(blockKey(cid))) this.files.set(blockKey(cid), { cid, bytes, writtenAt: this.#now() })
      this.#cache.add(blockKey(cid))
      lines.push({ Key: cid.toString() })
    }
    return okResponse(...lines)
  }

  async #verify (deletes: boolean): Promise<KuboResponse> {
    if (deletes) await this.onDeletion()
    const lines: unknown[] = []
    for (const [key, file] of this.files) {
      if (await this.isIntact(file)) continue
      if (deletes) this.files.delete(key)
      const problem = `block ${CID.createV1(0x55, file.cid.multihash)} was corrupt`
      lines.push({
        Msg: `${problem} (block in storage has different hash than requested)${deletes ? ', removed' : ''}`
      })
    }
    await this.onScanned()
    return okResponse(...lines, { Msg: '', Progress: this.files.size })
  }

  async #collect (): Promise<KuboResponse> {
    const kept = new Set<string>()
    const keep = (cid: CID): void => {
      kept.add(blockKey(cid))
      for (const link of linksOf(cid, this.files.get(blockKey(cid))?.bytes ?? new Uint8Array())) keep(link)
    }
    for (const { cid } of this.files.values()) if (this.pins.has(cid.toString())) keep(cid)
    for (const key of this.files.keys()) if (!kept.has(key) && this.files.delete(key)) this.#cache.delete(key)
    await this.onScanned()
    return okResponse()
  }
}
