/** Opens a pack store with two disks and a bin that a released version has written. */
import { ClassicLevel } from 'classic-level'
import { CID } from 'multiformats/cid'
import { readFile, writeFile } from 'node:fs/promises'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import type { NodePeer } from '../../../../node/node-peer.ts'
import { collect } from '../../../contract/values.ts'
import { metadata, unpinnedText } from '../content.ts'
import { expectContent, pinNames } from '../peers.ts'
import { day } from './manifest.ts'
import { type Archive, openArchive, pinswarm, startServer, versions, versionsSince050 } from './open.ts'

/** Replaces the paths in the list of disks, as if the release had written the store where it was extracted. */
async function keepInPlace ({ at, root }: Archive): Promise<void> {
  const path = at('two-disks/helia/disks.json')
  await writeFile(path, (await readFile(path, 'utf8')).replaceAll(root, JSON.stringify(at()).slice(1, -1)))
}

/** Registers the second disk at its new path, as an operator does after moving it. */
async function move ({ at, root }: Archive): Promise<void> {
  await pinswarm(at('two-disks'), 'service', 'store', 'disk', 'forget', `${root}/second-disk`)
  await pinswarm(at('two-disks'), 'service', 'store', 'disk', 'add', at('second-disk'))
}

describe.for(versions)('the pack store of version %s', (version) => {
  it.for([['are in place', keepInPlace], ['have moved', move]] as const)(
    'has the content of both disks if they %s',
    async ([, locate]) => {
      const archive = await openArchive(version)
      const folder = archive.at('two-disks')
      await locate(archive)
      const peer = await startServer(folder)
      expect(JSON.parse(await pinswarm(folder, 'service', 'store', 'disk', 'ls', '--json'))).toMatchObject([
        { folder: archive.at('two-disks/helia/blocks/packs'), state: 'active' },
        { folder: archive.at('second-disk'), state: 'active' }
      ])
      expect(await pinNames(peer)).toEqual(['directory', 'large'])
      await expectContent(peer)
      await pinswarm(folder, 'ipfs', 'verify', '--full')
    }
  )

  it('keeps the bin through a scheduled collection, and restores the removed pin', async () => {
    const archive = await openArchive(version)
    const folder = archive.at('two-disks')
    await keepInPlace(archive)
    const hasGarbage = async (peer: NodePeer): Promise<boolean> =>
      await (await peer.helia()).blockstore.has(CID.parse(archive.garbage))
    const before = await startServer(folder)
    expect(await hasGarbage(before)).toBe(true)
    await before.stop()

    // The garbage was written through Helia, which protects a block for ten minutes.
    vi.setSystemTime(archive.time + day)
    const peer = await startServer(folder, { CLUSTER_HELIA_GCINTERVAL: '1s' })
    await vi.waitFor(async () => expect(await hasGarbage(peer)).toBe(false))
    expect(await pinswarm(folder, 'pin', 'restore', 'unpinned')).toContain('content present')
    expect(await collect(peer.pins({ name: 'unpinned' }))).toMatchObject([{ metadata }])
    expect(await pinswarm(folder, 'cat', 'unpinned')).toBe(unpinnedText)
    await expectContent(peer)
  })
})

it.for(versionsSince050)('reports a disk as in use while a server of version %s holds its lock', async (version) => {
  const archive = await openArchive(version)
  const folder = archive.at('two-disks')
  await keepInPlace(archive)
  // A running server of that release keeps this database open.
  const lock = new ClassicLevel(archive.at('second-disk/.lock'), { createIfMissing: false })
  onTestFinished(() => lock.close())
  await lock.open()
  expect(JSON.parse(await pinswarm(folder, 'service', 'store', 'disk', 'ls', '--json'))).toMatchObject([
    { state: 'active' },
    { state: 'missing', error: expect.stringContaining('another process uses') as string }
  ])
})
