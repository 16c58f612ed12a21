#!/usr/bin/env node
/**
 * Entry point of `pinswarm`, which runs a peer and provides the everyday commands. `pinswarm ctl`, `pinswarm service`
 * and `pinswarm follow` run the corresponding IPFS Cluster programs.
 */
import { extname, join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { asksForHelp, loadBundle } from './bundles.ts'
import { enableCompileCache } from './compile-cache.ts'
import { leanHeap } from './lean-heap.ts'
import { prepareProcess } from './prepare-process.ts'

prepareProcess()
const [node = process.execPath, , ...args] = process.argv
/**
 * The index in `args` of the subprogram name (such as `ctl`) or the command name. Only the option `-c` (`--config`) may
 * precede a subprogram name.
 */
const nameAt = /^--?c(?:onfig)?$/.test(args[0] ?? '') ? 2 : /^--?c(?:onfig)?=/.test(args[0] ?? '') ? 1 : 0
const [name = '', rest] = [args[nameAt], args.toSpliced(nameAt, 1)]
if (name === 'ctl' && nameAt > 0) {
  enableCompileCache()
  const { runCtlInFolder, finish, processStreams } = await loadBundle('client')
  finish(await runCtlInFolder(rest, processStreams))
} else if (['ctl', 'service', 'follow'].includes(name)) {
  const program = join(import.meta.dirname, `ipfs-cluster-${name}${extname(import.meta.filename)}`)
  // Rewrite `process.argv`, because the imported program may use it to restart the process.
  process.argv = [node, program, ...rest]
  await import(pathToFileURL(program).href)
} else {
  enableCompileCache()
  const command = (await import('../commands/client.ts')).clientCommandOf(args)
  if (command !== undefined) {
    if (command === 'backup' || command === 'restore') leanHeap(100, { isSmall: true })
    const { runClient, finish, processStreams } = await loadBundle('client')
    finish(await runClient(args, processStreams))
  } else {
    const isHelp = asksForHelp(args)
    // The `state` commands may process millions of pins, so limit their heap growth to 25 %.
    if (!isHelp) leanHeap(name === 'state' ? 25 : undefined)
    const { runStart, finish, processStreams } = isHelp
      ? { ...await import('../commands/service/start-program.ts'), ...await import('./streams.ts') }
      : await loadBundle('daemon')
    finish(await runStart(args, processStreams))
  }
}
