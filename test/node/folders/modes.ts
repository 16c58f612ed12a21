/** Reads and changes the modes and dates of local entries. */
import { chmodSync, lstatSync, lutimesSync, readdirSync } from 'node:fs'
import { join } from 'node:path'

/** Lists the top folder and everything below it, except for its record. */
const pathsIn = (folder: string): readonly string[] =>
  ['', ...readdirSync(folder, { recursive: true, encoding: 'utf8' })].filter((path) => !path.startsWith('.pinswarm'))

/** Returns the mode of each entry in octal, by its path. */
export const modesIn = (folder: string): Readonly<Record<string, string>> =>
  Object.fromEntries(pathsIn(folder).map((path) => [path, (lstatSync(join(folder, path)).mode & 0o7777).toString(8)]))

/** Returns the date of each entry in whole seconds, by its path. */
export const datesIn = (folder: string): Readonly<Record<string, number>> =>
  Object.fromEntries(pathsIn(folder).map((path) => [path, Math.round(lstatSync(join(folder, path)).mtimeMs / 1000)]))

export function setModes (folder: string, modes: Readonly<Record<string, string>>): void {
  for (const [path, mode] of Object.entries(modes)) chmodSync(join(folder, path), mode)
}

export function setDates (folder: string, seconds: number): void {
  for (const path of pathsIn(folder)) lutimesSync(join(folder, path), seconds, seconds)
}
