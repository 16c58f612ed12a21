/**
 * Three folders, their jobs and a dashboard change a name, while servers are cut off, retention runs, and folders have
 * accidents. The name is private, public or encrypted. `FOLDER_SEEDS=1-50` selects other seeds.
 */
import { writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { afterEach, expect, it, onTestFailed, vi } from 'vitest'
import type * as diskFiles from '../../../node/folders/disk/files.ts'
import { generateKey } from '../../../src/content/encryption/age.ts'
import { RandomSource } from '../../chaos/simulation/scenario.ts'
import { temporaryFolder } from '../temporary-folder.ts'
import { Family, settleFiles } from './family.ts'
import { Model, type Settings } from './model.ts'
import { caseless } from './simulated-disk.ts'

vi.mock('../../../node/folders/disk/flush.ts', async () => await import('./simulated-disk.ts'))
vi.mock('../../../node/folders/disk/files.ts', async (original) => {
  const [actual, { resolveCase }] = [await original<typeof diskFiles>(), await import('./simulated-disk.ts')]
  return { ...actual, onDisk: (path: string) => actual.onDisk(resolveCase(path)) }
})

afterEach(() => void vi.restoreAllMocks())

const [firstSeed = 1, lastSeed = firstSeed] = (process.env['FOLDER_SEEDS'] ?? '1-6').split('-').map(Number)
const seeds = Array.from({ length: lastSeed - firstSeed + 1 }, (_, at) => firstSeed + at)

async function settingsOf (seed: number): Promise<Settings> {
  if (seed % 3 !== 2) return { isPublic: seed % 3 === 1, remembered: ['--merge'], keys: [] }
  const [{ identity, recipient }, file] = [await generateKey(), join(await temporaryFolder(), 'key')]
  writeFileSync(file, identity)
  return { isPublic: false, remembered: ['--merge', '--encrypt-to', recipient], keys: ['--identity', file] }
}

it.each(seeds)('loses and exposes nothing, and converges (seed %i)', { timeout: 180_000 }, async (seed) => {
  const [dice, family] = [new RandomSource(seed), await Family.start(3)]
  if (seed % 2 === 0) settleFiles()
  const model = new Model(family, dice, await settingsOf(seed))
  onTestFailed(() => void process.stderr.write(`Seed ${seed}:\n${model.trace.join('\n')}\n`))
  const people = [await family.person(0), await family.person(1), await family.person(2)] as const
  people[2].folder = join(dirname(people[2].folder), caseless)
  for (const [at, person] of people.entries()) {
    await person.write({ [`own-${at}`]: `own ${at}`, 'drafts/plan': 'secret' })
    await model.join(person, '--keep', '2', `--preserve-mtime=${seed % 5 === 0}`)
  }
  for (let step = 0; step < 70; step++) {
    const person = dice.of(people)
    const action = dice.weighted(
      ['edit', 20],
      ['publish', 10],
      ['runJob', 4],
      ['update', 8],
      ['useDashboard', 4],
      ['toggleLink', 4],
      ['renameFolder', 2],
      ['relocate', 2],
      ['restore', 2],
      ['forget', 2],
      ['cutPower', 2],
      ['draft', 1],
      ['retention', 1]
    )
    model.trace.push(`Step ${step}: ${action} by person ${person.server}`)
    await (action === 'retention' ? family.passRetention() : model[action](person))
    await family.wait(5000)
    if (!model.isCutOff) model.oracle.checkHeads(await model.heads())
  }
  await family.reconnect()
  for (const person of people) await model.publish(person)
  for (const person of people) await model.update(person)
  const [{ current }, heads] = [await family.state(), await model.heads()]
  model.oracle.checkHeads(heads)
  for (const person of people) {
    const { files } = person
    await model.update(person)
    await model.publish(person)
    expect(person.files).toEqual(files)
  }
  expect([people[0].files, people[1].files]).toMatchObject([...heads, ...heads])
  expect((await family.state()).current).toEqual(current)
})
