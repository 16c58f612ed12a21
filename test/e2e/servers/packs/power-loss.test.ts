/** Power losses of a real daemon on ext4, while it adds files, removes them and compacts its packs. */
import { randomInt } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, it, type TestContext } from 'vitest'
import { request, type Server } from '../../support/servers.ts'
import { addFile, createOnDisk, lostFiles, packPaths, removeFile, type StoredFile } from './store.ts'

const timeout = 1_800_000
const rounds = 50
const keptFiles = 24

/** Kills the server at a random time after its first acknowledged add. `files` always lists what it must keep. */
async function workUntilKilled (server: Server, files: StoredFile[]): Promise<void> {
  const added = Promise.withResolvers<void>()
  let isKilled = false
  const repeat = async (step: () => Promise<unknown>): Promise<void> => {
    try {
      for (;;) await step()
    } catch (error) {
      if (!isKilled) throw error
    }
  }
  const replaceFile = async (): Promise<void> => {
    files.push(await addFile(server, randomInt(100, 700_000)))
    added.resolve()
    const [old] = files.length > keptFiles ? files.splice(randomInt(keptFiles), 1) : []
    if (old !== undefined) await removeFile(server, old)
  }
  const collect = async (): Promise<unknown> => await request(server, '/ipfs/gc?local=true', { method: 'POST' })
  const kill = async (): Promise<void> => {
    await added.promise
    await sleep(randomInt(1000))
    isKilled = true
    await server.stop('SIGKILL')
  }
  await Promise.all([repeat(replaceFile), repeat(replaceFile), repeat(collect), kill()])
}

/** Returns the files that the first harmful power loss destroyed, and the number of packs that were compacted. */
async function losePower (test: TestContext, sync: boolean): Promise<{ lost: StoredFile[], compacted: number }> {
  const { server, disk } = await createOnDisk(test, 192, { CLUSTER_HELIA_SYNC: String(sync) })
  const files: StoredFile[] = []
  const packs = new Set<string>()
  let lost: StoredFile[] = []
  await server.start()
  for (let round = 0; round < rounds && lost.length === 0; round++) {
    await workUntilKilled(server, files)
    disk.cutPower()
    for (const path of await packPaths(server)) packs.add(path)
    await server.start()
    lost = await lostFiles(server, files)
  }
  return { lost, compacted: packs.size - (await packPaths(server)).length }
}

it(`loses no acknowledged file in ${rounds} power losses`, { timeout }, async (test) => {
  const { lost, compacted } = await losePower(test, true)
  expect(lost).toEqual([])
  expect(compacted).toBeGreaterThan(0)
  await test.annotate(`at least ${compacted} packs were compacted`)
})

it('loses files in the same test with helia.sync turned off', { timeout }, async (test) => {
  expect((await losePower(test, false)).lost).not.toEqual([])
})
