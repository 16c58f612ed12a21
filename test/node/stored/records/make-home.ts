/** Writes the folders `publisher` and `home` of the archive. */
import { spawnSync } from 'node:child_process'
import { cp, mkdir, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import type { Release } from '../release.ts'
import { identityOf } from './file-identity.ts'
import { photo } from './manifest.ts'

async function writeCache ({ root, pinswarm }: Release): Promise<string> {
  const path = join(root, 'photos', photo.name)
  await mkdir(dirname(path))
  await writeFile(path, photo.text)
  await pinswarm('publisher', 'publish', dirname(path), '--name', 'photos')
  return await identityOf(path)
}

/** Runs copies of the release and of Node.js, so that the registration has only paths below `root`. */
async function writeAutostart ({ root, dist }: Release): Promise<void> {
  const [bin, installed] = [join(root, 'bin'), join(root, 'package')]
  await cp(process.execPath, join(bin, 'node'))
  for (const path of ['dist', 'package.json', 'node_modules/multiformats']) {
    await cp(join(dist, '..', path), join(installed, path), { recursive: true })
  }
  // The mock starts no server. It ends the command at the last step of the installation, instead of letting it wait.
  await writeFile(join(bin, 'systemctl'), '#!/bin/sh\n[ "$2" != restart ] || kill -9 $PPID\n', { mode: 0o755 })
  const env = { HOME: join(root, 'home'), PATH: bin, IPFS_CLUSTER_PATH: join(root, 'publisher') }
  const { signal, stderr } = spawnSync('node', [join(installed, 'dist/bin/pinswarm.js'), 'autostart', 'on'], {
    env,
    encoding: 'utf8'
  })
  if (signal !== 'SIGKILL') throw new Error(`autostart was not turned on: ${stderr}`)
}

/** Returns the identity of the published file. */
export async function writeHome (release: Release): Promise<string> {
  const peer = await release.start('publisher')
  const identity = await writeCache(release)
  await peer.stop()
  await writeAutostart(release)
  return identity
}
