/** Tests how a map recovers a LevelDB folder after a power loss, a disk failure or a torn write. */
import { cp, readdir, readFile, rm, stat, truncate, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { repairState } from '../../../node/folder/repair-state.ts'
import { openLevelStore } from '../../../node/store/level-store.ts'
import { silentLogger } from '../../../src/base/component.ts'
import type { Store } from '../../../src/base/store/store.ts'
import { cidKey } from '../../../src/model/pin/keys.ts'
import { asStored } from '../../../src/model/pin/pin-json.ts'
import { encodePin } from '../../../src/model/pin/pin-proto.ts'
import { layoutOf } from '../../../src/pinset/crdt-map/store/layout.ts'
import { damagedKeys } from '../../../src/pinset/crdt-map/store/repair.ts'
import type { DeltaBlock } from '../../../src/pinset/crdt/block.ts'
import { pinView } from '../../../src/pinset/reader/pin-view.ts'
import { testPin } from '../../contract/consensus.ts'
import { collect, testCid } from '../../contract/values.ts'
import { seededRandom } from '../../doubles/random.ts'
import { PinMap, type PinOperation } from '../../src/pinset/crdt-map/pin-map.ts'
import { below, pick } from '../../src/pinset/crdt/random-dag.ts'
import { temporaryFolder } from '../temporary-folder.ts'

const logger = silentLogger.forComponent('crdt')

const putOf = (number: number): PinOperation => {
  const pin = testPin(number, { name: `pin ${number}`, metadata: { text: String(number).repeat(50) } })
  return { key: cidKey(pin.cid), value: encodePin(pin), item: asStored(pin) }
}

interface Ack {
  readonly log: string
  readonly size: number
}

/**
 * Commits `count` changes to a new store. Returns a copy of its folder, and the size of the log file after each commit.
 */
async function written (
  count: number,
  writeBufferSize?: number
): Promise<{ readonly folder: string, readonly acks: readonly Ack[], readonly blocks: readonly DeltaBlock[] }> {
  const [live, folder] = [await temporaryFolder(), await temporaryFolder()]
  const store = await openLevelStore(live, { writeBufferSize })
  const map = new PinMap({ store, logger }, { sync: true })
  await map.open()
  const acks: Ack[] = []
  const blocks: DeltaBlock[] = []
  for (let number = 0; number < count; number++) {
    const { block } = await map.commit(
      () => [putOf(number), ...number % 5 === 4 ? [{ key: cidKey(testCid(number - 2)) } as const] : []]
    )
    if (block !== undefined) blocks.push(block)
    const log = (await namesIn(live, /\.log$/)).at(-1) ?? ''
    acks.push({ log, size: (await stat(join(live, log))).size })
  }
  if (writeBufferSize === undefined) await cp(live, folder, { recursive: true })
  await store.close()
  if (writeBufferSize !== undefined) await cp(live, folder, { recursive: true })
  return { folder, acks, blocks }
}

/** Returns the names of the pins that exist after the first `count` changes. */
const namesAfter = (count: number): readonly string[] =>
  Array.from({ length: count }, (_, number) => number).filter((number) => number % 5 !== 2 || number + 2 >= count).map((
    number
  ) => `pin ${number}`).toSorted()

const namesIn = async (folder: string, pattern: RegExp): Promise<readonly string[]> =>
  (await readdir(folder)).filter((name) => pattern.test(name)).toSorted()

async function copyOf (folder: string): Promise<string> {
  const copy = await temporaryFolder()
  await cp(folder, copy, { recursive: true })
  return copy
}

async function withMap<T> (folder: string, use: (map: PinMap, store: Store) => Promise<T>): Promise<T> {
  const store = await openLevelStore(folder)
  try {
    const map = new PinMap({ store, logger })
    await map.open()
    return await use(map, store)
  } finally {
    await store.close()
  }
}

const namesOf = async (map: PinMap): Promise<readonly string[]> =>
  (await collect(map.pinset.pins())).map(({ name }) => name).toSorted()

/**
 * Asserts that the store contains no partial write: its counters, pin listing, heads and sorted index of blocks must
 * all agree.
 */
async function expectIntact (map: PinMap, store: Store, hint: string): Promise<void> {
  expect((await collect(map.pinset.lines())).flat().length, hint).toBe(map.pinset.count())
  expect((await collect(map.order())).flat().length, hint).toBe(map.blocks)
  expect([...await damagedKeys({ store, layout: layoutOf('/c'), view: pinView })], hint).toEqual([])
}

async function change (path: string, random: () => number): Promise<void> {
  const bytes = await readFile(path)
  const at = below(random, bytes.length)
  const end = Math.min(bytes.length, at + 1 + below(random, 200))
  const kind = pick(random, ['cut', 'flip', 'zeros'])
  if (kind === 'cut') await truncate(path, at)
  else {
    for (let place = at; place < end; place++) bytes[place] = kind === 'zeros' ? 0 : (bytes[place] ?? 0) ^ 0x5a
    await writeFile(path, bytes)
  }
}

describe('after a power loss', () => {
  it('keeps all acknowledged pins if the log is truncated at any point after their acknowledgement', async () => {
    const { folder, acks } = await written(80)
    for (let seed = 1; seed <= 15; seed++) {
      const random = seededRandom(seed)
      const copy = await copyOf(folder)
      const acknowledged = below(random, acks.length)
      const { log, size } = acks[acknowledged] ?? { log: '', size: 0 }
      const end = (await stat(join(copy, log))).size
      await truncate(join(copy, log), size + below(random, end - size + 1))
      // A write in progress during the power loss may leave arbitrary bytes.
      if (random() < 0.5) {
        await writeFile(
          join(copy, log),
          Buffer.concat([
            await readFile(join(copy, log)),
            Buffer.from(Array.from({ length: below(random, 5000) }, () => below(random, 256)))
          ])
        )
      }
      await withMap(copy, async (map, store) => {
        const hint = `seed ${seed}, pin ${acknowledged}`
        await expectIntact(map, store, hint)
        expect(map.blocks, hint).toBeGreaterThan(acknowledged)
        expect(await namesOf(map), hint).toEqual(namesAfter(map.blocks))
        expect([map.heads.size, map.wanted.size, [...map.heads.values()][0]?.height], hint).toEqual([
          1,
          0,
          map.blocks
        ])
      })
    }
  })

  it('detects writes that are missing from the middle of the LevelDB log, and marks their blocks as missing', async () => {
    const { folder, blocks } = await written(80)
    const whole = await withMap(await copyOf(folder), namesOf)
    let missed = 0
    for (let seed = 1; seed <= 15; seed++) {
      const random = seededRandom(seed)
      const copy = await copyOf(folder)
      const log = join(copy, (await namesIn(copy, /\.log$/)).at(-1) ?? '')
      const bytes = await readFile(log)
      const at = below(random, bytes.length)
      bytes[at] = (bytes[at] ?? 0) ^ 0xff
      await writeFile(log, bytes)
      await withMap(copy, async (map, store) => {
        await expectIntact(map, store, `seed ${seed}`)
        expect(map.blocks, `seed ${seed}`).toBeLessThan(blocks.length)
        if (map.wanted.size > 0) missed++
        await map.merge(blocks)
        await expectIntact(map, store, `seed ${seed}`)
        expect([await namesOf(map), map.blocks, map.wanted.size], `seed ${seed}`).toEqual([
          whole,
          blocks.length,
          0
        ])
      })
    }
    expect(missed).toBeGreaterThan(3)
  })

  it('marks a store as needing a check after a machine crash, but not after the process is killed', async () => {
    const { folder } = await written(3)
    const opened = async (mark?: string): Promise<boolean | undefined> => {
      const copy = await copyOf(folder)
      if (mark !== undefined) await writeFile(join(copy, 'RUNNING'), mark)
      const store = await openLevelStore(copy)
      await store.close()
      expect(await namesIn(copy, /^RUNNING$/)).toEqual([])
      return store.mayHaveGaps
    }
    expect([await opened(), await opened('another boot'), await opened('gaps')]).toEqual([false, true, true])
  })
})

describe('a damaged folder', () => {
  it('reports the damage and how to repair it, and the repair keeps all readable data', async () => {
    const { folder, blocks } = await written(120, 1 << 16)
    expect((await namesIn(folder, /\.ldb$/)).length).toBeGreaterThan(0)
    const whole = await withMap(await copyOf(folder), namesOf)
    for (let seed = 1; seed <= 14; seed++) {
      const random = seededRandom(seed)
      const copy = await copyOf(folder)
      const name = pick(random, await namesIn(copy, /^(MANIFEST-.*|CURRENT|.*\.ldb|.*\.log)$/))
      const hint = `seed ${seed}, ${name}`
      if (random() < 0.2) await rm(join(copy, name))
      else if ((await stat(join(copy, name))).size > 0) await change(join(copy, name), random)
      // Do not open a store with a damaged table (.ldb) before repairing it, because LevelDB could crash the process.
      const refused = name.endsWith('.ldb') ? undefined : await withMap(copy, async (map) => {
        await namesOf(map)
      }).then(() => undefined, (error: unknown) => error)
      if (refused !== undefined) {
        expect(refused, hint).toMatchObject({
          name: 'StoreError',
          reason: 'damaged',
          message: expect.stringMatching(/is damaged: .*state crdt repair/) as unknown
        })
      }
      const reported: unknown[] = []
      const info = await repairState(copy, {
        namespace: '/c',
        logger: silentLogger,
        onDamage: (error) => {
          reported.push(error)
        }
      })
      if (refused !== undefined) expect(reported.length, hint).toBe(1)
      await withMap(copy, async (map, store) => {
        await expectIntact(map, store, hint)
        expect([map.blocks, map.wanted.size], hint).toEqual([info.blocks, info.missing])
        if (!/ldb|log/.test(name)) expect(await namesOf(map), hint).toEqual(whole)
        await map.merge(blocks)
        expect([await namesOf(map), map.blocks, map.wanted.size], hint).toEqual([whole, blocks.length, 0])
      })
    }
  })
})
