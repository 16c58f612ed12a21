/** One seed: rounds of random concurrent operations under faults, with a check of all promises after each. */
import { RandomSource } from '../../../../chaos/simulation/scenario.ts'
import { aliasesOf, packAsBlock, type TestBlock, testBlock } from './blocks.ts'
import { crashes } from './machine.ts'
import { faultsOf } from './sweep.ts'
import { simulate, type World } from './world.ts'

/** A seed uses only a few of these, because the model is stricter while fewer things go wrong. */
const features = ['errors', 'crashes', 'stops', 'bits', 'files', 'index', 'disks', 'full', 'limit', 'backups'] as const
type Feature = typeof features[number]
type Step = () => unknown

function operationsOf (world: World, blocks: readonly TestBlock[]): readonly Step[] {
  const { dice, clock } = world.machine
  const few = () => [...new Set([dice.of(blocks), dice.of(blocks), dice.of(blocks)])].slice(dice.below(2))
  const add: Step = () => world.add(few().map((block) => dice.of(aliasesOf(block))), { sync: dice.chance(0.7) })
  const read: Step = () =>
    Promise.all(few().map((block) => world.read(dice.of(aliasesOf(block)), dice.of(['get', 'getServed']))))
  const remove: Step = () => world.delete(few(), { erase: dice.chance(0.2) })
  const maintain: Step = () => world.run(dice.of(['audit', 'compact', 'compact', 'maintain', 'maintain', 'diskFree']))
  const wait: Step = () => clock.sleep(dice.below(1200))
  return [add, add, add, add, read, read, remove, remove, maintain, maintain, wait, () => world.checkPins()]
}

/** Returns the faults that happen while operations run. */
function eventsOf (world: World): Partial<Record<Feature, Step>> {
  const { machine, machine: { dice, fs } } = world
  return {
    crashes: () => machine.crash(dice.of(crashes)),
    stops: async () => {
      world.disturb()
      await machine.stop()
    },
    bits: () => {
      if (world.packs().length === 0) return
      const [path, file] = dice.of(world.packs())
      const bit = dice.below(8 * file.bytes.length)
      world.damage(`flip a bit of byte ${bit >> 3} of ${path}`, () => file.flipBit(bit))
    },
    index: () => world.damage('flip a bit of the index', () => machine.index.flipBit()),
    disks: async () => {
      const device = dice.of(fs.devices)
      world.disturb()
      if (dice.chance(0.3)) {
        machine.disks = machine.disks.map((disk) => ({ ...disk, isDraining: disk.folder === device.root }))
        await world.attempt(`drain ${device.root}`, async (store) => await store.setDisks(machine.disks))
      } else {
        machine.note(`${device.isAttached ? 'detach' : 'attach'} ${device.root}`)
        if (device.isAttached) device.detach()
        else device.isAttached = true
      }
    },
    full: () => {
      const device = dice.of(fs.devices)
      machine.note(`fill ${device.root}`)
      world.disturb()
      device.foreignBytes += device.free - dice.of([0, 50, 500])
    }
  }
}

/** Returns the faults that happen between rounds. */
function interludesOf (world: World): Partial<Record<Feature, Step>> {
  const { machine, machine: { dice, fs, index } } = world
  let oldIndex = index.backUp()
  let oldPacks: ReadonlyMap<string, Uint8Array> | undefined
  return {
    index: async () => {
      const replacement = oldIndex
      oldIndex = index.backUp()
      await world.replaceIndex(replacement)
    },
    files: async () => {
      await machine.stop()
      if (world.packs().length === 0) return
      const [path, file] = dice.of(world.packs())
      if (dice.chance(0.5)) world.damage(`delete ${path}`, () => fs.deviceOf(path).files.delete(path))
      else world.damage(`truncate ${path}`, () => file.truncate(dice.below(file.bytes.length)))
    },
    backups: async () => {
      await machine.stop()
      const [device, backup] = [machine.device(0), oldPacks]
      oldPacks = device.backUp()
      world.mayHaveUnclaimed = true
      if (backup !== undefined) world.damage('restore other packs', () => device.restore(backup))
    }
  }
}

export async function runSeed (seed: number): Promise<readonly string[]> {
  const setup = new RandomSource(~seed)
  const used = features.filter(() => setup.chance(0.25))
  const count = setup.of([4, 8, 16])
  const blocks = await Promise.all([
    packAsBlock('pack'),
    ...Array.from({ length: count }, (_, at) => testBlock(`b${at}`, setup.between(10, 200), at === 0 ? seed : 0))
  ])
  const disks = used.includes('disks') ? [40_000, 40_000] : [used.includes('full') ? 40_000 : Infinity]
  const total = blocks.reduce((sum, { bytes }) => sum + bytes.length, 0)
  const storageMax = used.includes('limit') ? total + 400 : setup.of([20_000, 60_000])
  return await simulate({ seed, disks, storageMax, hasDelays: true }, async (world) => {
    const { machine, machine: { dice } } = world
    machine.note(`seed ${seed}: ${used.join() || 'no faults'}`)
    const select = (steps: Partial<Record<Feature, Step>>) => used.flatMap((name) => steps[name] ?? [])
    const [events, interludes] = [select(eventsOf(world)), select(interludesOf(world))]
    const operations = operationsOf(world, blocks)
    const client = async (): Promise<void> => {
      for (let step = 0; step < 8; step++) await dice.of(events.length > 0 && dice.chance(0.1) ? events : operations)()
    }
    for (let round = 0; round < 4; round++) {
      // Each seed mixes entries with and without a checksum: by the size of the block, or by the start that wrote them.
      machine.minChecksumSize = round === 0 ? 100 : dice.of([0, 100, Infinity])
      if (interludes.length > 0) await dice.of(interludes)()
      const rate = used.includes('errors') ? dice.of([0.005, 0.02, 0.1]) : 0
      machine.inject = (call) => dice.chance(rate) ? dice.of(faultsOf(call)) : undefined
      await Promise.all(Array.from({ length: dice.between(1, 4) }, client))
      machine.inject = () => undefined
      for (const device of machine.fs.devices) Object.assign(device, { isAttached: true, foreignBytes: 0 })
      await world.verify()
      // If the store did not notice the absence of a disk, the next write to its open pack fails.
      if (used.includes('disks')) await machine.stop()
    }
    await world.finish()
  })
}
