/** Mounts small file systems for tests, for example to simulate a full disk. */
import { spawnSync } from 'node:child_process'

/**
 * Mounts a tmpfs of this size on an empty folder. Returns false if mounting fails, as it does without the necessary
 * privileges.
 */
export const mountSmall = (folder: string, mebibytes: number): boolean =>
  spawnSync('mount', ['-t', 'tmpfs', '-o', `size=${mebibytes}m`, 'tmpfs', folder]).status === 0

/**
 * Mounts a 64 MiB exFAT or FAT file system, which has no hard links, on an empty folder. `image` is the backing file.
 * Returns an unmount function, or undefined if this machine cannot mount it.
 */
export function mountWithoutLinks (folder: string, image: string): (() => void) | undefined {
  const works = (command: string, ...args: readonly string[]): boolean => spawnSync(command, args).status === 0
  const mounts = (make: string, ...types: readonly string[]): boolean =>
    works(make, image) && types.some((type) => works('mount', '-t', type, '-o', 'loop', image, folder))
  if (
    !works('truncate', '-s', '64M', image)
    || !(mounts('mkfs.exfat', 'exfat', 'exfat-fuse') || mounts('mkfs.vfat', 'vfat'))
  ) return undefined
  return () => {
    spawnSync('umount', [folder])
    const [device] = spawnSync('losetup', ['-j', image], { encoding: 'utf8' }).stdout.split(':')
    if (device !== undefined && device !== '') spawnSync('losetup', ['-d', device])
  }
}
