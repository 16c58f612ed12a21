import { expect, it, vi } from 'vitest'
import { silentLogger } from '../../../../../src/base/component.ts'
import { MemoryStore } from '../../../../../src/base/store/memory.ts'
import { SavedCids } from '../../../../../src/content/ipfs/kubo/damage/saved-cids.ts'
import { testCid } from '../../../../contract/values.ts'

function setUp () {
  const store = new MemoryStore()
  const open = (): SavedCids => new SavedCids({ store, log: silentLogger.forComponent('test') }, '/marks')
  const storedKeys = async (): Promise<readonly string[]> => {
    const reopened = open()
    await reopened.load()
    return [...reopened.cids.keys()]
  }
  return { store, saved: open(), storedKeys }
}

it('does not take a change that is made during a write for a failure', async () => {
  const { store, saved, storedKeys } = setUp()
  const write = store.batch.bind(store)
  const later = ['/b', '/c']
  vi.spyOn(store, 'batch').mockImplementation(async (...args) => {
    for (const key of later.splice(0, 1)) saved.set(key, testCid(2))
    await write(...args)
  })
  saved.set('/a', testCid(1))
  expect(await saved.save()).toBe(true)
  expect(await storedKeys()).toEqual(['/a', '/b', '/c'])
})

it('reports a failed write, and repeats it at the next call', async () => {
  const { store, saved, storedKeys } = setUp()
  const failing = vi.spyOn(store, 'batch').mockRejectedValue(new Error('the disk is full'))
  saved.set('/a', testCid(1))
  expect(await saved.save()).toBe(false)
  failing.mockRestore()
  expect([await saved.save(), await storedKeys()]).toEqual([true, ['/a']])
})
