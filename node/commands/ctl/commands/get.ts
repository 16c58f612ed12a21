/** `ipfs-cluster-ctl get`. */
import { lstat } from 'node:fs/promises'
import { join } from 'node:path'
import { printable } from '../../../../src/encoding/printable.ts'
import { command, text, UsageError } from '../command.ts'
import { download } from '../download.ts'
import { parseTarget } from '../ids.ts'
import { searchTimeout, timeoutOf } from './cat.ts'

/** Returns the last segment of a path. Replaces `.` and `..`, so that the name cannot escape the output folder. */
function nameOf (target: string): string {
  const name = target.split('/').findLast((segment) => segment !== '') ?? ''
  return name === '.' || name === '..' ? '_' : name
}

const isFolder = async (path: string): Promise<boolean> =>
  await lstat(path).then((found) => found.isDirectory(), () => false)

export const get = command({
  usage: '<CID|path>',
  description:
    `Downloads a file or directory from the cluster, named after its CID or the last segment of its path. A file appears only
once it is complete. Names and link targets are preserved byte for byte, and stored modes and modification times are
restored. If the file system treats two names as equal, one entry is skipped and reported, and the exit code is 1.`,
  examples: [
    ['get QmZ5Ya… -o photos', 'save a directory as ./photos'],
    ['get QmZ5Ya…/2024/cat.jpg', 'save one of its files as ./cat.jpg']
  ],
  flags: {
    output: text('path', 'output path; if it is an existing directory, the content is saved inside it', 'o'),
    searchTimeout
  },
  run: async ({ client, args, flags, signal, err }) => {
    if (args[0] === undefined) throw new UsageError('get needs a CID or path, as in: get bafy… -o photos')
    const target = parseTarget(args[0])
    const wanted = flags.output === '' ? '.' : flags.output
    const path = await isFolder(wanted) ? join(wanted, nameOf(target)) : wanted
    const skipped = await download(client, target, path, { signal, timeout: timeoutOf(flags) })
    for (const entry of skipped) {
      err(`skipped ${entry.source}: the name ${printable(entry.path)} conflicts with another entry\n`)
    }
    if (skipped.length > 0) {
      throw new Error(
        `entries skipped because of a name conflict: ${skipped.length}. Download each with: get <CID> -o <path>`
      )
    }
  }
})
