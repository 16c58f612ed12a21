/**
 * Archives a peer folder that a released version has written, for `stored.test.ts`.
 *
 * Usage: node test/node/stored/make.ts VERSION PATH/TO/THAT/VERSION/dist/node.js
 */
import type { CID } from 'multiformats/cid'
import { execFileSync } from 'node:child_process'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { pathToFileURL } from 'node:url'
import type { createNodePeer, NodePeer } from '../../../node/peer.ts'
import type { AddEntry } from '../../../src/adder/adder.ts'
import { largeText, metadata, optionsFor, smallFiles, unpinnedText } from './content.ts'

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

const file = (path: string, text: string): AddEntry => ({ kind: 'file', path, content: new Blob([text]).stream() })

async function add (peer: NodePeer, name: string, entries: readonly AddEntry[]): Promise<CID> {
  let root: CID | undefined
  for await (const { cid } of peer.add(entries, { pin: { name, metadata } })) root = cid
  if (root === undefined) throw new Error(`adding ${name} returned no CID`)
  while ((await peer.status(root)).peerMap.get(peer.peerId.toString())?.status !== 'pinned') await setTimeout(50)
  return root
}

const first = await start()
await add(first, 'directory', smallFiles.map(({ path, text }) => file(`directory/${path}`, text)))
const unpinned = await add(first, 'unpinned', [file('unpinned.txt', unpinnedText)])
await first.stop()

// The restart moves the earlier writes into LevelDB's tables. The later ones stay in its log.
const second = await start()
await second.unpin(unpinned)
await add(second, 'large', [file('large.txt', largeText)])
await second.stop()

execFileSync('tar', ['-czf', join(import.meta.dirname, `${version}.tar.gz`), '--numeric-owner', '-C', folder, '.'])
await rm(folder, { recursive: true })
