/** A file system in memory that loses everything that POSIX and Linux allow it to lose. It outlives its processes. */
import { basename, dirname, normalize, sep } from 'node:path'
import type { FileSystem, OpenFile } from '../../../../../node/ipfs/disks/file-system.ts'
import { SimFile } from './sim-file.ts'
import { type Dispatch, type Fault, systemError, throwIfFailed, withoutFaults } from './system-calls.ts'

/** One mounted file system. Every folder on it exists. */
export class SimDevice {
  readonly root: string
  capacity: number
  /** The bytes that other programs use. */
  foreignBytes = 0
  /** While false, its paths do not exist, and its open files fail. */
  isAttached = true
  detachments = 0
  /** The files by path. */
  readonly files = new Map<string, SimFile>()
  /** The folder entries that are certain to survive a power loss. */
  readonly durableFiles = new Map<string, SimFile>()
  /** The files that a snapshot retains. Like open files, they keep their space after an unlink. */
  snapshot: readonly SimFile[] = []
  readonly descriptors = new Map<OpenFile, SimFile>()

  constructor (root: string, capacity: number) {
    this.root = normalize(root)
    this.capacity = capacity
  }

  get free (): number {
    let used = this.foreignBytes
    for (const { bytes } of new Set([...this.files.values(), ...this.snapshot, ...this.descriptors.values()])) {
      used += bytes.length
    }
    return Math.max(0, this.capacity - used)
  }

  /** Makes the creation or removal of the selected paths durable. */
  syncEntries (isSelected: (path: string) => boolean): void {
    for (const path of new Set([...this.files.keys(), ...this.durableFiles.keys()])) {
      const file = this.files.get(path)
      if (file === this.durableFiles.get(path) || !isSelected(path)) continue
      if (file === undefined) this.durableFiles.delete(path)
      else this.durableFiles.set(path, file)
    }
  }

  /** Each unsynced page and folder entry survives with the probability `survival`, independently of the others. */
  cutPower (survival: number, random: () => number): void {
    this.syncEntries(() => random() < survival)
    this.files.clear()
    for (const [path, file] of this.durableFiles) {
      file.cutPower(survival, random)
      this.files.set(path, file)
    }
  }

  /** Pulls the cable. Unsynced pages are lost, and the open files keep failing after the disk has returned. */
  detach (): void {
    this.isAttached = false
    this.detachments++
    for (const file of this.files.values()) file.cutPower(0, () => 0)
  }

  backUp (): ReadonlyMap<string, Uint8Array> {
    return new Map([...this.files].map(([path, { bytes }]) => [path, bytes]))
  }

  /** Replaces all files, durably. */
  restore (backup: ReadonlyMap<string, Uint8Array>): void {
    this.files.clear()
    for (const [path, bytes] of backup) this.files.set(path, new SimFile(bytes))
    this.syncEntries(() => true)
  }
}

export class SimFileSystem {
  readonly devices: SimDevice[] = []
  /** Called for a use of a descriptor after its `close`, which would reach another file on a real system. */
  onMisuse: (text: string) => void = () => {}

  /** While this is set, reads return a flipped bit wherever they contain these bytes. */
  misread: Uint8Array | undefined
  #wrongReads = 0

  get openFiles (): number {
    return this.devices.reduce((sum, { descriptors }) => sum + descriptors.size, 0)
  }

  mount (root: string, capacity = Infinity): SimDevice {
    const device = new SimDevice(root, capacity)
    this.devices.push(device)
    return device
  }

  deviceOf (path: string): SimDevice {
    const device = this.devices.findLast(({ root }) => (path + sep).startsWith(root + sep))
    if (device?.isAttached !== true) throw systemError('ENOENT', path)
    return device
  }

  fileAt (path: string): SimFile {
    const file = this.deviceOf(path).files.get(path)
    if (file === undefined) throw systemError('ENOENT', path)
    return file
  }

  /** Closes the files of a killed process. The page cache stays. */
  kill (): void {
    for (const { descriptors } of this.devices) descriptors.clear()
  }

