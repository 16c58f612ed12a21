import { setFlagsFromString } from 'node:v8'

/** Flag that stops V8's worker threads from compiling code. Only effective at process start. */
export const noBackgroundCode = '--no-maglev-build-code-on-background'

/**
 * Exits with a clear message if the Node.js version is too old. This module imports nothing that old versions lack, so
 * the check can run on them.
 */
export function checkNode (versions: { readonly node: string } = process.versions): void {
  const [major = 0, minor = 0] = versions.node.split('.').map(Number)
  // Work around a deadlock on exit in Node 24: `process.exit` waits for V8's worker threads, while a worker that is
  // compiling waits for a garbage collection on the main thread. Long-running programs restart with background
  // compilation turned off (lean-heap.ts). Short-lived programs disable the Maglev compiler instead. They must not
  // change Maglev's other flags at run time, because the workers read those flags and V8 would crash.
  if (major === 24 && !process.execArgv.includes(noBackgroundCode)) setFlagsFromString('--no-maglev')
  if (major > 22 || (major === 22 && minor >= 19)) return
  process.stderr.write(
    `This program needs Node 22.19 or newer; this is Node ${versions.node}. See https://nodejs.org.\n`
  )
  process.exit(1)
}
