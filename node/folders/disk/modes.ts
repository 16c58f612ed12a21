/** Reads the modes of local entries, as far as their disk has any. */
import type { BigIntStats } from 'node:fs'
import { dirname } from 'node:path'
import { deviceLacksModes } from '../../system/file-modes.ts'
import { realPathOf } from './files.ts'
import { statsOf } from './inspect.ts'

/** Returns true if an entry exists, and is on a system without modes, such as Windows or exFAT. */
export const lacksModes = (path: string, stats: BigIntStats | undefined = statsOf(path)): boolean =>
  stats !== undefined && deviceLacksModes(stats.dev, () => {
    try {
      return realPathOf(stats.isSymbolicLink() ? dirname(path) : path)
    } catch {
      return path
    }
  })

/** Returns the mode of a file or folder. Returns undefined for any other entry, and on a system without modes. */
export const modeAt = (path: string, stats: BigIntStats | undefined = statsOf(path)): number | undefined =>
  (stats?.isFile() === true || stats?.isDirectory() === true) && !lacksModes(path, stats)
    ? Number(stats.mode) & 0o7777
    : undefined
