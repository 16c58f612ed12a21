/** Several people with local folders, who run `pinswarm` in this process against the servers of the simulation. */
import { cpSync, existsSync, readdirSync, readFileSync, rmSync, statSync, utimesSync } from 'node:fs'
import { mkdir, rename, rm, writeFile } from 'node:fs/promises'
import { basename, dirname, join, relative } from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { expect, onTestFinished, vi } from 'vitest'
import { revealJobText } from '../../../node/client/name-keys.ts'
import { runClient } from '../../../node/commands/client.ts'
import type { JobMessage } from '../../../node/features/jobs/job.ts'
import { sha256, withChecksum, withoutChecksum } from '../../../node/folders/record/places.ts'
import { createApi } from '../../../src/api/api.ts'
import { openApiOf } from '../../../src/api/openapi-document.ts'
import { backupRoutes } from '../../../src/api/routes/backup.ts'
import { editingRoutes } from '../../../src/api/routes/editing.ts'
import { nameRoutes } from '../../../src/api/routes/names.ts'
import { replicationRoutes } from '../../../src/api/routes/replication.ts'
import { toArray } from '../../../src/base/async/to-array.ts'
import type { NameState } from '../../../src/content/versions/names.ts'
import { gracePeriod } from '../../chaos/content/embedded-ipfs.ts'
import { minute, Script } from '../../chaos/content/scripted.ts'
import type { Member } from '../../chaos/content/workloads/actions.ts'
import { runInProcess, type RunResult } from '../commands/run-in-process.ts'
import { serveApi } from '../http/serve-api.ts'
import { temporaryFolder } from '../temporary-folder.ts'
import { interceptMessages } from './job-messages.ts'

/** The text of each file by its path. The records and the trash of a folder are not among them. */
export type Texts = Readonly<Record<string, string>>

export const textsIn = (folder: string): Texts =>
  Object.fromEntries(
    (existsSync(folder) ? readdirSync(folder, { recursive: true, withFileTypes: true }) : [])
      .filter((entry) => entry.isFile()).map((entry) => join(entry.parentPath, entry.name))
      .filter((path) => !relative(folder, path).split('/').includes('.pinswarm'))
      .map((path) => [relative(folder, path), readFileSync(path, 'utf8')])
  )

/** Copies a folder as a backup program does, with the times of its files and folders. */
export function copyWithTimes (from: string, to: string, ...excluded: readonly string[]): void {
  cpSync(from, to, { recursive: true, preserveTimestamps: true, filter: (path) => !excluded.includes(basename(path)) })
  for (const path of ['', ...readdirSync(to, { recursive: true, encoding: 'utf8' })]) {
    const stats = statSync(join(from, path), { throwIfNoEntry: false })
    if (stats?.isDirectory() === true) utimesSync(join(to, path), stats.atime, stats.mtime)
  }
}

/** Replaces everything in a folder with a backup. The folder keeps its `.pinswarm`, unless the backup has one. */
export function restoreBackup (backup: string, folder: string): void {
  for (const name of readdirSync(folder)) {
    if (name !== '.pinswarm' || existsSync(join(backup, name))) rmSync(join(folder, name), { recursive: true })
  }
  copyWithTimes(backup, folder)
}

/** Returns `count` files, whose texts start with `text`. */
export const numbered = (count: number, prefix: string, text = prefix): Texts =>
  Object.fromEntries(Array.from({ length: count }, (_, at) => [`${prefix}${at}`, `${text} ${at}`]))

/** Makes new files look old enough for the cache of `publish`. */
export function settleFiles (): void {
  const { now } = Date
  vi.spyOn(Date, 'now').mockImplementation(() => now() + 120_000)
}

export class Person {
  folder: string
  readonly env: { readonly XDG_CACHE_HOME: string, readonly XDG_STATE_HOME: string }
  /** The position of the server that this person uses. */
  server: number
  readonly #family: Family

  constructor (family: Family, home: string, server: number) {
    this.#family = family
    this.folder = join(home, 'photos')
    this.env = { XDG_CACHE_HOME: join(home, 'cache'), XDG_STATE_HOME: join(home, 'state') }
    this.server = server
  }

