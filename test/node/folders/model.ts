/** The actions of the people in `seeded.test.ts`, including their accidents. Each write has a text of its own. */
import { CID } from 'multiformats/cid'
import { existsSync, mkdirSync, renameSync, rmSync, utimesSync, writeFileSync } from 'node:fs'
import { dirname, join, relative } from 'node:path'
import { expect } from 'vitest'
import { remoteCluster } from '../../../node/client/remote-cluster.ts'
import { JsonClient } from '../../../src/api/client.ts'
import { mergeHeads } from '../../../src/api/client/merge-heads.ts'
import { nameCalls } from '../../../src/api/client/names.ts'
import { headsOf } from '../../../src/content/versions/history.ts'
import { MergeRefusedError } from '../../../src/content/versions/merge/preview.ts'
import type { RandomSource } from '../../chaos/simulation/scenario.ts'
import type { RunResult } from '../commands/run-in-process.ts'
import { copyWithTimes, type Family, type Person, restoreBackup, type Texts, textsIn } from './family.ts'
import { changeLines, listedAfter, Oracle } from './oracle.ts'
import { cutPower, flushEntries, power, resolveCase } from './simulated-disk.ts'

export interface Settings {
  readonly isPublic: boolean
  /** The flags that a folder remembers, besides its exclusions. */
  readonly remembered: readonly string[]
  /** The flags for reading the name. */
  readonly keys: readonly string[]
}

type Action =
  | { readonly kind: 'write', readonly path: string, readonly text: string }
  | { readonly kind: 'delete', readonly path: string }
  | { readonly kind: 'rename', readonly path: string, readonly to: string }

const ownFiles = ({ files }: Person): Texts =>
  Object.fromEntries(Object.entries(files).filter(([path]) => !path.startsWith('drafts')))
const pathsIn = (folder: string): readonly string[] => Object.keys(textsIn(folder)).map((path) => join(folder, path))
const remove = (path: string): void => rmSync(path, { recursive: true, force: true })

export class Model {
  readonly oracle: Oracle
  /** What has happened, for the message of a failure. */
  readonly trace: string[] = []
  isCutOff = false
  readonly #family: Family
  readonly #dice: RandomSource
  readonly #settings: Settings
  readonly #contents = new Map<string, Texts>()
  readonly #backups = new Map<Person, string>()
  #count = 0

  constructor (family: Family, dice: RandomSource, settings: Settings) {
    this.#family = family
    this.#dice = dice
    this.#settings = settings
    this.oracle = new Oracle(settings.isPublic)
  }

