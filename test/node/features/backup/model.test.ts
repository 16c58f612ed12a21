/** Runs seeded sequences of commands, and checks each restore and each verification against a model. */
import { CID } from 'multiformats/cid'
import { readdir, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { toArray } from '../../../../src/base/async/to-array.ts'
import type { NameState } from '../../../../src/content/versions/names.ts'
import { expendableVersions } from '../../../../src/content/versions/retention.ts'
import { RandomSource } from '../../../chaos/simulation/scenario.ts'
import { testCid } from '../../../contract/values.ts'
import { publisher } from '../../commands/ctl/publish/publisher.ts'
import { temporaryFolder } from '../../temporary-folder.ts'

const names = ['a', 'b']

/** What the cluster had when a snapshot was saved: its names, and the text of each version by its argument. */
interface Snapshot {
  readonly states: ReadonlyMap<string, NameState>
  readonly texts: ReadonlyMap<string, string>
}

/** Lists the versions that retention would never remove. */
function keptOf (state: NameState): readonly string[] {
  const expendable = expendableVersions(state, { now: Infinity, replacedFor: () => Infinity, delay: 0 })
  return state.versions.filter((each) => !expendable.some(({ version }) => version === each)).map(({ cid }) => cid)
}

class Run {
  readonly #dice: RandomSource
  readonly #backup: string
  readonly #snapshots = new Map<number, Snapshot>()
  /** The text of each content that was published, by CID. */
  readonly #texts = new Map<string, string>()
  #server: Awaited<ReturnType<typeof publisher>>

  constructor (dice: RandomSource, backup: string, server: Awaited<ReturnType<typeof publisher>>) {
    this.#dice = dice
    this.#backup = backup
    this.#server = server
  }

  async publish (): Promise<void> {
    const { write, succeed, folder, state } = this.#server
    const [name, text] = [this.#dice.of(names), `text ${this.#dice.below(6)}`]
    await write({ 'sub/page': text, 'same': 'same' })
    const flags = (await state(name))?.current.shared === true ? ['--share'] : []
    this.#texts.set((await succeed('publish', folder, '-n', name, '-q', '--keep', '2', ...flags)).trim(), text)
  }

  async changeName (): Promise<void> {
    const state = await this.#server.state(this.#dice.of(names))
    if (state === undefined) return
    const { name, current, versions } = state
    if (current.shared && this.#dice.chance(0.3)) {
      const changed = await this.#server.names.unshare(name)
      // The tracker checks the changed pins again, which needs the server's clock to run.
      return await this.#server.cluster.pinnedOn(1, ...changed.map(({ cid }) => CID.parse(cid)))
    }
    const { cid } = this.#dice.of(versions)
    await this.#server.succeed(
      'name',
      ...this.#dice.of([
        ['rollback', name, cid, ...current.shared ? ['--share'] : []],
        ['rollback', name, current.cid, '--share'],
        ['rm', name, cid],
        ['rm', name, current.cid],
        ['rm', '--yes', name]
      ])
    )
  }

  async backUp (): Promise<void> {
    const { run, peer } = this.#server
    const states = await this.#states()
    if (states.size === 0) return
    // No machine has the content of this pin, so it is listed but never copied.
    const absent = this.#dice.chance(0.2) ? await peer.pin(testCid(9), { name: 'absent' }) : undefined
    const { code, stdout, stderr } = await run('--enc', 'json', 'backup', this.#backup, '--search-timeout', '500ms')
    expect(code, stderr).toBe(absent === undefined ? 0 : 1)
    if (absent !== undefined) await peer.unpin(absent.cid)
    const versions = [...states.values()].flatMap((state) => state.versions)
    const texts = new Map(
      versions.map(({ name, cid, content }) => [`/name/${name}@${cid}`, this.#texts.get(content) ?? ''])
    )
    this.#snapshots.set((JSON.parse(stdout) as { snapshot: number }).snapshot, { states, texts })
  }

  async restore (): Promise<void> {
    if (this.#snapshots.size === 0) return
    const { run, peer } = this.#server
    const [number, saved] = this.#dice.of([...this.#snapshots])
    const version = this.#dice.chance(0.3)
      ? this.#dice.of([...saved.states.values()].flatMap(({ versions }) => versions))
      : undefined
    const [before, pins] = [await this.#states(), await toArray(peer.pins())]
    const { code } = await run(
      'restore',
      this.#backup,
      '--snapshot',
      `${number}`,
      ...version === undefined ? names.filter((name) => saved.states.has(name)) : [version.cid]
    )
    expect(await toArray(peer.pins())).toEqual(expect.arrayContaining(pins))
    const after = await this.#states()
    for (const [name, state] of after) {
      const old = before.get(name)
      if (old === undefined) {
        expect(state.current).toEqual({ ...version ?? saved.states.get(name)?.current, shared: false })
        continue
      }
      expect(state.current).toEqual(old.current)
      expect(state.conflicts).toEqual(expect.arrayContaining([...old.conflicts]))
      expect(keptOf(state)).toEqual(expect.arrayContaining([...keptOf(old)]))
    }
    if (code !== 0) return expect(await this.#isReadable(number, saved)).toBe(false)
    for (const [name, { versions }] of version === undefined ? saved.states : []) {
      if (!before.has(name)) expect(after.get(name)?.versions).toHaveLength(versions.length)
    }
  }

  async rebuild (): Promise<void> {
    this.#server = await publisher({ hasRealClock: true })
  }

  async damage (): Promise<void> {
    const blocks = join(this.#backup, 'blocks')
    const cars = (await readdir(blocks).catch(() => [])).filter((name) => name.endsWith('.car'))
    if (cars.length === 0) return
    const car = join(blocks, this.#dice.of(cars))
    await rm(car)
    if (this.#dice.chance(0.7)) await rm(car.replace(/car$/, 'index'))
    await this.verify()
  }

  async verify (): Promise<void> {
    if (this.#snapshots.size === 0) return
    let isReadable = true
    for (const [number, saved] of this.#snapshots) isReadable &&= await this.#isReadable(number, saved)
    const { code, stderr } = await this.#server.run('backup', '--verify', this.#backup)
    expect(code, stderr).toBe(isReadable ? 0 : 4)
  }

  /** Reads every block of a snapshot's versions: their files, and the record that a restore needs too. */
  async #isReadable (number: number, { texts }: Snapshot): Promise<boolean> {
    const paths = [...texts.keys()].flatMap((version) => [`${version}/sub/page`, `${version}/same`])
    const read = async (...args: string[]) =>
      await this.#server.run('cat', '--backup', this.#backup, '--snapshot', `${number}`, ...args)
    const { code, stdout } = await read(...paths)
    if (code === 0) expect(stdout).toBe(Array.from(texts.values(), (text) => `${text}same`).join(''))
    return code === 0
      && (await read(...Array.from(texts.keys(), (version) => `${version.replace(/.*@/, '')}/record.json`))).code === 0
  }

  async #states (): Promise<ReadonlyMap<string, NameState>> {
    const states = await Promise.all(names.map(async (name) => await this.#server.state(name)))
    return new Map(states.flatMap((state) => state === undefined ? [] : [[state.name, state]]))
  }
}

const weights = { publish: 8, changeName: 7, backUp: 5, restore: 7, verify: 1, rebuild: 1, damage: 1 } as const
const steps = Object.entries(weights).flatMap(([step, weight]) =>
  Array.from({ length: weight }, () => step as keyof typeof weights)
)

it.for(Array.from({ length: 12 }, (_, at) => at + 1))('restores and verifies as the model says, with seed %i', {
  timeout: 120_000
}, async (seed) => {
  const dice = new RandomSource(seed)
  const run = new Run(dice, await temporaryFolder(), await publisher({ hasRealClock: true }))
  for (let count = 0; count < 50; count++) await run[dice.of(steps)]()
  await run.verify()
})
