import { stat } from 'node:fs/promises'

/** Returns the attributes by which the cache of `publish` recognizes an unchanged file, and which `tar` cannot restore. */
export async function identityOf (path: string): Promise<string> {
  const { mtimeNs, ctimeNs, ino } = await stat(path, { bigint: true })
  return `${mtimeNs} ${ctimeNs} ${ino}`
}
