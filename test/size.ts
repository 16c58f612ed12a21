/**
 * Measures the disk usage after `npm i` of the packed tarball. Fails if the usage exceeds `limit` (in MB) or if one of
 * the programs does not start.
 */
import { mkdtemp, readdir, rm, stat } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { checkInstallation, command, install, pack } from './packed.ts'

const limit = 150
const folder = await mkdtemp(join(tmpdir(), 'pinswarm-size-'))

async function bytesBelow (path: string): Promise<number> {
  let total = 0
  for (const entry of await readdir(path, { recursive: true, withFileTypes: true })) {
    if (entry.isFile()) total += (await stat(join(entry.parentPath, entry.name))).size
  }
  return total
}

try {
  const { tarball, size } = pack(folder)
  const consumer = await install(folder, tarball)
  const bytes = await bytesBelow(join(consumer, 'node_modules'))
  const disk = Number(command('du', ['-sk', 'node_modules'], consumer).split('\t')[0]) / 1024
  const packages = command('npm', ['ls', '--all', '--parseable'], consumer).trim().split('\n').length - 1
  checkInstallation(consumer)
  process.stdout.write(
    `tarball ${(size / 1e6).toFixed(1)} MB; installed ${(bytes / 1e6).toFixed(0)} MB in ${packages} packages (${
      disk.toFixed(0)
    } MiB on disk); limit ${limit} MB\n`
  )
  if (Math.max(bytes / 1e6, disk * 1.048576) > limit) process.exitCode = 1
} finally {
  await rm(folder, { recursive: true, force: true })
}
