/** Warns about a configuration folder on Windows whose keys others may be able to read. */
import { realpath } from 'node:fs/promises'
import { homedir } from 'node:os'
import { isAbsolute, relative, sep } from 'node:path'
import type { Findings } from '../../src/config/schema/diagnostics.ts'

/** The environment variables in which OneDrive names the folders that it syncs. */
const oneDriveVariables = ['OneDrive', 'OneDriveConsumer', 'OneDriveCommercial']

/** Returns true if `path` is in `parent`, after links and short names are resolved. Returns false if either is missing. */
async function isInside (path: string, parent: string): Promise<boolean> {
  try {
    const way = relative(await realpath(parent), await realpath(path))
    // The path is absolute if the two are on different drives.
    return !isAbsolute(way) && way.split(sep)[0] !== '..'
  } catch {
    return false
  }
}

/**
 * Adds the warnings about the location of a folder. Windows ignores file modes: a file inherits the access control list
 * (ACL) of its folder, which by default is private only in the user's profile. The ACL is neither read nor changed.
 */
export async function inspectLocation (folder: string, findings: Findings): Promise<void> {
  if (process.platform !== 'win32') return
  const profile = homedir()
  if (!await isInside(folder, profile)) {
    findings.warn(
      folder,
      ` is outside your user profile, so other users of this computer may be able to read its keys and the cluster secret. Move it into ${profile}, or make sure under Properties > Security that only you have access`
    )
  }
  for (const oneDrive of oneDriveVariables.flatMap((name) => process.env[name] || [])) {
    if (!await isInside(folder, oneDrive)) continue
    return findings.warn(
      folder,
      ` is in OneDrive, which uploads its keys and can damage its databases. Stop the server, and move the folder out of ${oneDrive}`
    )
  }
}
