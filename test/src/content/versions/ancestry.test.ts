/** Compares the ancestry of versions with the true graph, in seeded histories of several servers. */
import { expect, it } from 'vitest'
import {
  ancestryOf,
  descendsFrom,
  markOf,
  maxLines,
  type VersionMark
} from '../../../../src/content/versions/ancestry.ts'
import { headsOf, stateOf, successorOf } from '../../../../src/content/versions/history.ts'
import type { NameVersion } from '../../../../src/content/versions/names.ts'
import { versionOf } from '../../../../src/content/versions/record.ts'
import { seeded } from '../../cluster/test-cluster.ts'
import { sampleRecord, versionPin } from './versions.ts'

interface Written extends NameVersion {
  readonly ancestors: ReadonlySet<Written>
  readonly replaced: ReadonlySet<Written>
}

/** Returns how often the ancestry could not tell. Servers restart with the probability `restarts` in each step. */
function simulate (seed: number, restarts: number): number {
  const random = seeded(seed)
  const pick = <T>(items: readonly T[]): T => items[Math.floor(random() * items.length)] ?? expect.unreachable()
  const servers = ['a', 'b', 'c'].map((author) => ({
    author,
    kept: [] as Written[],
    last: undefined as VersionMark | undefined
  }))
  const [all, backups] = [[] as Written[], [[] as Written[]]]
  let unknown = 0
  for (let number = 1; number < 150; number++) {
    const [server, action] = [pick(servers), random()]
    const heads = headsOf(stateOf(server.kept)) as readonly Written[]
    if (random() < restarts) server.last = undefined
    if (action < 0.25) server.kept = [...new Set([...server.kept, ...pick(servers).kept])]
    else if (action < 0.4) server.kept = server.kept.filter((each) => heads.includes(each) || random() < 0.3)
    else if (action < 0.45) server.kept = pick(backups)
    else if (action < 0.5) backups.push(server.kept)
    else {
      const parents = heads.length > 1 && action < 0.6 ? [pick(heads)] : heads
      const own = { ...sampleRecord, ...successorOf(stateOf(server.kept), number), author: server.author }
      const version: Written = {
        ...own,
        cid: String(number),
        shared: false,
        ancestry: ancestryOf(own, { replaced: server.kept, parents, last: server.last }),
        ancestors: new Set(parents.flatMap((each) => [each, ...each.ancestors])),
        replaced: new Set(server.kept.flatMap((each) => [each, ...each.replaced]))
      }
      expect(Object.keys({ ...version.ancestry?.ancestors, ...version.ancestry?.discarded }).length)
        .toBeLessThanOrEqual(maxLines)
      server.kept = [...server.kept, version]
      server.last = markOf(version)
      all.push(version)
    }
    const state = stateOf(server.kept)
    const now = headsOf(state) as readonly Written[]
    const isExact = server.kept.every(({ ancestry }) => ancestry?.since === 0)
    if (isExact) {
      expect(new Set(now)).toEqual(
        new Set(server.kept.filter((each) => !server.kept.some(({ replaced }) => replaced.has(each))))
      )
    }
    for (const each of state === undefined ? [] : all) {
      const found = state && descendsFrom(state, markOf(each))
      if (found === undefined) unknown++
      // Beyond the ancestry, a version that is still kept counts as proof, and a restore can hide an ancestor.
      else if (isExact || (found && !server.kept.includes(each))) {
        expect(found, `seed ${seed}`).toBe(now.some((head) => head === each || head.ancestors.has(each)))
      }
    }
  }
  return unknown
}

it('is exact after retention, restores, recreations and rollbacks', () => {
  for (let seed = 1; seed <= 15; seed++) expect(simulate(seed, 0.02)).toBe(0)
})

it('stays small if servers often restart, and then does not guess', () => {
  expect(Math.max(...Array.from({ length: 15 }, (_, seed) => simulate(seed, 1)))).toBeGreaterThan(0)
})

it('cannot tell for a removed version once a server up to 0.7.0 has written a later one', () => {
  const version = { ...sampleRecord, cid: 'old', shared: false }
  const state = stateOf([version]) ?? expect.unreachable()
  expect([900, 1001].map((number) => descendsFrom(state, { author: 'b', number, line: 'x' }))).toEqual([
    undefined,
    false
  ])
})

it('is stored in the record, which stays valid if it is malformed', () => {
  const fields = { ancestry: { line: 'x', ancestors: { y: 5 }, discarded: { z: 7 }, since: 1 }, merges: true }
  expect(versionOf(versionPin(fields))).toMatchObject(fields)
  const malformed = versionOf(versionPin(fields, (text) => text.replace('"y":5', '"y":"5"')))
  expect([malformed?.number, malformed?.ancestry]).toEqual([sampleRecord.number, undefined])
})
