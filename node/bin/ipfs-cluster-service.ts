#!/usr/bin/env node
/** Entry point of the program that runs a peer. See ../commands/service. */
import { asksForHelp, loadBundle } from './bundles.ts'
import { enableCompileCache } from './compile-cache.ts'
import { leanHeap } from './lean-heap.ts'
import { prepareProcess } from './prepare-process.ts'

prepareProcess()
const isDaemon = process.argv.includes('daemon') && !asksForHelp(process.argv.slice(2))
if (isDaemon) leanHeap()
else if (process.argv.includes('state')) leanHeap(25) // The `state` commands may process millions of pins, so limit heap growth to 25 %.
enableCompileCache()
const { runService, finish, processStreams } = isDaemon
  ? await loadBundle('daemon')
  : { ...await import('../commands/service/program.ts'), ...await import('./streams.ts') }
finish(await runService(process.argv.slice(2), processStreams))
