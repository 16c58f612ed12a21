/** People who only sync, and an oracle that knows only what they have written and deleted. Each write has its own text. */
import { existsSync, renameSync, rmSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'vitest'
import { syncFolder, type SyncFolderOptions, type SyncFolderResult } from '../../../../node/folders/library/sync.ts'
import type { FolderDecision } from '../../../../node/folders/library/types.ts'
import { JsonClient } from '../../../../src/api/client.ts'
import type { RandomSource } from '../../../chaos/simulation/scenario.ts'
import type { Family, Person, Texts } from '../family.ts'
import { power } from '../simulated-disk.ts'

const textsOf = (files: Texts): ReadonlySet<string> => new Set(Object.values(files))
/** A killed sync leaves its temporary files. */
const filesOf = ({ files }: Person): Texts =>
  Object.fromEntries(Object.entries(files).filter(([path]) => !path.endsWith('.partial')))
const trimmed = (texts: Iterable<string>): readonly string[] => Array.from(texts, (text) => text.trim())
const isFolder = (path: string): boolean => existsSync(path) && statSync(path).isDirectory()

/** The name of a copy contains a time and a number. */
const stepsOf = ({ outgoing, incoming }: SyncFolderResult) =>
  [outgoing, incoming].map((changes) =>
    changes.map(({ change, from = '', path }) => `${change} ${from} ${path}`.replaceAll(/ \([^)]*\)/g, '')).sort()
  )

export class SyncModel {
  /** What has happened, for the message of a failure. */
  readonly trace: string[] = []
  kills = 0
  readonly #family: Family
  readonly #people: readonly Person[]
  readonly #dice: RandomSource
  readonly #options: SyncFolderOptions
  /** The texts that nobody has replaced or deleted. */
  readonly #wanted = new Set<string>()
  readonly #confirmed = new Set<FolderDecision['kind']>(['join', 'shrink'])
  #count = 0
  #isApart = false

  constructor (family: Family, people: readonly Person[], dice: RandomSource, options: SyncFolderOptions) {
    this.#family = family
    this.#people = people
    this.#dice = dice
    this.#options = options
  }

  /** Changes a folder. There are few paths, so that people often choose the same one, also for a file and a folder. */
  async edit (person: Person): Promise<void> {
    const [dice, files, { folder }] = [this.#dice, filesOf(person), person]
    const paths = Object.keys(files).sort()
    const other = dice.of(['', '', 'x/', 'x/y/', 'z/']) + dice.of(['a.txt', 'b.txt', 'c', 'y'])
    const isFree = !existsSync(join(folder, other)) && !paths.some((path) => other.startsWith(`${path}/`))
    const kind = paths.length < 3
      ? 'add'
      : dice.weighted(['add', 5], ['change', 3], ['delete', 2], ['rename', 3], ['swap', 1], ['folder', 2])
    if (kind === 'folder') return this.#changeFolder(folder, files)
    if (!isFree && (kind === 'add' || kind === 'rename')) return
    const [path, text] = [
      kind === 'add' ? other : dice.of(paths),
      `text ${this.#count++}`.padEnd(dice.chance(0.05) ? 270_000 : 0)
    ]
    const second = kind === 'swap' ? dice.of(paths.filter((each) => each !== path)) : other
    this.trace.push(`${kind} ${path} ${kind === 'rename' || kind === 'swap' ? second : text.trim()}`)
    if (kind === 'rename') return await person.move(path, other)
    if (kind === 'swap') {
      // A second swap gives a path its earlier bytes and date, as a restored backup does.
      this.#confirmed.add('older')
      for (const [from, to] of [[path, 'swap'], [second, path], ['swap', second]] as const) await person.move(from, to)
      return
    }
    this.#wanted.delete(files[path] ?? '')
    if (kind !== 'delete') this.#wanted.add(text)
    await person.write({ [path]: kind === 'delete' ? null : text })
  }

  #changeFolder (folder: string, files: Texts): void {
    const [from, to] = this.#dice.of([['x', 'z'], ['z', 'x'], ['x/y', 'y'], ['z', ''], ['x/y', '']] as const)
    if (!isFolder(join(folder, from)) || (to !== '' && existsSync(join(folder, to)))) return
    this.trace.push(`folder ${from} ${to || 'deleted'}`)
    if (to !== '') return renameSync(join(folder, from), join(folder, to))
    for (const [path, text] of Object.entries(files)) if (path.startsWith(`${from}/`)) this.#wanted.delete(text)
    rmSync(join(folder, from), { recursive: true })
  }

  async #run (person: Person, options: SyncFolderOptions): Promise<SyncFolderResult> {
    const client = new JsonClient({ url: `http://127.0.0.1:${this.#family.ports[person.server]}` })
    const before = textsOf(filesOf(person))
    try {
      const result = await this.#family.complete(syncFolder(client, person.folder, {
        ...this.#options,
        name: 'photos',
        environment: person.env,
        // No other decision may stop people who have no accidents.
        confirm: [...this.#confirmed],
        ...options
      }))
      this.trace.push(...stepsOf(result).map((steps) => `  ${steps.join(', ')}`))
      expect(result.problems).toEqual([])
      return result
    } finally {
      Object.assign(power, { isOff: false, fuse: Infinity })
      expect(trimmed(before.difference(textsOf(person.files)).difference(new Set(person.trash)))).toEqual([])
      await this.#family.wait(5000)
    }
  }

  /** Returns true if it has changed anything. */
  async sync (person: Person): Promise<boolean> {
    const { files } = person
    const preview = this.#dice.chance(0.4) ? await this.#run(person, { dryRun: true }) : undefined
    expect(person.files).toEqual(files)
    const result = await this.#run(person, {})
    // Only the download shows that a new ciphertext has the bytes that the folder already has.
    const { files: after } = person
    const incoming = preview?.incoming.filter(({ change, path }) =>
      change !== 'changed' || files[path] !== after[path] || !result.isEncrypted
    )
    if (preview && incoming) expect(stepsOf(result)).toEqual(stepsOf({ ...preview, incoming }))
    return result.outgoing.length + result.incoming.length > 0
  }

  /** Ends a sync at one of its accesses to the disk, without letting it clean up. */
  async kill (person: Person): Promise<void> {
    const killed = new AbortController()
    Object.assign(power, { fuse: 20 + this.#dice.below(130), onBlown: () => killed.abort() })
    await this.#run(person, { signal: killed.signal }).catch((error: unknown) => {
      if (!killed.signal.aborted || (error as Error).name === 'AssertionError') throw error
      this.trace.push('  killed')
      this.kills++
    })
  }

  async toggleLink (): Promise<void> {
    await (this.#isApart ? this.#family.reconnect() : this.#family.disconnect(1))
    this.#isApart = !this.#isApart
  }

  /** Lets everyone sync twice. All folders must then be equal, and a change of one must reach the others exactly. */
  async meet (editor: Person): Promise<void> {
    if (this.#isApart) await this.toggleLink()
    for (const person of [...this.#people, ...this.#people]) await this.sync(person)
    for (const { files } of this.#people) expect(files).toEqual(editor.files)
    expect(trimmed(this.#wanted.difference(textsOf(editor.files)))).toEqual([])
    for (let edits = 0; edits < 3; edits++) await this.edit(editor)
    const { files } = editor
    for (const person of new Set([editor, ...this.#people])) await this.sync(person)
    for (const person of this.#people) expect([await this.sync(person), person.files]).toEqual([false, files])
  }
}
