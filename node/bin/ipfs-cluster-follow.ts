#!/usr/bin/env node
/** Entry point of the program that runs follower peers. See ../commands/follow. */
import { asksForHelp, loadBundle } from './bundles.ts'
import { enableCompileCache } from './compile-cache.ts'
import { leanHeap } from './lean-heap.ts'
import { prepareProcess } from './prepare-process.ts'

prepareProcess()
const isDaemon = process.argv.includes('run') && !asksForHelp(process.argv.slice(2))
if (isDaemon) leanHeap()
enableCompileCache()
const { runFollow, finish, processStreams } = isDaemon
  ? await loadBundle('daemon')
  : { ...await import('../commands/follow/program.ts'), ...await import('./streams.ts') }
finish(await runFollow(process.argv.slice(2), processStreams))
