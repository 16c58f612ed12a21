/** Plans what a sync changes in the local folder, so that it equals the name once its own changes have been sent. */
import { mapInOrder } from '../../base/async/concurrently.ts'
import { formatCid } from '../../base/encoding/cid-text.ts'
import { parentsOf, pathBelow, splitPath } from '../../content/ipfs/dag/path-below.ts'
import { type Entries, type TreeNode, validEntriesOf } from '../../content/versions/merge/nodes.ts'
import { findArrivingMoves } from './arriving-moves.ts'
import type { Base, SentEntry } from './record.ts'
import type { StoredView } from './stored-view.ts'
import type { Arrival, Comparison, Incoming, PendingEntry } from './types.ts'

export const noIncoming: Incoming = {
  removedFiles: [],
  removedFolders: [],
  folders: [],
  moves: [],
  downloads: [],
  respellings: [],
  modes: [],
  pending: []
}

/** The name and the base as they will be once the changes of the folder have been sent. */
export interface AfterSending {
  readonly entries: Entries
  /** The entries of the base, without those of `sent`. */
  readonly base: Base
  readonly sent: readonly SentEntry[]
  /** The modes that someone else has given to entries whose content the folder has. */
  readonly modes: ReadonlyMap<string, number>
}

class IncomingPlanner {
  readonly #input: Comparison
  readonly #stored: StoredView
  readonly #base: Base
  readonly #sent: ReadonlyMap<string, SentEntry>
  /** The CIDs that are known to be files, so that their blocks need not be read. */
  readonly #fileCids: ReadonlySet<string | undefined>
  /** The local entries that have not been found in the name yet, by their path there. */
  readonly #unmatched = new Map<string, string>()
  /** The local entries that the name no longer has at their path. */
  readonly #superseded = new Set<string>()
  readonly #files: Arrival[] = []
  readonly #folders: Arrival[] = []
  readonly #respellings: Array<Incoming['respellings'][number]> = []
  readonly #pending: PendingEntry[] = []

  constructor (input: Comparison, stored: StoredView, { base, sent }: AfterSending) {
    this.#input = input
    this.#stored = stored
    this.#base = base
    this.#sent = new Map(sent.map((entry) => [entry.path, entry]))
    this.#fileCids = new Set(Array.from(base.values(), ({ isFolder, cid }) => isFolder ? undefined : cid))
  }

  async plan ({ entries, modes }: AfterSending): Promise<Incoming> {
    for (const path of this.#input.hashed.entries.keys()) {
      if (path !== '') this.#unmatched.set(await this.#stored.pathOf(path), path)
    }
    await this.#compareFolder(entries, '', '', true)
    for (const [storedAt, path] of this.#unmatched) await this.#supersede(path, storedAt)
    const staying = [...modes].filter(([path]) => !this.#superseded.has(path))
    return {
      ...await this.#result(),
      modes: staying.map(([path, mode]) => ({ path, mode, isFolder: this.#isFolder(path) }))
    }
  }

  #isFolder (path: string): boolean {
    return this.#input.hashed.entries.get(path) === undefined
  }

  /** Marks a local entry that may leave its path, and returns true. That needs proof that its bytes are not lost. */
  async #supersede (path: string, storedAt: string): Promise<boolean> {
    const [sent, entry] = [this.#sent.get(path), this.#base.get(path)]
    const hasProof = sent === undefined
      ? entry !== undefined && await this.#stored.wasReplaced(path, entry) === true
      : sent.storedAt !== storedAt
    if (hasProof) this.#superseded.add(path)
    return hasProof
  }

  /** Returns true if the name has the local file or folder at its path. */
  #agrees (path: string, storedAt: string, node: TreeNode, isFolder: boolean): boolean {
    if (isFolder !== this.#isFolder(path)) return false
    const sent = this.#sent.get(path)
    if (sent !== undefined) return sent.storedAt === storedAt
    return isFolder || (node.cid !== undefined && formatCid(node.cid) === this.#base.get(path)?.cid)
  }

  /** `exists` is false if the local folder is still to be created. */
  async #compareFolder (entries: Entries, storedFolder: string, folder: string, exists: boolean): Promise<void> {
    const opened = mapInOrder(entries, async ([name, node]) => {
      const isFile = node.cid !== undefined && this.#fileCids.has(formatCid(node.cid))
      return { name, node, below: isFile ? undefined : await validEntriesOf(node) }
    })
    for await (const { name, node, below } of opened) {
      const [storedAt, isFolder] = [pathBelow(storedFolder, name), below !== undefined]
      const held = this.#unmatched.get(storedAt)
      const path = held ?? pathBelow(folder, name)
      this.#unmatched.delete(storedAt)
      const agrees = held !== undefined && this.#agrees(held, storedAt, node, isFolder)
      if (!agrees) {
        // A file without proof is among the withheld ones.
        if (held !== undefined && !await this.#supersede(held, storedAt)) continue
        if (!this.#input.local.admits(path, isFolder)) continue
        if (held === undefined && exists && this.#isTaken(path)) continue
        const arrivals = isFolder ? this.#folders : this.#files
        arrivals.push({ path, storedAt, node })
      }
      if (below !== undefined) await this.#compareFolder(below, storedAt, path, agrees)
      // Some disks list every name in one Unicode form, so only another case is worth a rename.
      if (splitPath(path)[1].normalize() !== name.normalize()) {
        this.#respellings.push({ from: path, to: pathBelow(folder, name), isFolder })
      }
    }
  }

  /** Returns true, and gives the reason, if the disk finds another entry at the path of a new one. */
  #isTaken (path: string): boolean {
    const found = this.#input.local.spellingOf(path)
    if (found === undefined) return false
    const reason = found === path
      ? 'an entry that is not synced is in its place. Move that away'
      : `this disk cannot tell it from ${found}. Rename one of them`
    this.#pending.push({ path, reason })
    return true
  }

  async #result (): Promise<Omit<Incoming, 'modes'>> {
    const [{ local, hashed }, superseded] = [this.#input, this.#superseded]
    const files = [...superseded].filter((path) => !this.#isFolder(path))
    const copies = [...this.#sent.values()].filter(({ path }) => superseded.has(path))
    const moves = await findArrivingMoves(this.#input, { files, base: this.#base, copies }, this.#files)
    const [moved, arrived] = [new Set(moves.map(({ from }) => from)), new Set(moves.map(({ path }) => path))]
    const downloads = this.#files.filter(({ path }) => !arrived.has(path))
      .map((each) => ({
        ...each,
        replaces: superseded.has(each.path) && !this.#isFolder(each.path) && !moved.has(each.path)
      }))
    const replaced = new Set(downloads.flatMap(({ path, replaces }) => replaces ? path : []))
    const staying = [...local.excluded, ...[...hashed.entries.keys()].filter((path) => !superseded.has(path))]
    const occupied = new Set(superseded.size === files.length ? [] : staying.flatMap((path) => [...parentsOf(path)]))
    return {
      removedFiles: files.filter((path) => !moved.has(path) && !replaced.has(path)),
      removedFolders: [...superseded].filter((path) => this.#isFolder(path) && !occupied.has(path)).sort().reverse(),
      folders: this.#folders,
      moves,
      downloads,
      respellings: this.#respellings,
      pending: this.#pending
    }
  }
}

export const planIncoming = async (input: Comparison, stored: StoredView, after: AfterSending): Promise<Incoming> =>
  await new IncomingPlanner(input, stored, after).plan(after)
