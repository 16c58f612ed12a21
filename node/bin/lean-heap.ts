/**
 * Limits the memory of a long-running peer, which would otherwise stay at its peak usage.
 *
 * Under load, V8's young generation grows to 134 MB, and the old generation to more than twice the live data.
 * Tighter limits than these would slow uploads. Outside V8, glibc gives each thread its own heap (an arena). LevelDB's
 * buffers are allocated on one thread and freed on another, which fragments the arenas.
 */
import { acceptedFlags } from '../system/v8-flags.ts'
import { startupFlags } from './exit-deadlock.ts'

/** Flag for the size of the young generation, in MiB. Can only be set at process start. */
const youngLimit = '--max-semi-space-size'
/**
 * V8 flags that reduce full garbage collections during transfers. The first counts buffers as part of the heap. Without
 * it, V8 runs a full collection after every 64 MB of buffer allocations, even short-lived ones, and an upload allocates
 * that much for every 15 MiB of data. The second raises the initial heap limit to make room for those buffers.
 */
const bufferFlags = ['--external-memory-accounted-in-global-limit', '--initial-old-space-size=96']
/**
 * Environment variable that limits the number of glibc's arenas (per-thread heaps). Other C libraries ignore it. The
 * peer's threads allocate so little memory that sharing an arena does not slow them down.
 */
const arenaLimit = 'MALLOC_ARENA_MAX'
/** Environment variable for the size of Node's thread pool. Syncing blocks can occupy all of its default 4 threads. */
const poolSize = 'UV_THREADPOOL_SIZE'

/**
 * Re-executes this process with V8 memory limits, keeping its process ID. Does nothing if the user has set the size of
 * the young generation, or if the system lacks `execve`.
 *
 * - `percent` is how far the old generation may grow beyond the live data between collections.
 * - Set `isSmall` for a command with little live data, for which full collections are cheap.
 */
export function leanHeap (percent = 100, { isSmall = false } = {}): void {
  // On Windows, `execve` exists, but prints a warning and throws.
  if (process.platform === 'win32') return
  const chosen = [...process.execArgv, process.env['NODE_OPTIONS'] ?? ''].join(' ')
  if (/--(?:max|min)[-_]semi[-_]space[-_]size/.test(chosen)) return
  const flags = acceptedFlags([
    `${youngLimit}=${isSmall ? 8 : 16}`,
    `--heap-growing-percent=${percent}`,
    ...startupFlags,
    ...isSmall ? [] : bufferFlags
  ])
  // `youngLimit` also marks a process that has been restarted, so without it the restarts would never end.
  if (!flags.some((flag) => flag.startsWith(youngLimit))) return
  try {
    process.execve?.(process.execPath, [process.execPath, ...flags, ...process.execArgv, ...process.argv.slice(1)], {
      [arenaLimit]: '2',
      [poolSize]: '16',
      ...process.env
    })
  } catch { /* execve is unavailable in some sandboxes: keep V8's defaults */ }
}