  get files (): Texts {
    return textsIn(this.folder)
  }

  async run (...args: string[]): Promise<RunResult> {
    const host = this.#family.hosts[this.server] ?? ''
    return await this.#family.complete(runInProcess(runClient, ['--host', host, ...args], { env: this.env }))
  }

  /** Runs a command that must succeed, and lets the servers exchange its changes. Returns all of its output. */
  async succeed (...args: string[]): Promise<string> {
    const { code, stdout, stderr } = await this.run(...args)
    expect(code, stderr).toBe(0)
    await this.#family.wait(5000)
    return stdout + stderr
  }

  async publish (...flags: string[]): Promise<string> {
    return await this.succeed('publish', this.folder, '--name', 'photos', ...flags)
  }

  async update (...flags: string[]): Promise<string> {
    return await this.succeed('get', '--update', 'photos', '-o', `${this.folder}/.`, ...flags)
  }

  async sync (...flags: string[]): Promise<string> {
    return await this.succeed('sync', this.folder, ...flags)
  }

  /** Runs a sync that may fail. With `isJob`, it is a later run of a job. */
  async trySync (flags: readonly string[] = [], isJob = false): Promise<RunResult> {
    const run = async () => await this.run('sync', this.folder, ...flags)
    const result = await (isJob ? this.#asJob(run) : run())
    await this.#family.wait(5000)
    return result
  }

  get trash (): readonly string[] {
    return Object.values(textsIn(join(this.folder, '.pinswarm/trash'))).sort()
  }

  /** Runs a publish that may fail. */
  async tryPublish (...flags: string[]): Promise<RunResult> {
    const result = await this.run('publish', this.folder, '--name', 'photos', ...flags)
    await this.#family.wait(5000)
    return result
  }

  async tryUpdate (...flags: string[]): Promise<RunResult> {
    return await this.run('get', '--update', 'photos', '-o', `${this.folder}/.`, ...flags)
  }

  /** Publishes as a later run of a job does. */
  async runJob (...flags: string[]): Promise<RunResult> {
    return await this.#asJob(async () => await this.tryPublish(...flags))
  }

  async #asJob (run: () => Promise<RunResult>): Promise<RunResult> {
    this.#family.listenToJobs()
    Object.assign(this.env, { PINSWARM_JOB: 'repeat', PINSWARM_JOB_INTERVAL: '86400000' })
    const { code, stdout, stderr } = await run().finally(() => Object.assign(this.env, { PINSWARM_JOB: undefined }))
    return { code, stdout: await revealJobText(this.env, stdout), stderr: await revealJobText(this.env, stderr) }
  }

  /** Leaves the folder with what pinswarm 0.6.0 has kept of it. */
  async leaveOnlyOldCache (): Promise<void> {
    for (const path of [this.env.XDG_STATE_HOME, join(this.folder, '.pinswarm')]) {
      await rm(path, { recursive: true, force: true })
    }
    const file = join(this.env.XDG_CACHE_HOME, 'pinswarm/publish', sha256('photos'))
    const text = withoutChecksum(readFileSync(file, 'utf8')) ?? expect.unreachable()
    await writeFile(file, withChecksum(text.replace('"format":3', '"format":2')))
  }

  /** Adds a file to the name without keeping it. */
  async put (path: string, text: string, ...flags: string[]): Promise<string> {
    const source = join(dirname(this.folder), 'upload')
    await writeFile(source, text)
    return await this.succeed('name', 'put', 'photos', source, path, ...flags)
  }

  /** Writes files, and removes the paths whose text is null. */
  async write (files: Readonly<Record<string, string | null>>): Promise<void> {
    for (const [path, text] of Object.entries(files)) {
      await mkdir(dirname(join(this.folder, path)), { recursive: true })
      await (text === null
        ? rm(join(this.folder, path), { recursive: true })
        : writeFile(join(this.folder, path), text))
    }
  }

  async move (from: string, to: string): Promise<void> {
    await mkdir(dirname(join(this.folder, to)), { recursive: true })
    await rename(join(this.folder, from), join(this.folder, to))
  }
}

