/** Tests that records dropped from a write-ahead log are noticed, also without LevelDB's `LOG` file. */
import { cp, mkdir, readdir, readFile, rm, symlink, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { hasDropped, reportsDrops } from '../../../node/store/level-folder.ts'
import { isLogDamaged } from '../../../node/store/level-log.ts'
import { openLevelStore } from '../../../node/store/level-store.ts'
import { seededRandom } from '../../doubles/random.ts'
import { below, pick } from '../../src/pinset/crdt/random-dag.ts'
import { temporaryFolder } from '../temporary-folder.ts'

const blockLength = 32_768
const keys = Array.from({ length: 40 }, (_, number) => `/${number}`)

/** Returns a store whose log spans several blocks, with that log's name and content, and the end of each record. */
async function written () {
  const folder = await temporaryFolder()
  const store = await openLevelStore(folder)
  const name = (await readdir(folder)).find((each) => each.endsWith('.log')) ?? ''
  const ends: number[] = []
  for (const [number, key] of keys.entries()) {
    await store.batch([{ type: 'put', key, value: new Uint8Array(number === 30 ? 70_000 : 1500).fill(number + 1) }])
    ends.push((await readFile(join(folder, name))).length)
  }
  await store.close()
  return { folder, name, ends, log: await readFile(join(folder, name)) }
}

/** Makes `LOG` a link that leads nowhere. LevelDB would rename it to `LOG.old`, so that name becomes a folder. */
async function preventLog (folder: string): Promise<void> {
  await rm(join(folder, 'LOG'))
  await symlink('missing/LOG', join(folder, 'LOG'))
  await mkdir(join(folder, 'LOG.old'))
}

/** Opens a copy of a store after a crash of the machine, with `files` replaced. */
async function reopened (folder: string, files: Readonly<Record<string, Uint8Array>>, { hasLog = false } = {}) {
  const copy = await temporaryFolder()
  await cp(folder, copy, { recursive: true })
  for (const [name, bytes] of Object.entries({ ...files, RUNNING: 'another boot' })) {
    await writeFile(join(copy, name), bytes)
  }
  if (!hasLog) await preventLog(copy)
  const store = await openLevelStore(copy)
  try {
    return {
      isDropped: await hasDropped(copy),
      isReported: await reportsDrops(copy),
      found: await store.hasMany(keys)
    }
  } finally {
    await store.close()
  }
}

it('reports a dropped record although LevelDB cannot write its LOG file', async () => {
  const { folder, name, log } = await written()
  const { found, ...result } = await reopened(folder, { [name]: log.fill(0xff, 5000, 5001) })
  expect([found[3], found.at(-1), result]).toEqual([false, true, { isDropped: true, isReported: false }])
})

it('reports no loss after an unclean stop that left the log intact, cut off or padded with zeros', async () => {
  const { folder, name, log } = await written()
  for (const bytes of [log, log.subarray(0, -100), Buffer.concat([log, Buffer.alloc(blockLength)])]) {
    expect(await reopened(folder, { [name]: bytes })).toMatchObject({ isDropped: false })
  }
})

it('ignores damage in a log that LevelDB no longer needs', async () => {
  const { folder, log } = await written()
  expect(await reopened(folder, { '000001.log': log.fill(0xff, 5000, 5001) })).toMatchObject({ isDropped: false })
})

it('reports records that were replaced by zeros, which LevelDB skips silently', async () => {
  const { folder, name, ends, log } = await written()
  const { found, ...result } = await reopened(folder, { [name]: log.fill(0, ends[36], ends[37]) }, { hasLog: true })
  expect([found[37], result]).toEqual([false, { isDropped: true, isReported: false }])
})

it('finds the same damage as LevelDB', async () => {
  const { folder, name, ends, log } = await written()
  const verdicts = new Set<boolean>()
  for (let seed = 1; seed <= 40; seed++) {
    const random = seededRandom(seed)
    // Most bytes are payload, so aim at the headers too.
    const header = pick(random, [pick(random, ends.slice(0, -1)), blockLength * below(random, 4)])
    const at = pick(random, [below(random, log.length), header + below(random, 7)])
    const bytes = pick(random, [
      () => log.subarray(0, at),
      () => Buffer.from(log).fill(0, at),
      () => Buffer.from(log).fill(log.readUInt8(at) ^ 1 << below(random, 8), at, at + 1),
      () => Buffer.concat([log.subarray(0, blockLength), log.subarray(blockLength * (2 + below(random, 2)))])
    ])()
    const { isReported } = await reopened(folder, { [name]: bytes }, { hasLog: true })
    expect(isLogDamaged(bytes), `seed ${seed}`).toBe(isReported)
    verdicts.add(isReported)
  }
  expect(verdicts.size).toBe(2)
})
