/** Size limits for data from other peers. Anything larger is rejected without being decoded. */

/** A delta is committed as soon as it reaches this size, in bytes. */
export const maxDeltaBytes = 1024 * 1024
/** Maximum block size in bytes: the bitswap limit plus a little framing overhead. */
export const maxBlockBytes = 2 * 1024 * 1024 + 4096
/** Maximum number of elements and tombstones in one delta. The smallest legitimate entry has about 40 bytes. */
export const maxDeltaEntries = 65_536
/** Maximum number of links in a block, or heads in a broadcast. */
export const maxLinks = 8192
/** Maximum broadcast size in bytes. */
export const maxBroadcastBytes = 1024 * 1024
/** Maximum length of a key or ID string. */
export const maxKeyLength = 1024
/**
 * Maximum block priority, chosen so that priorities remain safe integers. A legitimate priority is a DAG height and
 * stays far below this.
 */
export const maxPriority = Number.MAX_SAFE_INTEGER - 1
