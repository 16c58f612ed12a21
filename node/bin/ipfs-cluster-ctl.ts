#!/usr/bin/env node
/** Entry point of the cluster's command-line client. See ../commands/ctl. */
import { loadBundle } from './bundles.ts'
import { enableCompileCache } from './compile-cache.ts'
import { prepareProcess } from './prepare-process.ts'

prepareProcess()
enableCompileCache()
const { runCtl, finish, processStreams } = await loadBundle('client')
finish(await runCtl(process.argv.slice(2), processStreams))
