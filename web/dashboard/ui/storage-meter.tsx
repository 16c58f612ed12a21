/** Shows how the capacity of a store divides into used space, the bin and free space. */
import type { JSX } from 'preact'
import type { StorageUse } from '../../../src/config/settings/types.ts'
import { formatBytes } from '../format.ts'
import { Meter } from './progress.tsx'

/** kubo without `StorageMax` reports a limit of 2^64 - 1 bytes. */
const noLimit = 2 ** 63

export function StorageMeter (
  { label, use: { capacity, used, bin, free } }: { readonly label: string, readonly use: StorageUse }
): JSX.Element {
  if (capacity >= noLimit) return <p class="muted">{formatBytes(used)} used, no limit</p>
  const [value, extra] = capacity === 0 ? [1, 0] : [used / capacity, (bin ?? 0) / capacity]
  return (
    <div class="storage-meter">
      <Meter label={label} value={value} extra={extra} text={formatBytes(capacity)} />
      <p class="num">
        <span class="used">{formatBytes(used)} used</span>{' '}
        {bin !== undefined && <span class="bin">{formatBytes(bin)} in the bin</span>}{' '}
        <span>{formatBytes(free)} free</span>
      </p>
    </div>
  )
}
