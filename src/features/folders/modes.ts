/** Decides whose mode an entry has in a folder that merges. A local change wins over that of someone else. */
import type { AgreedModes } from './record.ts'

/**
 * Stands for the mode 0, which UnixFS cannot tell from a missing one. It is the setuid bit, which a download drops, so
 * that the entry is restored without any permission.
 */
export const noAccess = 0o4000

export const agreedModes = (mode: number | undefined, stored: number | undefined): AgreedModes => ({
  mode,
  storedMode: mode === undefined || stored === mode ? undefined : stored
})

/**
 * Returns the agreed modes of an entry. If they are unknown, the mode in the name counts as the newer one, unless it
 * would let more people read the entry.
 */
export function modesOf (entry: AgreedModes | undefined, local: number, stored: number | undefined): AgreedModes {
  if (entry?.mode !== undefined) return { mode: entry.mode, storedMode: entry.storedMode }
  return agreedModes(local, ((stored ?? 0) & ~local & 0o044) === 0 ? undefined : stored)
}

/** Returns the stored mode if someone else has changed it, and the user has not changed the local one. */
export function arrivingMode (
  entry: AgreedModes | undefined,
  local: number,
  stored: number | undefined
): number | undefined {
  const { mode, storedMode = mode } = modesOf(entry, local, stored)
  return local === mode && stored !== storedMode ? stored : undefined
}
