/** The daily requests of the users, and the record of the files that the cluster owes them. */
import assert from 'node:assert/strict'
import { type AddRequest, ApiError, ClusterClient } from '../../src/api/client.ts'
import { forEachConcurrently } from '../../src/base/async/concurrently.ts'
import { toArray } from '../../src/base/async/to-array.ts'
import type { Machine } from '../e2e/support/machines.ts'
import type { Choices } from './choices.ts'
import { type AgingCluster, day } from './cluster.ts'

/**
 * How long a file stays:
 * - `archive`: for years, so that old packs keep some live blocks.
 * - `document`: for months.
 * - `expiring`: for a week.
 * - `bulk`: until the operator has dealt with the store that it fills.
 * - `site`: until retention removes this version.
 * - `upload`: until the end of the month.
 */
export type FileKind = 'archive' | 'document' | 'expiring' | 'bulk' | 'site' | 'upload'

export interface StoredFile {
  readonly kind: FileKind
  readonly name: string
  readonly cid: string
  /** The path of `bytes` below the CID. */
  readonly path: string
  readonly bytes: Buffer<ArrayBuffer>
}

const levels = { archive: 40, document: 80 }
/** The number of versions that the site keeps. It has no daily versions, because `keep` is given. */
export const keptVersions = 10
export const sitePin = 'pinswarm/names/site'

export class Users {
  /** The files that were acknowledged, and that nobody has removed, oldest first. */
  readonly files = new Set<StoredFile>()
  /** The numbers of successful requests, and of the files, links and names that were ever created. */
  readonly counts = { requests: 0, files: 0, links: 0, names: 1 }
  /** The messages of the requests that failed. */
  readonly failures: string[] = []
  /** The names of the pins whose upload or removal has failed, and which therefore may or may not exist. */
  readonly #uncertain = new Set<string>()
  readonly #cluster: AgingCluster
  readonly #choices: Choices
  /** The files that every server is known to have in its pinset. Only these are removed or linked. */
  #known: ReadonlySet<StoredFile> = new Set()
  /** The server that publishes the site in this month. */
  #publisher: Machine | undefined
  /** The last publishes of the site. A failed one is undefined, and counts because it may have created a version. */
  readonly #versions: Array<StoredFile | undefined> = []
  #serial = 0

  constructor (cluster: AgingCluster, choices: Choices) {
    this.#cluster = cluster
    this.#choices = choices
  }

