import * as fc from 'fast-check'
import { readdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { openLevelStore } from '../../../node/store/level-store.ts'
import { readTable } from '../../../node/store/level-table.ts'
import { temporaryFolder } from '../temporary-folder.ts'

/** Returns a table written by LevelDB, with compressed and uncompressed blocks, and its entries. */
async function written (): Promise<{ readonly table: Uint8Array, readonly entries: ReadonlyMap<string, string> }> {
  const folder = await temporaryFolder()
  const entries = new Map<string, string>()
  for (let number = 0; number < 600; number++) {
    entries.set(
      `/key/${String(number).padStart(5, '0')}`,
      number % 3 === 0
        ? `${number} `.repeat(80)
        : Buffer.from(crypto.getRandomValues(new Uint8Array(90))).toString('hex')
    )
  }
  const first = await openLevelStore(folder)
  await first.batch([...entries].map(([key, value]) => ({ type: 'put', key, value: Buffer.from(value) })))
  await first.close()
  // LevelDB converts the log into a table on the next open.
  await (await openLevelStore(folder)).close()
  const [name = ''] = (await readdir(folder)).filter((file) => file.endsWith('.ldb'))
  return { table: await readFile(join(folder, name)), entries }
}

const textOf = (bytes: Uint8Array): string => Buffer.from(bytes).toString()
const entriesOf = (table: Uint8Array): ReadonlyMap<string, string> =>
  new Map([...readTable(table).entries()].map(([key, value]) => [textOf(key), textOf(value)]))

it('reads a table written by LevelDB', async () => {
  const { table, entries } = await written()
  expect(readTable(table).isWhole).toBe(true)
  const found = new Map(entriesOf(table))
  found.delete('\0')
  expect(found).toEqual(entries)
})

it('detects any corrupted byte in a table, and never returns wrong values', async () => {
  const { table, entries } = await written()
  let kept = 0
  const at = fc.oneof(fc.nat(table.length - 49), fc.nat(4000).map((back) => table.length - 49 - back))
  await fc.assert(fc.property(at, fc.integer({ min: 1, max: 255 }), (at, change) => {
    const bytes = Uint8Array.from(table)
    bytes[at] = (bytes[at] ?? 0) ^ change
    let found: ReadonlyMap<string, string>
    try {
      expect(readTable(bytes).isWhole).toBe(false)
      found = entriesOf(bytes)
    } catch (error) {
      expect(error).toMatchObject({ name: 'DecodeError' })
      return
    }
    for (const [key, value] of found) expect(value).toBe(entries.get(key))
    expect(found.size).toBeGreaterThan(entries.size / 2)
    kept++
  }))
  expect(kept).toBeGreaterThan(50)
})

it('verifies the tables in use before opening, but not one that a crash left unfinished', async () => {
  const folder = await temporaryFolder()
  const open = async (): Promise<void> => {
    const store = await openLevelStore(folder, { verifiesTables: true })
    await store.batch([{ type: 'put', key: '/key', value: Buffer.from('value') }])
    await store.close()
  }
  for (let starts = 0; starts < 6; starts++) await open()
  await writeFile(join(folder, '999999.ldb'), 'unfinished')
  await open()
  const name = (await readdir(folder)).filter((each) => /^0\d+\.ldb$/.test(each)).sort().at(-1) ?? ''
  const table = await readFile(join(folder, name))
  table.writeUInt8(table.readUInt8(5) ^ 1, 5)
  await writeFile(join(folder, name), table)
  await expect(open()).rejects.toThrow(`the file ${name} failed checksum verification`)
})
