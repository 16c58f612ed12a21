/**
 * The file operations that run once per block. They use plain descriptors, which cost less CPU time than the
 * `FileHandle` objects of `node:fs/promises`. A call that can wait for the disk runs on the thread pool. The others are
 * synchronous, because a round trip to the pool costs more than they do.
 */
import * as fs from 'node:fs'
import { promisify } from 'node:util'
import { codeOf } from '../../system/files.ts'

const open = promisify(fs.open)
const read = promisify(fs.read)
const write = promisify(fs.write)
const fdatasync = promisify(fs.fdatasync)
export const stat = promisify(fs.stat)
export const unlink = promisify(fs.unlink)

/** Reads a whole file into a buffer of its own. */
export async function readFile (path: string): Promise<Uint8Array> {
  const descriptor = await open(path, 'r')
  try {
    const { size } = fs.fstatSync(descriptor)
    const bytes = new Uint8Array(Buffer.allocUnsafeSlow(size).buffer, 0, size)
    for (let length = 0; length < size;) {
      const { bytesRead } = await read(descriptor, bytes, length, size - length, length)
      if (bytesRead === 0) return bytes.slice(0, length)
      length += bytesRead
    }
    return bytes
  } finally {
    fs.closeSync(descriptor)
  }
}

/** Returns the size of a file, and its first bytes. */
export async function readStart (path: string): Promise<{ readonly size: number, readonly start: Uint8Array }> {
  const descriptor = await open(path, 'r')
  try {
    const { buffer, bytesRead } = await read(descriptor, new Uint8Array(8), 0, 8, 0)
    return { size: fs.fstatSync(descriptor).size, start: buffer.subarray(0, bytesRead) }
  } finally {
    fs.closeSync(descriptor)
  }
}

export async function writeFile (path: string, bytes: Uint8Array): Promise<void> {
  const descriptor = await open(path, 'w')
  try {
    for (let length = 0; length < bytes.length;) length += (await write(descriptor, bytes, length)).bytesWritten
  } finally {
    fs.closeSync(descriptor)
  }
}

/** Syncs a file's data to disk. */
export async function syncFile (path: string): Promise<void> {
  // Open the file for writing, which Windows requires for a sync. Fall back to reading, because a block file that was
  // restored from a backup may be read-only.
  const descriptor = await open(path, 'r+').catch(async (error: unknown) => {
    if (codeOf(error) !== 'EACCES') throw error
    return await open(path, 'r')
  })
  try {
    await fdatasync(descriptor)
  } finally {
    fs.closeSync(descriptor)
  }
}
