/**
 * The list of a pack store's disks. The `store disk` commands edit the list. The process that has the store open
 * applies the changes within seconds, and then writes a report for the commands to read.
 */
import { join, resolve } from 'node:path'
import { errorText } from '../../../src/base/component.ts'
import { checked, type Infer, listOf, mark, optional, struct, text } from '../../../src/base/encoding/json-codec.ts'
import { fileVersion, readIfExists } from '../../system/files.ts'
import { writeStoreFile } from './layout.ts'

export const maxDisks = 256
/** The folder of the first disk. The path is relative to the store, so that the store can be moved. */
export const firstDisk = 'blocks/packs'

const listedDisk = struct({
  folder: checked(text, (folder) => folder !== '', 'must not be empty'),
  emptying: mark
})
const diskList = checked(
  listOf(listedDisk),
  ({ length }) => length > 0 && length <= maxDisks,
  `must list 1 to ${maxDisks} disks`
)
const failedDisks = optional(listOf(struct({ folder: text, error: text })))
const diskReport = struct({
  /** The `fileVersion` of the disk list that the store has applied. */
  version: text,
  problems: listOf(text),
  /** The disks that the store counts as missing. Commands do not access them, because the access may hang. */
  missing: failedDisks,
  /** The disks that the store can read, but not write. */
  unwritable: failedDisks
})

export type ListedDisk = Infer<typeof listedDisk>
export type DiskReport = Infer<typeof diskReport>

export const decodeDiskList = (json: string): readonly ListedDisk[] => diskList.decode(JSON.parse(json), 'disks')
export const decodeDiskReport = (json: string): DiskReport => diskReport.decode(JSON.parse(json), 'report')

export const diskListFile = (store: string): string => join(store, 'disks.json')
export const diskReportFile = (store: string): string => join(store, 'disks-report.json')
export const pathOfDisk = (store: string, { folder }: ListedDisk): string => resolve(store, folder)
export const hasAddedDisks = (disks: readonly ListedDisk[]): boolean => disks.some(({ folder }) => folder !== firstDisk)

export async function readDisks (store: string): Promise<readonly ListedDisk[]> {
  const json = await readIfExists(diskListFile(store))
  try {
    const disks = json === undefined ? [{ folder: firstDisk }] : decodeDiskList(json)
    if (new Set(disks.map((disk) => pathOfDisk(store, disk))).size === disks.length) return disks
    throw new Error('it lists a folder twice')
  } catch (cause) {
    const remedy = 'Correct it, or delete it and add the disks again'
    throw new Error(`${diskListFile(store)} is damaged: ${errorText(cause)}. ${remedy}`, { cause })
  }
}

export async function writeDisks (store: string, disks: readonly ListedDisk[]): Promise<void> {
  await writeStoreFile(diskListFile(store), JSON.stringify(diskList.encode(disks), undefined, 2))
}

/** Reads the store's report on its disks. Returns undefined if the report is missing or unreadable. */
export const readReport = async (store: string): Promise<DiskReport | undefined> =>
  await readIfExists(diskReportFile(store)).then((json = '') => decodeDiskReport(json)).catch(() => undefined)

/** Like `readReport`, but returns undefined until the store has applied the current list of disks. */
export async function currentReport (store: string): Promise<DiskReport | undefined> {
  const report = await readReport(store)
  return report?.version === await fileVersion(diskListFile(store)) ? report : undefined
}

export async function writeReport (store: string, report: DiskReport): Promise<void> {
  const json = JSON.stringify(diskReport.encode(report))
  if (json !== JSON.stringify(await readReport(store))) await writeStoreFile(diskReportFile(store), json)
}
