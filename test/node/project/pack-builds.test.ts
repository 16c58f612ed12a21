import { readdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { removedChecks, removedSyncs, runWith, sourceFolder } from '../ipfs/packs/simulator/planted.ts'

it.for([...removedSyncs, ...removedChecks])('a test of the pack store fails if %s lacks `%s`', async (bug) => {
  await expect(runWith(bug)).rejects.toMatchObject({ name: 'Violation' })
})

it('a build without a bug passes', async () => {
  await runWith(['writer', 'await file.sync()', 'await file.sync()', 'keeps its marks across a restart'])
})

it('every sync of the pack store has a planted bug', async () => {
  for (const name of await readdir(sourceFolder)) {
    const syncs = (await readFile(join(sourceFolder, name), 'utf8')).match(/\.sync(?:Folder)?\(/g) ?? []
    expect(removedSyncs.filter(([file]) => `${file}.ts` === name), name).toHaveLength(syncs.length)
  }
})
