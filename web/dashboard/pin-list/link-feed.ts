/** Tracks the private links and the served sites. They are not part of the pinset, so no pin event reports them. */
import { clientOf } from '../../../src/api/client/client-of.ts'
import { type Site, siteOf } from '../../../src/api/client/sharing/share-links.ts'
import { sharingApi, type SharingInfo } from '../../../src/api/definitions/sharing.ts'
import { toArray } from '../../../src/base/async/to-array.ts'
import { fileKey, type Shareable } from '../../../src/features/sharing/titles.ts'
import type { Session } from '../session/session.ts'

/** The shortest time between two background loads, in ms. */
const minInterval = 30_000

export class LinkFeed {
  readonly #session: Session
  readonly #onChange: () => void
  #byFile: ReadonlyMap<string, readonly Shareable[]> = new Map()
  #info: SharingInfo | undefined
  #loadedAt = -Infinity

  constructor (session: Session, onChange: () => void) {
    this.#session = session
    this.#onChange = onChange
  }

  /** Returns the targets of a file's unexpired private links. A target is the file itself, or an item inside it. */
  of (file: Shareable): readonly Shareable[] {
    return this.#byFile.get(fileKey(file)) ?? []
  }

  /** Returns the site of a published name. Returns undefined for other names, and until the settings are loaded. */
  siteOf (name: string): Site | undefined {
    return this.#info && siteOf(name, this.#info)
  }

  set (links: ReadonlyArray<Shareable & { readonly expired: boolean }>): void {
    if (links.length + this.#byFile.size === 0) return
    this.#byFile = Map.groupBy(links.filter(({ expired }) => !expired), fileKey)
    this.#onChange()
  }

  /**
   * Reloads the links in the background, at most once per `minInterval`. Keeps the known links if the request fails, as
   * it does on a peer of an earlier release.
   */
  refresh (signal: AbortSignal): void {
    if (performance.now() - this.#loadedAt < minInterval) return
    this.#loadedAt = performance.now()
    this.#load(signal).catch(() => {})
    if (this.#session.mode === 'remote') this.#loadSettings(signal).catch(() => {})
  }

  async #loadSettings (signal: AbortSignal): Promise<void> {
    const info = await clientOf(sharingApi, this.#session.client.json, { signal }).sharing()
    if (JSON.stringify(info) === JSON.stringify(this.#info)) return
    this.#info = info
    this.#onChange()
  }

  async #load (signal: AbortSignal): Promise<void> {
    this.set(await toArray(this.#session.client.links.list({ signal })))
  }
}
