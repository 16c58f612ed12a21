/** A pinset, blocks and a gateway in memory, for the tests of public content. */
import * as dagPb from '@ipld/dag-pb'
import { UnixFS } from 'ipfs-unixfs'
import { CID } from 'multiformats/cid'
import * as raw from 'multiformats/codecs/raw'
import { sha256 } from 'multiformats/hashes/sha2'
import { expect, onTestFinished, vi } from 'vitest'
import { Gateway, type GatewayComponents } from '../../../../src/api/gateway/gateway.ts'
import type { Compress } from '../../../../src/api/http/content-encoding.ts'
import { silentLogger } from '../../../../src/base/component.ts'
import { MemoryStore } from '../../../../src/base/store/memory.ts'
import { WithdrawalSet } from '../../../../src/cluster/withdrawals/withdrawal-set.ts'
import { defaultsOf } from '../../../../src/config/schema/schema.ts'
import type { GatewayConfig } from '../../../../src/config/sections/gateway.ts'
import { gatewaySchema } from '../../../../src/config/sections/gateway.ts'
import { encodeRecord, versionBlocks } from '../../../../src/content/versions/record.ts'
import { recordKey, versionPrefix } from '../../../../src/content/versions/syntax.ts'
import { clusterReader } from '../../../../src/features/sharing/cluster-reader.ts'
import { combinedDenials } from '../../../../src/features/sharing/denylists/denials.ts'
import type { Denylist } from '../../../../src/features/sharing/denylists/denylist.ts'
import { readDenylist } from '../../../../src/features/sharing/denylists/read-denylist.ts'
import { PublicContent, type PublicContentComponents } from '../../../../src/features/sharing/public-content.ts'
import { blockKey } from '../../../../src/model/blocks/block.ts'
import { pinToJson } from '../../../../src/model/pin/pin-json.ts'
import type { Pin, PinOptions } from '../../../../src/model/pin/pin.ts'
import { pinWith } from '../../../../src/model/pin/pin.ts'
import { meets, type PinConditions } from '../../../../src/model/pin/selection.ts'
import { shareKey } from '../../../../src/model/pin/sharing.ts'
import { Throttle } from '../../../../src/network/bandwidth/throttle.ts'
import { ManualClock, testPeer } from '../../../contract/values.ts'

export interface Visit {
  readonly method?: string
  readonly headers?: Record<string, string>
  readonly remoteAddress?: string
  readonly signal?: AbortSignal
}

export class TestContent {
  isSyncing = false
  readonly clock = new ManualClock()
  readonly upload = new Throttle(this.clock, 0)
  readonly store = new MemoryStore()
  readonly pins = new Map<string, Pin>()
  /** The blocks of this peer and of the other peers, by `blockKey`. */
  readonly local = new Map<string, Uint8Array>()
  readonly remote = new Map<string, Uint8Array>()
  readonly resolveName = vi.fn<GatewayComponents['resolveName']>()
  readonly resolveOwn = vi.fn<NonNullable<GatewayComponents['resolveOwn']>>()
  /** A mock that keeps half of the bytes for gzip, and a quarter for Brotli. */
  readonly compress = vi.fn<Compress>(async (bytes, encoding) =>
    bytes.subarray(0, bytes.length / (encoding === 'br' ? 4 : 2))
  )
  readonly connector = {
    blockGetLocal: async (cid: CID) => {
      this.reads++
      return this.local.get(blockKey(cid))
    },
    pinStatus: async ({ cid }: Pin) => this.local.has(blockKey(cid)) ? 'recursive' as const : 'unpinned' as const
  }
  readonly pinset: PublicContentComponents['pinset']
  readonly content: PublicContent
  readonly gateway: Gateway
  readonly records = new WithdrawalSet(undefined)
  lists: readonly Denylist[] = []
  config: GatewayConfig
  reads = 0
  #versions = 0

  constructor (config: Partial<GatewayConfig> = {}) {
    this.config = { ...defaultsOf(gatewaySchema), ...config }
    const { clock, store, connector, pins, upload, resolveName, resolveOwn, compress } = this
    const log = silentLogger.forComponent('gateway')
    const pinset = this.pinset = {
      get: async (cid: CID) => pins.get(cid.toString()),
      async *listed (filter: PinConditions = {}) {
        yield [...pins.values()].filter((pin) => meets(filter, pin)).map(pinToJson)
      }
    }
    const members = { fetchNow: async (cid: CID) => this.remote.get(blockKey(cid)) }
    const denials = combinedDenials(this.records, async () => this.lists)
    const denying = { denials, readerOf: (pin: Pin) => clusterReader({ connector, members, clock }, pin) }
    this.content = new PublicContent(
      { self: testPeer(1), pinset, connector, store, clock, log, denying },
      this.config.serve
    )
    const isSyncing = (): boolean => this.isSyncing
    this.gateway = new Gateway(
      {
        content: this.content,
        denials,
        connector,
        members,
        upload,
        resolveName,
        resolveOwn,
        compress,
        isSyncing,
        clock,
        log
      },
      () => this.config
    )
    void this.content.start()
    onTestFinished(async () => await this.content.stop())
  }

