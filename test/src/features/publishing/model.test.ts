/**
 * Runs three servers through publishes, partitions, wrong clocks, removals and restores. Some publishes turn on encryption. The model records what each
 * version has really seen, and when it was really replaced. It uses neither `seen` nor the servers' clocks.
 */
import { expect, it } from 'vitest'
import { shuffled } from '../../../../src/base/collections/shuffle.ts'
import {
  day,
  headsOf,
  isPlaintext,
  replaces,
  settingsOf,
  stateOf,
  successorOf
} from '../../../../src/content/versions/history.ts'
import type { NameVersion } from '../../../../src/content/versions/names.ts'
import { isEncrypted } from '../../../../src/content/versions/recipients.ts'
import { expendableVersions } from '../../../../src/content/versions/retention.ts'
import { RandomSource } from '../../../chaos/simulation/scenario.ts'
import { sampleRecord } from '../../content/versions/versions.ts'

const hour = 3_600_000
const year = 8760 * hour
const start = 50 * year
const rules = { successorOf, expendableVersions }

/** A replica of the pinset, in which a removal cancels only the additions that it has seen. */
class Server {
  readonly additions = new Set<{ readonly version: NameVersion }>()
  readonly removals = new Set<object>()
  readonly written: NameVersion[] = []
  replacedAt = new Map<NameVersion, number>()
  skew = 0

  get versions (): readonly NameVersion[] {
    return [...new Set([...this.additions].filter((each) => !this.removals.has(each)).map(({ version }) => version))]
  }

  remove (version: NameVersion): void {
    for (const each of this.additions) if (each.version === version) this.removals.add(each)
  }

  receive ({ additions, removals }: Server): void {
    for (const each of additions) this.additions.add(each)
    for (const each of removals) this.removals.add(each)
  }
}

class Model {
  readonly #rules: typeof rules
  readonly #dice: RandomSource
  readonly #servers = [new Server(), new Server(), new Server()]
  readonly #ancestors = new Map<NameVersion, ReadonlySet<NameVersion>>()
  readonly #replacedAt = new Map<NameVersion, number>()
  #now = start

  constructor (seed: number, tested: typeof rules) {
    this.#dice = new RandomSource(seed)
    this.#rules = tested
  }

