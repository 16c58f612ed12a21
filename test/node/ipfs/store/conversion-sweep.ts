/** Repeats a conversion with a fault at each of its system calls. */
import assert from 'node:assert/strict'
import { dirname, join } from 'node:path'
import type { StoreFormat } from '../../../../node/ipfs/store/layout.ts'
import { testBlocks } from '../packs/simulator/blocks.ts'
import type { Injection } from '../packs/simulator/machine.ts'
import { SimFile } from '../packs/simulator/sim-file.ts'
import { faultsOf } from '../packs/simulator/sweep.ts'
import type { Call } from '../packs/simulator/system-calls.ts'
import { fileOf, SimStore } from './sim-store.ts'

const blocks = [...await testBlocks('large', 3, 4100), ...await testBlocks('small', 2)]

async function createStore (format: StoreFormat): Promise<SimStore> {
  const store = await SimStore.create(format, blocks)
  // A foreign file keeps one folder from being removed.
  if (format === 'files') store.device.files.set(join(dirname(blocks.map(fileOf)[0] ?? ''), 'notes'), new SimFile())
  store.device.syncEntries(() => true)
  return store
}

/** After each fault on the way to `target`, converts to `end`. `only` selects one kind of fault. */
export async function sweepConversion (target: StoreFormat, end: StoreFormat, only?: Injection): Promise<void> {
  const start = target === 'packs' ? 'files' : 'packs'
  const create = async (): Promise<SimStore> =>
    Object.assign(await createStore(start), { hasPackCounter: only === undefined })
  const calls: Call[] = []
  const whole = await create()
  assert.equal(await whole.convert(target, (call) => void calls.push(call)), 'done')
  whole.cutPower()
  assert(await whole.isPinCheckDue() && whole.skipped.length === 0)
  await whole.checkConverted(target)

  for (const [position, call] of calls.entries()) {
    for (const fault of faultsOf(call).filter((one) => one === (only ?? one))) {
      const store = await create()
      let count = 0
      await store.convert(target, () => count++ === position ? fault : undefined)
      if (count <= position) throw new Error('the conversion does not repeat exactly')
      try {
        await store.checkStarts()
        assert.equal(await store.convert(end), 'done')
        store.cutPower()
        await store.checkConverted(end)
      } catch (error) {
        if (error instanceof Error) error.message += ` (${fault} at call ${position}: ${call.name} ${call.path})`
        throw error
      }
    }
  }
}
