/** Syncs on a simulated disk, which can kill the sync. `SYNC_SEEDS=1-50` selects other seeds. */
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, expect, it, onTestFailed, vi } from 'vitest'
import type * as diskFiles from '../../../../node/folders/disk/files.ts'
import type * as durable from '../../../../node/system/durable-write.ts'
import { generateKey } from '../../../../src/content/encryption/age.ts'
import { RandomSource } from '../../../chaos/simulation/scenario.ts'
import { temporaryFolder } from '../../temporary-folder.ts'
import { Family, settleFiles, syncing } from '../family.ts'
import { power } from '../simulated-disk.ts'
import { SyncModel } from './model.ts'

vi.mock('../../../../node/folders/disk/flush.ts', async () => await import('../simulated-disk.ts'))
vi.mock('../../../../node/folders/disk/files.ts', async (original) => {
  const [actual, { access }] = [await original<typeof diskFiles>(), await import('../simulated-disk.ts')]
  return { ...actual, onDisk: (path: string) => actual.onDisk(access(path)) }
})

vi.mock('../../../../node/system/durable-write.ts', async (original) => {
  const [actual, { access }] = [await original<typeof durable>(), await import('../simulated-disk.ts')]
  const writeDurable: typeof actual.writeDurable = async (path, ...rest) =>
    await actual.writeDurable(access(path), ...rest)
  return { ...actual, writeDurable }
})

afterEach(() => void vi.restoreAllMocks())

const [firstSeed = 1, lastSeed = firstSeed] = (process.env['SYNC_SEEDS'] ?? '1-3').split('-').map(Number)
const seeds = Array.from({ length: lastSeed - firstSeed + 1 }, (_, at) => firstSeed + at)

async function keyFile (): Promise<string> {
  const file = join(await temporaryFolder(), 'key')
  writeFileSync(file, (await generateKey()).identity)
  return file
}

it.each(seeds)('three people on two servers converge, and lose nothing (seed %i)', async (seed) => {
  const [dice, family] = [new RandomSource(seed), await Family.start(2)]
  settleFiles()
  const people = [await family.person(0), await family.person(0), await family.person(1)] as const
  const identity = seed % 3 === 2 ? [await keyFile()] : []
  const model = new SyncModel(family, people, dice, { identity, keep: 2, preserveMtime: seed % 3 === 0 })
  onTestFailed(() => void process.stderr.write(`Seed ${seed}:\n${model.trace.join('\n')}\n`))
  for (const person of people) {
    mkdirSync(person.folder)
    await model.edit(person)
    await model.sync(person)
  }
  for (let step = 0; step < 100; step++) {
    const person = dice.of(people)
    const action = dice.weighted(
      ['edit', 40],
      ['sync', 18],
      ['kill', 14],
      ['toggleLink', 7],
      ['meet', 1],
      ['retention', 1]
    )
    model.trace.push(`Step ${step}: ${action} by person ${people.indexOf(person)}`)
    await (action === 'retention' ? family.passRetention() : model[action](person))
  }
  await model.meet(people[0])
  expect(await family.files('photos', 1, ...identity.flatMap((file) => ['-i', file]))).toEqual(people[0].files)
  expect(model.kills).toBeGreaterThan(0)
})

it('continues after a kill at any point, without copies or returning files', async () => {
  const flags = ['--identity', await keyFile()]
  const { family, anna, ben } = await syncing({ 'a/moved': 'moved', changed: '0', stays: 'stays' }, { flags })
  for (let round = 1;; round++) {
    await (round % 2 === 1 ? anna.move('a', 'b') : anna.move('b', 'a'))
    await anna.write({
      changed: `${round}`,
      [`new ${round}`]: `new ${round}`,
      ...round > 1 && { [`new ${round - 1}`]: null }
    })
    await anna.sync()
    power.fuse = 4 * round
    const { code } = await ben.trySync().finally(() => Object.assign(power, { isOff: false, fuse: Infinity }))
    await anna.write({ changed: `${round} again` })
    await anna.sync()
    const { current } = await family.state()
    await ben.sync()
    expect([round, ben.files, (await family.state()).current]).toEqual([round, anna.files, current])
    if (code === 0 && round > 5) return
  }
})
