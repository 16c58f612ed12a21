/** Tests migrations from one store layout version to the next. */
import { expect, it } from 'vitest'
import { silentLogger } from '../../../../src/base/component.ts'
import { MemoryStore } from '../../../../src/base/store/memory.ts'
import { prefixRange } from '../../../../src/base/store/store.ts'
import { pinRules } from '../../../../src/pinset/consensus/crdt/pin-rules.ts'
import { loadMap, type Migrations } from '../../../../src/pinset/crdt-map/store/format.ts'
import { layoutOf } from '../../../../src/pinset/crdt-map/store/layout.ts'
import { pinView } from '../../../../src/pinset/reader/pin-view.ts'
import { collect } from '../../../contract/values.ts'
import { keyOf, valueOf } from '../crdt/random-dag.ts'
import { PinMap } from './pin-map.ts'

const layout = layoutOf('/c')
const text = (bytes: Uint8Array | undefined): string => new TextDecoder().decode(bytes)

/** Returns a store written by the current version. */
async function filled (): Promise<MemoryStore> {
  const store = new MemoryStore()
  const map = new PinMap({ store, logger: silentLogger.forComponent('crdt') })
  await map.open()
  for (const number of [1, 2, 3]) await map.commit(() => [{ key: keyOf(number), value: valueOf(number, 'x') }])
  return store
}

it('runs migrations in order and resumes at an interrupted step', async () => {
  const store = await filled()
  const steps: string[] = []
  let isInterrupted = true
  const migrations: Migrations = [
    async (of) => {
      steps.push('to 2')
      await of.batch([{ type: 'put', key: '/c/two', value: new Uint8Array(0) }])
    },
    async (of) => {
      steps.push('to 3')
      await of.batch([{ type: 'del', key: '/c/two' }])
      if (isInterrupted) throw new Error('killed')
    }
  ]
  const storage = { store, layout, view: pinView, rules: pinRules, migrations }
  await expect(loadMap(storage)).rejects.toThrow('killed')
  expect(text(await store.get(layout.format))).toContain('"store":2')
  isInterrupted = false
  const { state } = await loadMap(storage)
  expect([steps, state.items, state.blocks]).toEqual([['to 2', 'to 3', 'to 3'], 3, 3])
  await loadMap(storage)
  expect(steps).toHaveLength(3)
  expect(text(await store.get(layout.format))).toContain('"store":3')
})

it('an older version refuses a newer store and leaves it unchanged', async () => {
  const store = await filled()
  await store.batch([{ type: 'put', key: layout.format, value: new TextEncoder().encode('{"store":2,"view":1}') }])
  const before = (await collect(store.entries(prefixRange('/')))).flat()
  const older = new PinMap({ store, logger: silentLogger.forComponent('crdt') })
  const refusal = {
    name: 'StoreError',
    message:
      'the store was written by another version of this program: its format is 2, but this version supports 1. Run the version that wrote the store, or use that version to export the state and then import it here'
  }
  await expect(older.open()).rejects.toMatchObject(refusal)
  await expect(older.rebuild()).rejects.toMatchObject(refusal)
  expect((await collect(store.entries(prefixRange('/')))).flat()).toEqual(before)
})