  cutPower (survival: number, random: () => number): void {
    this.kill()
    for (const device of this.devices) device.cutPower(survival, random)
  }

  /** Returns the system calls of one process. */
  open (dispatch: Dispatch = withoutFaults): FileSystem {
    const call = <T>(name: string, path: string, effect: (device: SimDevice) => T): Promise<T> =>
      dispatch({ name, path }, (fault) => {
        throwIfFailed(fault, path)
        return effect(this.deviceOf(path))
      })
    return {
      open: (path, mode) =>
        call(mode === 'create' ? mode : 'open', path, (device) => {
          if (mode === 'create') {
            if (device.files.has(path)) throw systemError('EEXIST', path)
            if (device.free === 0) throw systemError('ENOSPC', path)
            device.files.set(path, new SimFile())
          }
          return this.#descriptor(dispatch, path, mode !== 'read')
        }),
      size: (path) => call('size', path, () => this.fileAt(path).bytes.length),
      list: (folder) =>
        call(
          'list',
          folder,
          ({ files }) =>
            [...files.keys()].filter((path) => dirname(path) === folder).map((path) => basename(path)).sort()
        ),
      unlink: (path) =>
        call('unlink', path, ({ files }) => {
          if (!files.delete(path)) throw systemError('ENOENT', path)
        }),
      syncFolder: (folder) =>
        call('syncFolder', folder, (device) => device.syncEntries((path) => dirname(path) === folder)),
      space: (folder) =>
        call('space', folder, (device) => ({
          free: device.free,
          total: device.capacity,
          device: this.devices.indexOf(device)
        }))
    }
  }

  #descriptor (dispatch: Dispatch, path: string, isWritable: boolean): OpenFile {
    const [device, file] = [this.deviceOf(path), this.fileAt(path)]
    const { detachments } = device
    const call = <T>(name: string, effect: (limit: (length: number) => number, fault?: Fault) => T): Promise<T> =>
      dispatch({ name, path }, (injected) => {
        if (!device.descriptors.has(descriptor) || (name === 'write' && !isWritable)) {
          this.onMisuse(`${name} on a closed or read-only descriptor of ${path}`)
          throw systemError('EBADF', path)
        }
        const fault = device.isAttached && device.detachments === detachments ? injected : 'EIO'
        if (name === 'close') device.descriptors.delete(descriptor)
        if (name === 'sync' && fault !== undefined && fault !== 'short') file.failSync()
        // A read fails only if it has to go to the disk.
        if (name === 'read' && fault === 'EIO') file.evict()
        throwIfFailed(fault, path)
        return effect((length) => fault === 'short' ? Math.ceil(length / 2) : length, fault)
      })
    const descriptor: OpenFile = {
      read: (buffer, position) =>
        call('read', (limit, fault) => {
          const { bytes, badByte = -1 } = file
          const part = bytes.subarray(position, position + limit(buffer.length))
          if (badByte >= position && badByte < position + part.length) throw systemError('EIO', path)
          buffer.set(part)
          // Consecutive wrong reads differ, as they do with a bad cable.
          const at = fault === 'wrong' ? 7919 * ++this.#wrongReads % part.length : NaN
          if (at >= 0) buffer[at] = (part[at] ?? 0) ^ (1 << this.#wrongReads % 7)
          const found = this.misread === undefined ? -1 : part.indexOf(this.misread)
          if (found >= 0) buffer[found] = (part[found] ?? 0) ^ 1
          return part.length
        }),
      write: (parts, position) =>
        call('write', (limit) => {
          const bytes = Buffer.concat(parts)
          const count = Math.min(limit(bytes.length), file.bytes.length + device.free - position)
          if (count <= 0) throw systemError('ENOSPC', path)
          file.write(bytes.subarray(0, count), position)
          return count
        }),
      sync: () => call('sync', () => file.sync()),
      close: () => call('close', () => {})
    }
    device.descriptors.set(descriptor, file)
    return descriptor
  }
}
