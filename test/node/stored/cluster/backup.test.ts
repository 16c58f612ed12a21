/** Verifies, restores and continues a backup that a released version has written. */
import { stat } from 'node:fs/promises'
import { describe, expect, it } from 'vitest'
import { expectContent, pinNames } from '../peers.ts'
import { uploadText } from './manifest.ts'
import { expectHandbook, openArchive, pinswarm, startServer, versions } from './open.ts'

describe.for(versions)('the backup of version %s', (version) => {
  it('verifies, and restores both snapshots into a new peer', async () => {
    const archive = await openArchive(version)
    const [folder, backup] = [archive.at('new'), archive.at('backup')]
    await pinswarm(folder, 'backup', '--verify', backup)
    const peer = await startServer(folder)
    await pinswarm(folder, 'restore', '--snapshot', '1', backup)
    expect(await pinNames(peer)).toEqual(['directory'])

    await pinswarm(folder, 'restore', backup)
    const handbook = archive.handbook.versions.map(() => 'pinswarm/names/handbook')
    expect(await pinNames(peer)).toEqual(['directory', 'large', ...handbook])
    await expectContent(peer)
    await expectHandbook(peer, archive)
  })

  it('gets a third snapshot, and only the new content', async () => {
    const { at } = await openArchive(version)
    const [folder, backup] = [at('manager'), at('backup')]
    await startServer(folder)
    await pinswarm(folder, 'backup', backup)
    await pinswarm(folder, 'backup', '--verify', backup)
    expect(await pinswarm(folder, 'restore', '--list', '--snapshot', '3', backup)).toContain('users/ana/first')
    // The file of the upload token is the only new one.
    expect((await stat(at('backup/blocks/000003.car'))).size).toBeLessThan(uploadText.length + 2000)
  })
})
