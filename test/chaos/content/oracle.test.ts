import { describe, expect, it } from 'vitest'
import { collect, testPeer } from '../../contract/values.ts'
import { localAdder } from '../../src/content/adder/local-adder.ts'
import { ProcessState } from '../simulation/process-state.ts'
import { BlockDisk } from './disks/block-disk.ts'
import { Oracle } from './oracles/oracle.ts'
import { addArguments, createFile } from './workloads/files.ts'

/** Returns an acknowledged file with a copy on each of the disks `a` and `b`. The copies are not synced. */
async function twoCopies () {
  const file = await createFile(1, 'recursive')
  const [a, b, time, violations] = [new BlockDisk(), new BlockDisk(), { now: 1_000_000 }, [] as string[]]
  const oracle = new Oracle([file], new Map([['a', a], ['b', b]]), () => time.now, (_, text) => violations.push(text))
  const acknowledge = oracle.beginAdd(file)
  for (const disk of [a, b]) {
    const storage = disk.open(new ProcessState())
    const adder = localAdder(testPeer(1), async (blocks) => {
      for await (const block of blocks) await storage.put(block)
    })
    await collect(adder.add(...addArguments(file)))
  }
  acknowledge()
  return { file, a, b, time, oracle, violations }
}

it('counts only the copies whose bytes match their hashes', async () => {
  const { file, a, b, oracle } = await twoCopies()
  expect(oracle.copies(file, [a, b])).toBe(2)
  a.corrupt(file.blocks[0] ?? '')
  expect(oracle.copies(file, [a, b])).toBe(1)
})

it('reports a block that the storage destroyed, even with another copy, and after its pin may have been lost', async () => {
  const { file, a, oracle, violations } = await twoCopies()
  oracle.excuse(file)
  a.empty('destroyed')
  expect(violations).toContain('the storage of a destroyed an intact block of file 1')
})

describe('losing the last copy', () => {
  it('is a violation if the product deleted it', async () => {
    const { a, b, violations } = await twoCopies()
    a.empty('deleted')
    expect(violations).toEqual([])
    b.empty('deleted')
    expect(violations).toEqual([expect.stringContaining('b deleted the last intact copy')])
  })

  it('is a violation if it was acknowledged without a sync', async () => {
    const { a, b, violations } = await twoCopies()
    for (const disk of [a, b]) disk.cutPower(() => 0)
    expect(violations).toEqual([expect.stringContaining('b had not synced')])
  })

  it('is no violation after a removal', async () => {
    const { file, a, b, oracle, violations } = await twoCopies()
    oracle.beginRemoval(file)
    for (const disk of [a, b]) disk.empty('deleted')
    expect(violations).toEqual([])
  })

  it.for([['before', 1], ['after', 0]] as const)(
    'in a drain, with the other copy damaged %s it, makes %i violations',
    async ([when, count]) => {
      const { a, b, time, oracle, violations } = await twoCopies()
      const steps = [() => a.empty('damaged'), () => oracle.beginDrain('b')]
      for (const step of when === 'before' ? steps : steps.toReversed()) {
        step()
        time.now += 600_000
      }
      b.empty('deleted')
      expect(violations).toHaveLength(count)
    }
  )
})
