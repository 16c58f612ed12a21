/** Repeats a script with every fault at each of its system calls. */
import assert from 'node:assert/strict'
import { basename } from 'node:path'
import { isCounterName } from '../../../../../node/ipfs/disks/counter.ts'
import { errorText } from '../../../../../src/base/component.ts'
import { testBlocks } from './blocks.ts'
import { crashes, type Injection, type MachineOptions } from './machine.ts'
import type { Call } from './system-calls.ts'
import { simulate, type World } from './world.ts'

/** A crash before a call that changes nothing leaves the same state as one before the next change. */
export function faultsOf ({ name }: Call): readonly Injection[] {
  if (name === 'write') return [...crashes, 'EIO', 'ENOSPC', 'short']
  if (name === 'read') return ['EIO', 'short', 'wrong']
  if (name === 'open' || name === 'list') return ['EIO', 'EMFILE']
  return ['size', 'space', 'close', 'index read'].includes(name) ? ['EIO'] : [...crashes, 'EIO', 'ENOSPC']
}

const isCounter = (path: string): boolean => isCounterName(basename(path))

/** Injects one fault at the next call with this name, apart from those that advance a counter. */
export function failNext ({ machine }: World, name: string, injection: Injection): void {
  let isCounting = false
  machine.inject = (call) => {
    if (call.name === 'create' || call.name === 'unlink') isCounting = call.name === 'create' && isCounter(call.path)
    if (call.name !== name || isCounter(call.path) || (isCounting && name === 'syncFolder')) return undefined
    machine.inject = () => undefined
    return injection
  }
}

interface Sweep extends MachineOptions {
  readonly prepare?: (world: World) => Promise<unknown>
  /** The part that receives the faults. After a crash, its next operation starts the store again. */
  readonly script: (world: World) => Promise<unknown>
}

const blocks = await testBlocks('b', 8)
const some = (...numbers: readonly number[]) => blocks.filter((_, number) => numbers.includes(number))

/** Leaves one pack that is all dead, one that is partly dead, and an open one that is partly dead. */
async function withDeadBytes (world: World): Promise<void> {
  await world.add(blocks)
  await world.delete(some(0, 1, 2, 3, 6))
}

export const sweeps = {
  'writes': {
    script: async (world) => {
      await world.add(some(0))
      await world.add(some(1), { sync: false })
      await Promise.all([world.add(some(0, 1, 2)), world.add(some(2, 3, 4))])
      await world.add(some(5), { sync: false })
      await world.machine.stop()
    }
  },
  'reads and deletions': {
    prepare: async (world) => await world.add(some(0, 1, 2, 3)),
    script: async (world) => {
      await world.add(some(4), { sync: false })
      for (const block of some(0, 4)) await world.read(block)
      await world.delete(some(0, 1, 4))
      await world.add(some(0, 4))
    }
  },
  'a compaction': { prepare: withDeadBytes, script: async (world) => await world.run('compact') },
  'an erasure': { prepare: withDeadBytes, script: async (world) => await world.delete(some(0, 4), { erase: true }) },
  'the recovery from a failed sync': {
    prepare: async (world) => {
      await world.add(some(0))
      failNext(world, 'sync', 'EIO')
      await world.add(some(1, 2))
      await world.add(some(3), { sync: false })
      world.machine.crash('kill')
    },
    script: async (world) => await world.add(some(1, 2, 3))
  },
  'the recovery from a killed compaction': {
    prepare: async (world) => {
      await withDeadBytes(world)
      failNext(world, 'sync', 'kill')
      await world.run('compact')
    },
    script: async (world) => await world.delete(some(7), { erase: true })
  },
  'a rebuild': {
    prepare: async (world) => {
      await withDeadBytes(world)
      await world.add(some(3))
      await world.replaceIndex()
    },
    script: async (world) => await world.run('compact')
  },
  'the compaction of a damaged pack': {
    prepare: async (world) => {
      await world.add(some(0, 1, 2))
      await world.delete(some(2))
      world.damage('corrupt the first block', () => world.packs()[0]?.[1].flipBit(800))
    },
    script: async (world) => await world.run('compact')
  },
  'a drain': {
    disks: [30_000],
    prepare: async (world) => await world.add(some(0, 1, 2, 3, 4)),
    script: async (world) => {
      const { machine } = world
      machine.disks = [...machine.disks.map((disk) => ({ ...disk, isDraining: true })), machine.mount(30_000)]
      await world.attempt('drain', async (store) => await store.setDisks(machine.disks))
      await world.run('maintain')
    }
  },
  'a compaction on a full disk': {
    disks: [30_000],
    prepare: async (world) => {
      await world.add(blocks)
      await world.run('maintain')
      world.machine.device(0).foreignBytes = world.machine.device(0).free
    },
    script: async (world) => {
      await world.delete(some(0, 4))
      await world.run('compact')
      world.machine.device(0).foreignBytes = 0
    }
  }
} satisfies Record<string, Sweep>

/** Returns the number of runs. Rejects at the first violation. */
export async function sweep ({ prepare, script, ...options }: Sweep): Promise<number> {
  const run = async (inject: (call: Call) => Injection | undefined): Promise<unknown> =>
    await simulate(options, async (world) => {
      await prepare?.(world)
      world.machine.inject = inject
      await script(world)
      await world.finish()
    })
  const calls: Call[] = []
  await run((call) => void calls.push(call))
  const cases = calls.flatMap((call, at) => faultsOf(call).map((fault) => ({ call, at, fault })))
  for (const { call, at, fault } of cases) {
    let count = 0
    await run(() => count++ === at ? fault : undefined).catch((error: Error) => {
      throw Object.assign(error, { message: `${fault} at call ${at} (${call.name}): ${errorText(error)}` })
    })
    assert(count > at, 'the script does not repeat exactly')
  }
  return cases.length
}
