/** Adds the content of the stored folders to a peer of a released version. */
import type { CID } from 'multiformats/cid'
import type { NodePeer } from '../../../node/node-peer.ts'
import type { AddEntry } from '../../../src/content/adder/adder.ts'
import { collect } from '../../contract/values.ts'
import { eventually } from '../../runs/raft/processes.ts'
import { isPinned, metadata, smallFiles } from './content.ts'

export const file = (path: string, text: string): AddEntry => ({
  kind: 'file',
  path,
  content: new Blob([text]).stream()
})
export const directoryEntries = (): readonly AddEntry[] =>
  smallFiles.map(({ path, text }) => file(`directory/${path}`, text))

/** Adds content with `metadata`, and returns its root once the peer has pinned it. */
export async function add (peer: NodePeer, name: string, entries: readonly AddEntry[]): Promise<CID> {
  const root = (await collect(peer.add(entries, { pin: { name, metadata } }))).at(-1)?.cid
  if (root === undefined) throw new Error(`adding ${name} returned no CID`)
  await eventually(async () => await isPinned(peer, root))
  return root
}
