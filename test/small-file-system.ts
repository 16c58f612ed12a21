/** Mounts small file systems for tests, for example to simulate a full disk. */
import { execFileSync, spawn, spawnSync } from 'node:child_process'
import { renameSync, rmSync, truncateSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'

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

/** An ext4 file system on a loop device. */
export interface LoopDisk {
  /** Replaces the disk with a copy of its backing file, which lacks all that is only in the page cache. */
  readonly cutPower: () => void
  /** Aborts the journal, as an I/O error does. The disk is then read-only until `mountAgain`. */
  readonly abort: () => void
  /** Makes all reads and writes of the device fail. The file system stays mounted, and its page cache still works. */
  readonly kill: () => void
  readonly mountAgain: () => void
  readonly remove: () => void
}

/** Moves the files of a folder to a new disk that is mounted on it. Returns undefined if this machine cannot do that. */
export function mountExt4 (folder: string, mebibytes: number): LoopDisk | undefined {
  const image = `${folder}.ext4`
  // With these options, no background write of metadata overlaps the copy.
  const mount = (): unknown => execFileSync('mount', ['-o', 'loop,commit=600,noinit_itable', image, folder])
  try {
    execFileSync('mkfs.ext4', ['-q', '-b', '4096', '-m', '0', '-d', folder, image, `${mebibytes}M`])
    mount()
  } catch {
    rmSync(image, { force: true })
    return undefined
  }
  return {
    cutPower: () => {
      execFileSync('cp', ['--sparse=always', image, `${image}.copy`])
      execFileSync('umount', [folder])
      renameSync(`${image}.copy`, image)
      mount()
    },
    abort: () => void spawnSync('mount', ['-o', 'remount,abort', folder]),
    kill: () => {
      const device = execFileSync('findmnt', ['-no', 'SOURCE', folder], { encoding: 'utf8' }).trim()
      truncateSync(image)
      execFileSync('losetup', ['--set-capacity', device])
    },
    mountAgain: () => {
      // The open files of a process keep the old mount, so the new one needs a copy.
      execFileSync('umount', ['-l', folder])
      execFileSync('cp', ['--sparse=always', image, `${image}.copy`])
      renameSync(`${image}.copy`, image)
      mount()
    },
    remove: () => {
      spawnSync('umount', ['-l', folder])
      rmSync(image)
    }
  }
}

export interface HangingDisk {
  /** Makes all calls wait, apart from those that the kernel's cache serves. */
  readonly hang: () => void
  readonly resume: () => void
  readonly remove: () => void
}

/** Mounts a FUSE file system whose driver can be stopped. Returns undefined if this machine cannot do that. */
export async function mountHanging (folder: string, mebibytes: number): Promise<HangingDisk | undefined> {
  const image = `${folder}.exfat`
  spawnSync('truncate', ['-s', `${mebibytes}M`, image])
  const isMade = spawnSync('mkfs.exfat', [image]).status === 0
  const device = isMade ? spawnSync('losetup', ['--find', '--show', image], { encoding: 'utf8' }).stdout?.trim() : ''
  rmSync(image, { force: true })
  if (!device) return undefined
  // With -d, the driver stays in the foreground.
  const driver = spawn('mount.exfat-fuse', ['-d', device, folder], { stdio: 'ignore' }).on('error', () => {})
  const remove = (): void => {
    driver.kill('SIGKILL')
    spawnSync('umount', ['-l', folder])
    spawnSync('losetup', ['-d', device])
  }
  while (spawnSync('mountpoint', ['-q', folder]).status !== 0) {
    await sleep(50)
    if (driver.exitCode === null) continue
    remove()
    return undefined
  }
  return { hang: () => void driver.kill('SIGSTOP'), resume: () => void driver.kill('SIGCONT'), remove }
}
