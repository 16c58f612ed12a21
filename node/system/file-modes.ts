/** Finds the file systems that store no modes, and report invented ones. It does not write to them. */
import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'

export interface Mount {
  readonly path: string
  readonly type: string
  readonly options: readonly string[]
}

/** `fuseblk` is exFAT or NTFS through FUSE. */
const typesWithoutModes = new Set('exfat fuseblk msdos msdosfs ntfs ntfs3 smbfs vboxsf vfat'.split(' '))

export const hasNoModes = ({ type, options }: Mount): boolean =>
  typesWithoutModes.has(type)
  || (options.includes('nounix') && !options.includes('modefromsid') && !options.includes('cifsacl'))
  // A Windows drive in WSL.
  || ((type === 'drvfs' || options.includes('aname=drvfs')) && !options.includes('metadata'))

/** Reads `/proc/self/mounts`, or the output of `mount` on macOS and FreeBSD. Skips malformed lines. */
export const parseMounts = (text: string): readonly Mount[] =>
  text.split('\n').flatMap((line) => {
    const [, escaped, type = '', options = ''] = /^\S+ (\/\S*) (\S+) (\S+) \d+ \d+$/.exec(line) ?? []
    if (escaped !== undefined) {
      const path = escaped.replace(/\\([0-7]{3})/g, (_, code: string) => String.fromCodePoint(Number.parseInt(code, 8)))
      return { path, type, options: options.split(/[,;]/) }
    }
    const [start, end] = [line.indexOf(' on /'), line.lastIndexOf(' (')]
    if (start < 0 || end < start || !line.endsWith(')')) return []
    const [first = '', ...others] = line.slice(end + 2, -1).split(', ')
    return { path: line.slice(start + 4, end), type: first, options: others }
  })

function readMounts (): readonly Mount[] {
  try {
    return parseMounts(
      process.platform === 'linux'
        ? readFileSync('/proc/self/mounts', 'utf8')
        : execFileSync('/sbin/mount', { encoding: 'utf8', timeout: 10_000 })
    )
  } catch {
    return []
  }
}

/** Returns the mount that has a real path. A later one hides an earlier one at the same path. */
export const mountOf = (mounts: readonly Mount[], path: string): Mount | undefined =>
  mounts.filter((each) => `${path}/`.startsWith(each.path.replace(/\/?$/, '/')))
    .reduce<Mount | undefined>((best, each) => each.path.length >= (best?.path.length ?? 0) ? each : best, undefined)

/** How long an answer is reused, in ms. Another disk can get the number of a device. */
const maxAge = 5000
const devices = new Map<bigint, { readonly lacks: boolean, readonly time: number }>()

/** Returns true if a device has no modes. `realPath` returns the path of one of its entries. */
export function deviceLacksModes (device: bigint, realPath: () => string): boolean {
  if (process.platform === 'win32') return true
  const [known, time] = [devices.get(device), performance.now()]
  if (known !== undefined && time - known.time < maxAge) return known.lacks
  const mount = mountOf(readMounts(), realPath())
  const lacks = mount !== undefined && hasNoModes(mount)
  devices.set(device, { lacks, time })
  return lacks
}
