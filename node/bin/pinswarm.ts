#!/usr/bin/env node
/**
 * Entry point of `pinswarm`, which runs a peer and provides the everyday commands. `pinswarm ctl`, `pinswarm service`
 * and `pinswarm follow` run the corresponding IPFS Cluster programs.
 */
import { extname, join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { enableCompileCache } from './compile-cache.ts'
import { leanHeap } from './lean-heap.ts'
import { checkNode } from './node-version.ts'

checkNode()
const [node = process.execPath, , ...args] = process.argv
/**
 * The index in `args` of the subprogram name (such as `ctl`) or the command name. Only the option `-c` (`--config`) may
 * precede a subprogram name.
 */
const nameAt = /^--?c(?:onfig)?$/.test(args[0] ?? '') ? 2 : /^--?c(?:onfig)?=/.test(args[0] ?? '') ? 1 : 0
const [name = '', rest] = [args[nameAt], args.toSpliced(nameAt, 1)]
if (name === 'ctl' && nameAt > 0) {
  enableCompileCache()
  const [{ runCtlInFolder }, { finish, processStreams }] = [
    await import('../commands/client.ts'),
    await import('./streams.ts')
  ]
  finish(await runCtlInFolder(rest, processStreams))
} else if (['ctl', 'service', 'follow'].includes(name)) {
  const program = join(import.meta.dirname, `ipfs-cluster-${name}${extname(import.meta.filename)}`)
  // Rewrite `process.argv`, because the imported program may use it to restart the process.
  process.argv = [node, program, ...rest]
  await import(pathToFileURL(program).href)
} else {
  const { clientCommandOf, runClient } = await import('../commands/client.ts')
  const command = clientCommandOf(args)
  const isClient = command !== undefined
  // The `state` commands may process millions of pins, so limit their heap growth to 25 %.
  if (!isClient) leanHeap(name === 'state' ? 25 : undefined)
  else if (command === 'backup' || command === 'restore') leanHeap(100, { isSmall: true })
  enableCompileCache()
  const { runStart: run, finish, processStreams } = isClient
    ? { runStart: runClient, ...await import('./streams.ts') }
    : await import('./load-daemon.ts')
  finish(await run(args, processStreams))
}
