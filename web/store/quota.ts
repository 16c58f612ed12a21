/** Queries the origin's storage quota and whether the browser may evict its data. */

/**
 * The browser's storage estimate in bytes. `usage` includes data that the browser's databases have not compacted yet.
 */
export interface QuotaEstimate {
  readonly usage: number
  readonly quota: number
  /** True if the browser will not evict the data automatically. */
  readonly persisted: boolean
}

/** Returns `navigator.storage`, which is undefined outside a secure context. */
const manager = (): StorageManager | undefined => (navigator as { readonly storage?: StorageManager }).storage

/** Returns the storage estimate, or undefined if the browser provides none. */
export async function estimateQuota (): Promise<QuotaEstimate | undefined> {
  const storage = manager()
  if (storage === undefined) return undefined
  try {
    const [{ usage, quota }, persisted] = await Promise.all([storage.estimate(), storage.persisted()])
    return usage === undefined || quota === undefined ? undefined : { usage, quota, persisted }
  } catch {
    return undefined
  }
}

/** Requests persistent storage for this origin and returns true if it is granted. Not available in workers. */
export async function askPersist (): Promise<boolean> {
  const storage = manager()
  if (storage === undefined || !('persist' in storage)) return false
  try {
    return await storage.persisted() || await storage.persist()
  } catch {
    return false
  }
}
