#!/usr/bin/env node
/** Entry point of the program that runs follower peers. See ../commands/follow. */
import { enableCompileCache } from './compile-cache.ts'
import { leanHeap } from './lean-heap.ts'
import { checkNode } from './node-version.ts'

checkNode()
if (process.argv.includes('run')) leanHeap()
enableCompileCache()
const { runFollow } = await import('../commands/follow/program.ts')
const { finish, processStreams } = await import('./streams.ts')
finish(await runFollow(process.argv.slice(2), processStreams))