  /** Adds files until the levels are reached, at the beginning and after failed adds. */
  async fill (): Promise<void> {
    const missing = (['archive', 'document'] as const).flatMap((kind) =>
      Array.from({ length: levels[kind] - this.#of(kind).length }, () => kind)
    )
    await forEachConcurrently(missing, 8, async (kind) => void await this.add(kind))
  }

  /** Sends the requests of these days at the same time. Only the versions follow each other, to avoid conflicts. */
  async runDays (days: readonly number[]): Promise<void> {
    const documents = this.#draw('document', 3 * days.length)
    await Promise.all([
      forEachConcurrently(days, 1, async () => await this.#publish()),
      ...days.flatMap((number) => [
        this.add('document'),
        this.add('document'),
        this.add('expiring', { expireAt: this.#cluster.now() + 7 * day }),
        ...documents.splice(0, 2).map(async (file) => await this.#remove(file)),
        ...documents.splice(0, 1).map(async (file) => await this.#link(file, number)),
        this.#useWebApp(number % 7 === 0)
      ])
    ])
  }

  /** Removes and replaces the files whose time is over. Call this while the servers agree on the pinset. */
  async beginMonth (): Promise<void> {
    this.#known = new Set(this.files)
    this.#publisher = undefined
    const ended = [...this.#draw('archive', 1), ...this.#of('bulk'), ...this.#of('upload')]
    await Promise.all(ended.map(async (file) => await this.#remove(file)))
    await this.#removeUncertain()
    await this.fill()
  }

  /** Removes what the failed requests have left, as their users would. */
  async #removeUncertain (): Promise<void> {
    const { client } = this.#cluster.manager
    for (const { name, cid, expireAt } of await toArray(client.pins())) {
      if (this.#uncertain.has(name) && expireAt === undefined) await client.unpin(cid)
    }
    this.#uncertain.clear()
  }

  /** Call this when the calendar moves by a month. */
  expire (): void {
    for (const file of this.#of('expiring')) this.files.delete(file)
  }

  /** Adds a file, by default of one to three chunks. Returns false if that fails. */
  async add (kind: FileKind, request: AddRequest = {}, bytes = this.#content()): Promise<boolean> {
    const name = `${kind}-${++this.#serial}`
    return await this.#request(name, async ({ client }) => {
      const cid = String((await toArray(client.add(bytes, { name, chunker: 'size-4096', ...request }))).at(-1)?.cid)
      this.#keep({ kind, name, cid, path: '', bytes })
    })
  }

  /** Stores the files of another cluster. */
  async copy (other: Users): Promise<void> {
    for (const { kind, bytes } of other.files) {
      await (kind === 'site' ? this.#publish(bytes) : this.add(kind, {}, bytes))
    }
    assert.deepEqual(this.failures, [])
  }

  async #publish (bytes = this.#content()): Promise<void> {
    const pages = { 'index.html': bytes, 'style.css': 'body { margin: 0 }' }
    let version: StoredFile | undefined
    await this.#request(undefined, async (server) => {
      const { client } = this.#publisher ??= server
      const entries = Object.entries(pages).map(([path, content]) => ({ kind: 'file' as const, path, content }))
      const { version: { cid } } = await client.names.publish('site', entries, { share: true, keep: keptVersions })
      version = { kind: 'site', name: sitePin, cid, path: '/content/index.html', bytes }
      this.#keep(version)
    })
    this.#versions.push(version)
    const displaced = this.#versions.length > keptVersions ? this.#versions.shift() : undefined
    if (displaced !== undefined) this.files.delete(displaced)
  }

  async #remove (file: StoredFile): Promise<void> {
    this.files.delete(file)
    await this.#request(file.name, async ({ client }) => void await client.unpin(file.cid))
  }

  /** Creates a link. In turn, links expire, are revoked, and end with their file. */
  async #link ({ cid }: StoredFile, number: number): Promise<void> {
    await this.#request(undefined, async ({ client }) => {
      this.counts.links++
      const { id } = await client.links.create({ cid, expiresIn: number % 3 === 0 ? 86_400 : undefined })
      if (number % 3 === 1) await client.links.revoke(id)
    })
  }

  /** Creates an upload token for a new user, who may then upload a file. */
  async #useWebApp (uploads: boolean): Promise<void> {
    const [owner, bytes] = [`user-${++this.#serial}`, this.#content()]
    const name = `pinswarm/names/users/${owner}/photo`
    await this.#request(name, async ({ client, url }) => {
      const { token } = await client.tokens.create({ owner, scopes: ['publish'], maxBytes: 1e6, expires: '12h' })
      if (!uploads) return
      this.counts.names++
      const { names } = new ClusterClient({ url, credentials: { token } })
      const { version: { cid } } = await names.publish(`users/${owner}/photo`, bytes)
      this.#keep({ kind: 'upload', name, cid, path: '/content', bytes })
    })
  }

  /** Sends a request about the pin `name` to a random server, once. Returns false if it fails. */
  async #request (name: string | undefined, send: (server: Machine) => Promise<void>): Promise<boolean> {
    try {
      await send(this.#choices.oneOf(this.#cluster.running))
      this.counts.requests++
      return true
    } catch (error) {
      if (!(error instanceof ApiError)) throw error
      this.failures.push(error.message)
      if (name !== undefined) this.#uncertain.add(name)
      return false
    }
  }

  #keep (file: StoredFile): void {
    this.files.add(file)
    this.counts.files++
  }

  #of (kind: FileKind): readonly StoredFile[] {
    return [...this.files].filter((file) => file.kind === kind)
  }

  #draw (kind: FileKind, count: number): StoredFile[] {
    const files = this.#of(kind).filter((file) => this.#known.has(file))
    return Array.from({ length: count }, () => files.splice(this.#choices.below(files.length), 1)).flat()
  }

  #content (): Buffer<ArrayBuffer> {
    return this.#choices.bytes(1000 + this.#choices.below(8000))
  }
}