  /** Replaces the denylists of this peer. */
  async deny (...lists: readonly string[]): Promise<void> {
    this.lists = await Promise.all(
      lists.map(async (text) => (await readDenylist([new TextEncoder().encode(text)])).list)
    )
  }

  async block (content: string | Uint8Array, code: number = raw.code): Promise<CID> {
    const bytes = typeof content === 'string' ? new TextEncoder().encode(content) : content
    const cid = CID.createV1(code, await sha256.digest(bytes))
    this.local.set(blockKey(cid), bytes)
    return cid
  }

  /** Stores a file with one block for each ASCII string. */
  async file (parts: readonly string[]): Promise<CID> {
    const Data = new UnixFS({ type: 'file', blockSizes: parts.map(({ length }) => BigInt(length)) }).marshal()
    const Links = await Promise.all(parts.map(async (part) => ({ Hash: await this.block(part) })))
    return await this.block(dagPb.encode({ Data, Links }), dagPb.code)
  }

  async symlink (target: string): Promise<CID> {
    const Data = new UnixFS({ type: 'symlink', data: new TextEncoder().encode(target) }).marshal()
    return await this.block(dagPb.encode({ Data, Links: [] }), dagPb.code)
  }

  async directory (entries: Readonly<Record<string, string | CID>>): Promise<CID> {
    const Links = await Promise.all(
      Object.entries(entries).map(async ([Name, value]) =>
        typeof value === 'string' ? { Name, Hash: await this.block(value), Tsize: value.length } : { Name, Hash: value }
      )
    )
    const Data = new UnixFS({ type: 'directory' }).marshal()
    return await this.block(dagPb.encode(dagPb.prepare({ Data, Links })), dagPb.code)
  }

  pin (cid: CID, options: Partial<PinOptions> = {}): void {
    const pin = pinWith(cid, { replicationFactorMin: -1, replicationFactorMax: -1, ...options })
    this.pins.set(cid.toString(), pin)
    this.content.changed(pin)
  }

  /** Pins a CID with the mark, and waits until it has been indexed. */
  async share (cid: CID, options: Partial<PinOptions> = {}): Promise<CID> {
    this.pin(cid, { ...options, metadata: { [shareKey]: cid.toString() } })
    await this.indexed(cid)
    return cid
  }

  /** Pins a version that replaces the earlier ones, and returns the CIDs of its own blocks. */
  publish (name: string, content: CID, { shared = true } = {}): { root: CID, record: CID } {
    const number = ++this.#versions
    const settings = { size: 1, author: 'a', request: '', keep: 10, keepFor: 0, hidden: [] }
    const fields = { ...settings, name, content: content.toString(), number, seen: { a: number - 1 } }
    const text = encodeRecord(fields)
    const { root, record } = versionBlocks(text, fields)
    for (const { cid, bytes } of [root, record]) this.local.set(blockKey(cid), bytes)
    const metadata = { [recordKey]: text, ...shared && { [shareKey]: root.cid.toString() } }
    this.pin(root.cid, { name: versionPrefix + name, metadata })
    return { root: root.cid, record: record.cid }
  }

  unpin (cid: CID): void {
    this.pins.delete(cid.toString())
    this.content.removed(cid)
  }

  async indexed (cid: CID): Promise<void> {
    await vi.waitFor(async () => expect(await this.store.has(`/public/pin/${cid}`)).toBe(true), {
      interval: 1,
      timeout: 20_000
    })
  }

  async get (path: string, { method = 'GET', headers, remoteAddress, signal }: Visit = {}): Promise<Response> {
    const request = { method, url: `http://localhost${path}`, headers: new Headers(headers), body: null, remoteAddress }
    return (await this.gateway.fetch({ ...request, signal: signal ?? new AbortController().signal })).response
  }

  /** Returns the status of a GET request, followed by its body. */
  async text (path: string, visit?: Visit): Promise<string> {
    const response = await this.get(path, visit)
    return `${response.status} ${await response.text()}`
  }
}