  run (): void {
    const dice = this.#dice
    for (let step = 0; step < 80; step++) {
      const server = dice.of(this.#servers)
      const action = dice.weighted(
        ['publish', 8],
        ['sync', 4],
        ['prune', 8],
        ['skew', 2],
        ['remove', 2],
        ['restore', 1]
      )
      if (action === 'publish' || server.versions.length === 0) this.#publish(server)
      else if (action === 'sync') server.receive(dice.of(this.#servers))
      else if (action === 'prune') this.#prune(server)
      else if (action === 'skew') server.skew = dice.of([0, 0, -40 * year, 20 * year])
      else if (action === 'remove') server.remove(dice.of(this.#heads(server)))
      else server.additions.add({ version: dice.of([...this.#ancestors.keys()]) })
      this.#checkHeads(server)
      this.#now += dice.of([0, 1000, hour, 5 * hour])
    }
    for (const server of this.#servers) this.#checkProgress(server)
  }

  #heads ({ versions }: Server): readonly NameVersion[] {
    return versions.filter((version) => !versions.some((other) => this.#ancestors.get(other)?.has(version)))
  }

  #publish (server: Server): void {
    const dice = this.#dice
    const state = stateOf(server.versions)
    const version: NameVersion = {
      ...sampleRecord,
      ...settingsOf(state),
      ...(state === undefined || dice.chance(0.2))
        && { keep: dice.between(1, 3), keepFor: dice.of([0, 24 * hour]), keepDaily: dice.of([0, 2]) },
      ...this.#rules.successorOf(state, this.#now + server.skew, server.written.at(-1)?.number),
      recipientsHash: isEncrypted(state) || dice.chance(0.02) ? 'hash' : undefined,
      cid: `version ${this.#ancestors.size}`,
      content: `content ${dice.below(6)}`,
      author: `${this.#servers.indexOf(server)}`,
      shared: false
    }
    // Seeing a version includes the versions that its author wrote earlier, even if they were removed in between.
    const ancestors = new Set(server.versions.flatMap((known) => {
      const { written = [] } = this.#servers[Number(known.author)] ?? {}
      return [...written.slice(0, written.indexOf(known) + 1), ...this.#ancestors.get(known) ?? []]
    }))
    // Plaintext never replaces an encrypted version, even one that its author wrote before the name was removed.
    for (const each of ancestors) if (isPlaintext(version) && !isPlaintext(each)) ancestors.delete(each)
    for (const each of ancestors) if (!this.#replacedAt.has(each)) this.#replacedAt.set(each, this.#now)
    this.#ancestors.set(version, ancestors)
    server.written.push(version)
    server.additions.add({ version })
    check(stateOf(server.versions)?.current === version, 'a new version is not current')
  }

  #checkHeads (server: Server): void {
    const cids = (versions: readonly NameVersion[]): string[] => versions.map(({ cid }) => cid)
    const heads = cids(headsOf(stateOf(server.versions)))
    const reordered = cids(headsOf(stateOf(shuffled(server.versions, this.#dice.number))))
    check(heads.join() === reordered.join(), 'equal pinsets have different heads')
    const { current = sampleRecord } = stateOf(server.versions) ?? {}
    check(isPlaintext(current) === server.versions.every(isPlaintext), 'plaintext is current in an encrypted name')
    check(heads.sort().join() === cids(this.#heads(server)).sort().join(), 'the heads are wrong')
  }

  #prune (server: Server): void {
    const [state, heads, now] = [stateOf(server.versions), this.#heads(server), this.#now]
    if (state === undefined) return
    const replaced = server.versions.filter((version) => !heads.includes(version))
    server.replacedAt = new Map(replaced.map((version) => [version, server.replacedAt.get(version) ?? now]))
    const replacedFor = (version: NameVersion): number => now - (server.replacedAt.get(version) ?? now)
    const keepFor = Math.max(...heads.map((head) => head.keepFor))
    const contents = [...new Set(state.versions.map(({ content }) => content))]
    const kept = contents.slice(0, Math.max(...heads.map(({ keep }) => keep)))
    const dayOf = ({ time, number }: NameVersion): number => Math.floor((time ?? number) / day)
    const days = [...new Set(state.versions.map(dayOf).filter((each) => each * day <= now))].sort((one, other) =>
      other - one
    )
    const daily = days.slice(0, Math.max(...heads.map(({ keepDaily = 0 }) => keepDaily)))
      .map((each) => state.versions.find((version) => dayOf(version) === each))
    const expendable = this.#rules.expendableVersions(state, { now, replacedFor, delay: hour })
    for (const { version } of expendable) check(!heads.includes(version), 'retention removed a head')
    for (const { version } of expendable) {
      const age = now - (this.#replacedAt.get(version) ?? now)
      check(age >= hour, 'retention did not wait')
      // Nothing shows that a clock is behind if it was already behind for the replaced version.
      check(age >= keepFor || version.number < start, 'retention ignored keepFor')
      check(!daily.includes(version), 'retention ignored keepDaily')
      server.remove(version)
    }
    check(kept.every((each) => server.versions.some(({ content }) => content === each)), 'retention ignored keep')
    check(this.#heads(server).length === heads.length, 'retention created a conflict')
  }

  #checkProgress (server: Server): void {
    this.#publish(server)
    this.#prune(server)
    this.#now += 49 * hour
    this.#prune(server)
    const { keep, keepDaily = 0 } = settingsOf(stateOf(server.versions))
    // After wrong clocks, the newest days by position and by date differ, and a day can have a second last version.
    check(server.versions.length <= keep + 3 * keepDaily, 'retention has stopped')
  }
}

function check (isTrue: boolean, violation: string): void {
  if (!isTrue) throw new Error(violation)
}

/** Returns the first seed of each violation. */
function violations (planted: Partial<typeof rules>, seeds: number): Record<string, number> {
  const found: Record<string, number> = {}
  for (let seed = 1; seed <= seeds; seed++) {
    try {
      new Model(seed, { ...rules, ...planted }).run()
    } catch (error) {
      found[(error as Error).message] ??= seed
    }
  }
  return found
}

it('keeps the heads, the newest contents and recently replaced versions, and removes the rest', () => {
  expect(violations({}, 200)).toEqual({})
})

it.for<{ mistake: string, violation: string } & Partial<typeof rules>>([{
  mistake: 'keep the newest N',
  violation: 'retention removed a head',
  expendableVersions: ({ versions, current }) => versions.slice(current.keep).map((version) => ({ version }))
}, {
  mistake: 'number a version by the known versions alone',
  violation: 'the heads are wrong',
  successorOf: (state, now) => successorOf(state, now)
}, {
  mistake: 'keep no daily versions',
  violation: 'retention ignored keepDaily',
  expendableVersions: (state, times) => expendableVersions(state, times, { ...settingsOf(state), keepDaily: 0 })
}, {
  mistake: 'wait for a number in the future',
  violation: 'retention has stopped',
  expendableVersions: (state, times) =>
    expendableVersions(state, times).filter(({ version }) =>
      state.versions.some((newer) => replaces(newer, version) && newer.number <= times.now)
    )
}])('finds the mistake "$mistake"', ({ violation, ...planted }) => {
  expect(violations(planted, 60)).toHaveProperty([violation])
})