  async heads (server = 0): Promise<readonly Texts[]> {
    const [family, heads] = [this.#family, [] as Texts[]]
    for (const { cid } of headsOf(await family.member(server).peer.names?.get('photos'))) {
      heads.push(this.#contents.get(cid) ?? await family.files(`photos@${cid}`, server, ...this.#settings.keys))
      this.#contents.set(cid, heads.at(-1) ?? {})
    }
    return heads
  }

  /** Chooses a change of these files. There are few paths, so that people often choose the same one. */
  #action (files: Texts, resolve = (path: string) => path): Action {
    const [dice, paths] = [this.#dice, Object.keys(files).sort()]
    const other = resolve(dice.of(['', 'x/', 'x/y/']) + dice.of(['a.txt', 'b.txt', 'c', 'C']))
    const text = `text ${this.#count++}`.padEnd(dice.chance(0.1) ? 270_000 : 0)
    const kind = paths.length < 2 ? 'add' : dice.weighted(['add', 4], ['change', 3], ['delete', 2], ['rename', 2])
    const path = kind === 'add' ? other : dice.of(paths)
    const isRename = kind === 'rename' && !(other in files)
    this.trace.push(`${kind} ${path} ${isRename ? other : text.trim()}`)
    this.oracle[isRename ? 'moved' : 'released'].add(files[path] ?? '')
    return isRename ? { kind, path, to: other } : kind === 'delete' ? { kind, path } : { kind: 'write', path, text }
  }

  async edit (person: Person): Promise<void> {
    const { folder } = person
    const action = this.#action(ownFiles(person), (path) => relative(folder, resolveCase(join(folder, path))))
    if (action.kind === 'rename') await person.move(action.path, action.to)
    else await person.write({ [action.path]: action.kind === 'write' ? action.text : null })
    const touched = pathsIn(folder).toSorted().filter(() => this.#dice.chance(0.1))
    for (const path of touched) utimesSync(path, new Date(), new Date())
  }

  /** Renames a subfolder, perhaps only by case. */
  async renameFolder (person: Person): Promise<void> {
    const at = (name: string): string => join(person.folder, name)
    const names = ['x', 'X', 'z']
    const from = names.filter((name) => existsSync(at(name)))[0]
    const to = this.#dice.of(names)
    if (from === undefined || (existsSync(resolveCase(at(to))) && resolveCase(at(to)) !== at(from))) return
    // A rename and a deletion that do not know of each other keep the file.
    if (this.isCutOff) { for (const text of Object.values(textsIn(at(from)))) this.oracle.moved.add(text) }
    this.trace.push(`rename ${from} ${to}`)
    renameSync(at(from), at(to))
  }

  async #tryPublish (person: Person, flags: readonly string[], isJob = false): Promise<RunResult> {
    const [{ files }, before] = [person, await this.heads(person.server)]
    const all = [...flags, ...this.#settings.isPublic ? ['--share'] : [], '--allow-shrink']
    const run = async (...more: string[]) => await person[isJob ? 'runJob' : 'tryPublish'](...all, ...more)
    const [dryRun, result] = [await run('--dry-run'), await run()]
    this.trace.push(`${isJob ? 'job' : 'publish'} ${flags.join(' ')}\n${dryRun.stdout}${result.stderr}`)
    expect(person.files).toEqual(files)
    this.oracle.checkPublish({
      files: ownFiles(person),
      dryRun,
      result,
      before,
      after: await this.heads(person.server),
      isJob
    })
    return result
  }

  async runJob (person: Person): Promise<void> {
    await this.#tryPublish(person, [], true)
  }

  /** Publishes, and follows the advice of a refusal. It may also back the folder up. */
  async publish (person: Person, ...flags: string[]): Promise<void> {
    let result = await this.#tryPublish(person, flags)
    if (result.stderr.includes('To use them on this computer, run')) {
      await person.succeed('name', 'unlock', 'photos', ...this.#settings.keys)
      result = await this.#tryPublish(person, flags)
    }
    if (/--confirm (?:older|record)|get --update/.test(result.stderr)) {
      await this.update(person)
      result = await this.#tryPublish(person, flags)
    }
    if (result.code !== 0) {
      const confirmed = result.stderr.match(/--confirm (?:older|record|withdrawn)/g)
        ?? expect.unreachable(result.stderr)
      const [current = {}] = await this.heads(person.server)
      const named = ['would remove', 'from a backup'].flatMap((start) => listedAfter(result, start))
      for (const path of named) this.oracle.released.add(current[path] ?? '')
      result = await this.#tryPublish(person, [...flags, ...confirmed.flatMap((each) => each.split(' '))])
    }
    expect(result.code, result.stderr).toBe(0)
    if (this.#backups.has(person) && this.#dice.chance(0.6)) return
    const backup = join(dirname(person.folder), `backup-${this.#count++}`)
    copyWithTimes(person.folder, backup, ...this.#dice.of([[], ['.pinswarm']]))
    this.#backups.set(person, backup)
  }

  /** Publishes with all the flags, as someone does who has neither a record nor a state folder. */
  async join (person: Person, ...flags: string[]): Promise<void> {
    await this.publish(person, ...this.#settings.remembered, '--exclude', 'drafts', ...flags)
  }

  async update (person: Person): Promise<void> {
    const [{ files }, { keys }] = [person, this.#settings]
    const dryRun = await person.tryUpdate(...keys, '--dry-run')
    expect(person.files).toEqual(files)
    const result = await person.tryUpdate(...keys)
    this.trace.push(result.stdout + result.stderr)
    // Only writing them shows that a disk takes two new names for the same one.
    if (!power.isOff && !result.stderr.includes('conflicts with another entry')) {
      expect([result.code, changeLines(result)]).toEqual([dryRun.code, changeLines(dryRun)])
    }
    this.oracle.checkUpdate(files, person.files, textsIn(join(person.folder, '.pinswarm/trash')))
  }

  /** Cuts the power during or after an update. */
  async cutPower (person: Person): Promise<void> {
    await flushEntries(pathsIn(person.folder))
    power.isOff = this.#dice.chance(0.5)
    await this.update(person).finally(() => power.isOff = false)
    cutPower(pathsIn(person.folder))
  }

  /** Moves or copies the folder. A copy may be incomplete. */
  async relocate (person: Person): Promise<void> {
    const [from, how] = [person.folder, this.#dice.of(['move', 'copy', 'partial copy'])]
    this.trace.push(how)
    if (how === 'partial copy') await this.publish(person)
    person.folder = from.replace(/\d*$/, String(this.#count++))
    if (how === 'move') renameSync(from, person.folder)
    else copyWithTimes(from, person.folder, ...how === 'copy' ? [] : ['x', 'a.txt'])
    // Once the user has deleted something in a copy, nobody can tell that from the files that it lacks.
    if (how !== 'move') await this.publish(person)
  }

  async restore (person: Person): Promise<void> {
    await this.publish(person)
    restoreBackup(this.#backups.get(person) ?? expect.unreachable(), person.folder)
    if (this.#dice.chance(0.5)) await this.runJob(person)
    await this.publish(person)
  }

  async forget (person: Person): Promise<void> {
    const [{ env }, lost] = [person, this.#dice.of(['cache', 'state', 'record', 'everything'])]
    this.trace.push(lost)
    if (lost === 'record') await this.publish(person)
    if (lost === 'cache' || lost === 'everything') remove(env.XDG_CACHE_HOME)
    if (lost === 'state' || lost === 'everything') remove(env.XDG_STATE_HOME)
    if (lost === 'record' || lost === 'everything') remove(join(person.folder, '.pinswarm'))
    if (lost === 'cache' || lost === 'state') return
    expect((await person.runJob()).code).not.toBe(0)
    await (lost === 'everything' ? this.join(person) : this.publish(person))
  }

  /** Writes an excluded file. In a public name, its folder may also be renamed until a job has run. */
  async draft (person: Person): Promise<void> {
    const drafts = join(person.folder, 'drafts')
    mkdirSync(drafts, { recursive: true })
    writeFileSync(join(drafts, 'plan'), `secret ${this.#count++}`)
    if (!this.#settings.isPublic) return
    await this.publish(person)
    renameSync(drafts, `${drafts}-renamed`)
    await this.runJob(person)
    renameSync(`${drafts}-renamed`, drafts)
  }

  /** Makes the calls of the dashboard: merges any conflicts, and then edits the version that the user sees. */
  async useDashboard ({ server }: Person): Promise<void> {
    const [family, { keys, isPublic }] = [this.#family, this.#settings]
    const client = new JsonClient({ url: `http://127.0.0.1:${family.ports[server]}` })
    const [names, remote] = [nameCalls(client), remoteCluster(client, new AbortController().signal, 20_000)]
    const state = await family.state(server)
    if (keys.length > 0) return
    const current = state.conflicts.length === 0 ? state.current : await family.complete(mergeHeads({
      blocksOf: ({ cid }) => async (block) => await remote.block(CID.parse(cid), block),
      publish: async (openSource, options) => await names.publish('photos', openSource(), options),
      canStream: false
    }, state)).then(({ version }) => version, (error: unknown) => {
      if (!(error instanceof MergeRefusedError)) throw error
    })
    if (current === undefined) return
    const action = this.#action(await family.files(`photos@${current.cid}`, server))
    const { kind, path } = action
    await family.complete(
      names.publish(
        'photos',
        {
          kind: 'edit',
          entries: kind === 'write' ? [{ kind: 'file', path, content: new Blob([action.text]) }] : [],
          remove: kind === 'delete' ? [path] : undefined,
          move: kind === 'rename' ? [{ from: path, to: action.to }] : undefined
        },
        { replaces: [current.cid], share: isPublic }
      )
    )
    if (kind === 'write') this.oracle.acknowledged.add(action.text)
  }

  /** Cuts a server off, or connects it again. A public name stays connected, because only a person may merge its heads. */
  async toggleLink ({ server }: Person): Promise<void> {
    if (this.#settings.isPublic) return
    await (this.isCutOff ? this.#family.reconnect() : this.#family.disconnect(server))
    this.isCutOff = !this.isCutOff
  }
}
