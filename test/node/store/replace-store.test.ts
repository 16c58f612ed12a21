import { cp, mkdir, readdir, rename, rm, symlink, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { openLevelStore } from '../../../node/store/level-store.ts'
import { finishReplacing, replaceStore } from '../../../node/store/replace-store.ts'
import { temporaryFolder } from '../temporary-folder.ts'

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text)

/** Writes a store with this value, spread over several files, and closes it. */
async function write (folder: string, value: string): Promise<void> {
  for (let round = 0; round < 3; round++) {
    const store = await openLevelStore(folder)
    await store.batch([
      { type: 'put', key: 'value', value: bytes(value) },
      { type: 'put', key: `only ${value}`, value: bytes('') }
    ])
    await store.close()
  }
}

async function read (folder: string): Promise<string[]> {
  const store = await openLevelStore(folder)
  try {
    const keys: string[] = []
    for await (const chunk of store.keys({})) keys.push(...chunk)
    return [new TextDecoder().decode(await store.get('value')), ...keys.filter((key) => key.startsWith('only'))]
  } finally {
    await store.close()
  }
}

/** Reads a copy of the store, because opening the original would finish its interrupted replacement. */
async function readCopy (folder: string): Promise<string[]> {
  const copy = join(await temporaryFolder(), 'copy')
  await cp(folder, copy, { recursive: true })
  const found = await read(copy)
  expect((await readdir(copy)).filter((name) => ['new', 'complete', 'moving'].includes(name))).toEqual([])
  return found
}

const oldContents = ['old', 'only old']
const newContents = ['new', 'only new']

describe('replacing a store', () => {
  it('replaces the old store and keeps unrelated files', async () => {
    const folder = await temporaryFolder()
    await write(folder, 'old')
    await mkdir(join(folder, 'lost'))
    await writeFile(join(folder, 'notes.txt'), 'mine')
    expect(
      await replaceStore(folder, async (path) => {
        await write(path, 'new')
        return 7
      })
    ).toBe(7)
    expect(await read(folder)).toEqual(newContents)
    expect(await readdir(folder)).toEqual(expect.arrayContaining(['lost', 'notes.txt']))
    await replaceStore(folder, async (path) => {
      await write(path, 'old')
    })
    expect(await read(folder)).toEqual(oldContents)
  })

  it('creates a store in an empty folder, also through a symlink', async () => {
    const folder = await temporaryFolder()
    const link = join(await temporaryFolder(), 'link')
    await symlink(folder, link)
    await replaceStore(link, async (path) => {
      await write(path, 'new')
    })
    expect(await read(folder)).toEqual(newContents)
  })

  it('keeps the old store if writing the new one fails', async () => {
    const folder = await temporaryFolder()
    await write(folder, 'old')
    await expect(replaceStore(folder, async (path) => {
      await write(path, 'new')
      throw new Error('disk full')
    })).rejects.toThrow('disk full')
    expect(await readdir(folder)).not.toContain('new')
    expect(await read(folder)).toEqual(oldContents)
  })

  it('finishes or rolls back a replacement that was interrupted at any step when the store is next opened', async () => {
    const folder = await temporaryFolder()
    await write(folder, 'old')
    await write(join(folder, 'new'), 'new')
    expect(await readCopy(folder)).toEqual(oldContents)
    await rename(join(folder, 'new'), join(folder, 'complete'))
    expect(await readCopy(folder)).toEqual(newContents)
    for (const name of await readdir(folder)) {
      if (name === 'complete') continue
      await rm(join(folder, name))
      expect(await readCopy(folder), `without ${name}`).toEqual(newContents)
    }
    await rename(join(folder, 'complete'), join(folder, 'moving'))
    expect(await readCopy(folder)).toEqual(newContents)
    for (const name of await readdir(join(folder, 'moving'))) {
      await rename(join(folder, 'moving', name), join(folder, name))
      expect(await readCopy(folder), `with ${name}`).toEqual(newContents)
    }
    await finishReplacing(folder)
    expect(await read(folder)).toEqual(newContents)
  })
})
