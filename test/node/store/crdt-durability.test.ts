import { fork } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { openLevelStore } from '../../../node/store/level-store.ts'
import { silentLogger } from '../../../src/base/component.ts'
import { collect, testCid } from '../../contract/values.ts'
import { PinMap } from '../../src/pinset/crdt-map/pin-map.ts'
import { temporaryFolder } from '../temporary-folder.ts'

it('keeps every acknowledged pin, with no partial writes, when the process is killed', async () => {
  const folder = await temporaryFolder()
  for (let round = 0; round < 3; round++) {
    const acknowledged = new Set<number>()
    const child = fork(join(import.meta.dirname, 'crdt-writer-process.ts'), [folder, String(round)], {
      stdio: ['ignore', 'ignore', 'inherit', 'ipc']
    })
    child.on('message', (number) => {
      acknowledged.add(Number(number))
      if (acknowledged.size === 300) child.kill('SIGKILL')
    })
    await once(child, 'exit')
    expect(acknowledged.size).toBeGreaterThanOrEqual(300)
    const store = await openLevelStore(folder)
    try {
      const map = new PinMap({ store, logger: silentLogger.forComponent('crdt') })
      await map.open()
      for (const number of acknowledged) {
        expect(await map.pinset.has(testCid(number)), `round ${round}, pin ${number}`).toBe(true)
      }
      expect((await collect(map.pinset.lines())).flat().length).toBe(map.pinset.count())
      expect((await collect(store.keys({ gte: '/c/b/', lt: '/c/b0' }))).flat().length).toBe(map.blocks)
      expect([map.dirty, map.heads.size, [...map.heads.values()][0]?.height]).toEqual([
        false,
        1,
        map.blocks
      ])
    } finally {
      await store.close()
    }
  }
})
