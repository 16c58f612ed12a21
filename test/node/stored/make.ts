/**
 * Archives a peer folder that a released version has written, for `stored.test.ts`.
 *
 * Usage: node test/node/stored/make.ts VERSION PATH/TO/THAT/VERSION/dist/node.js
 */
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import type { NodePeer } from '../../../node/node-peer.ts'
import type { createNodePeer } from '../../../node/peer.ts'
import { add, directoryEntries, file } from './add.ts'
import { pack } from './archives.ts'
import { largeText, optionsFor, unpinnedText } from './content.ts'

const [version, entryPoint] = process.argv.slice(2)
if (version === undefined || entryPoint === undefined) throw new Error('expected a version and its Node.js entry point')
const release = await import(pathToFileURL(entryPoint).href) as { readonly createNodePeer: typeof createNodePeer }
const folder = await mkdtemp(join(tmpdir(), 'pinswarm-stored-'))

async function start (): Promise<NodePeer> {
  const peer = await release.createNodePeer({ ...optionsFor(folder), environment: { CLUSTER_PEERNAME: 'red' } })
  await peer.start()
  await peer.ready()
  return peer
}

const first = await start()
await add(first, 'directory', directoryEntries())
const unpinned = await add(first, 'unpinned', [file('unpinned.txt', unpinnedText)])
await first.stop()

// The restart moves the earlier writes into LevelDB's tables. The later ones stay in its log.
const second = await start()
await second.unpin(unpinned)
await add(second, 'large', [file('large.txt', largeText)])
await second.stop()

await pack(version, folder)
await rm(folder, { recursive: true })