export class Family {
  readonly script: Script
  readonly hosts: string[] = []
  readonly ports: number[] = []
  #jobMessages: readonly JobMessage[] | undefined

  static async start (servers = 2): Promise<Family> {
    const family = new Family(servers)
    const { cluster } = family.script
    onTestFinished(async () => await cluster.end())
    await cluster.start()
    await family.wait(minute)
    for (const { peer, ipfs } of cluster.members) {
      const routes = [...nameRoutes, ...backupRoutes, ...editingRoutes, ...replicationRoutes(ipfs.replication)]
      const { host, port } = await serveApi(createApi(peer, { routes, describe: openApiOf, clock: cluster.clock }))
      family.hosts.push(host)
      family.ports.push(port)
    }
    return family
  }

  private constructor (peers: number) {
    this.script = new Script({ peers })
  }

  /** Returns the messages that jobs have sent to their server. */
  listenToJobs (): readonly JobMessage[] {
    return this.#jobMessages ??= interceptMessages()
  }

  member (server: number): Member {
    return this.script.cluster.members[server] ?? expect.unreachable()
  }

  async person (server = 0): Promise<Person> {
    return new Person(this, await temporaryFolder(), server)
  }

  /** Advances the simulated clock in small steps, so that no timeout passes while the work waits for real I/O. */
  async complete<T> (work: Promise<T>): Promise<T> {
    const done = work.then(() => true, () => true)
    while (!await Promise.race([done, setTimeout(2, false)])) await this.script.wait(20)
    return await work
  }

  /** Lets simulated time pass. The real timers, which some components use for short delays, run after each second. */
  async wait (ms: number): Promise<void> {
    for (let passed = 0; passed < ms; passed += 1000) {
      await this.script.wait(1000)
      await setTimeout(1)
    }
  }

  async state (server = 0): Promise<NameState> {
    return await this.member(server).peer.names?.get('photos') ?? expect.unreachable('the name does not exist')
  }

  /** Downloads a name or a pin, as a stranger without a base would. */
  async files (target = 'photos', server = 0, ...flags: string[]): Promise<Texts> {
    const folder = join(await temporaryFolder(), 'copy')
    const { code, stderr } = await this.complete(
      runInProcess(runClient, ['--host', this.hosts[server] ?? '', 'get', target, '-o', folder, ...flags])
    )
    expect(code, stderr).toBe(0)
    return textsIn(folder)
  }

  /** Returns the names of the pins that are not versions. */
  async otherPins (): Promise<readonly string[]> {
    const pins = await toArray(this.member(0).peer.pins())
    return pins.map(({ name }) => name).filter((name) => !name.startsWith('pinswarm/')).sort()
  }

  /** Lets retention remove the old versions, and deletes their blocks. */
  async passRetention (): Promise<void> {
    await this.wait(gracePeriod + 4 * minute)
    await this.script.collectGarbage()
  }

  async disconnect (server: number): Promise<void> {
    this.script.cluster.network.partition([this.member(server).id])
    await this.wait(minute)
  }

  async reconnect (): Promise<void> {
    this.script.cluster.network.heal()
    await this.wait(3 * minute)
  }
}

/** Returns two people who both have these files, and publish them with `--merge` and `flags`. */
export async function sharing (files: Texts, { servers = 1, flags = [] as readonly string[] } = {}) {
  const family = await Family.start(servers)
  const [anna, ben] = [await family.person(), await family.person(servers - 1)]
  await anna.write(files)
  await anna.publish('--merge', ...flags)
  await ben.succeed('get', 'photos', '-o', ben.folder)
  await ben.publish('--merge', ...flags)
  return { family, anna, ben }
}

/** Returns two people who both have these files, and sync them with `flags`. */
export async function syncing (files: Texts, { servers = 1, flags = [] as readonly string[] } = {}) {
  settleFiles()
  const family = await Family.start(servers)
  const [anna, ben] = [await family.person(), await family.person(servers - 1)]
  await anna.write(files)
  for (const person of [anna, ben]) await person.sync('--name', 'photos', ...flags)
  return { family, anna, ben }
}
