/**
 * Works around a deadlock that Node.js 26.15.1 still has (https://github.com/nodejs/node/issues/54918). `process.exit`
 * waits for V8's worker threads, while a worker that allocates compiled code waits for a garbage collection on the main
 * thread. Two compilers allocate code on worker threads: Sparkplug and Maglev.
 */
import { setFlagsFromString } from 'node:v8'

const maglevOnMainThread = '--no-maglev-build-code-on-background'

/**
 * V8 flags that prevent the deadlock. A program passes them when it re-executes itself, because setting them at run
 * time would crash V8, whose worker threads read them.
 */
export const startupFlags: readonly string[] = [maglevOnMainThread]

/**
 * Prevents the deadlock: runs the Sparkplug compiler on the main thread, and disables the Maglev compiler unless the
 * process was started with `startupFlags`. V8 only prints a warning if it does not know a flag that is set here.
 */
export function preventExitDeadlock (): void {
  setFlagsFromString('--no-concurrent-sparkplug')
  if (!process.execArgv.includes(maglevOnMainThread)) setFlagsFromString('--no-maglev')
}
