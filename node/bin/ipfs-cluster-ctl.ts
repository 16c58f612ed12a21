#!/usr/bin/env node
/** Entry point of the cluster's command-line client. See ../commands/ctl. */
import { enableCompileCache } from './compile-cache.ts'
import { checkNode } from './node-version.ts'

checkNode()
enableCompileCache()
const { runCtl } = await import('../commands/ctl/program.ts')
const { finish, processStreams } = await import('./streams.ts')
finish(await runCtl(process.argv.slice(2), processStreams))
