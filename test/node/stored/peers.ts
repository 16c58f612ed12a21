/** Runs the current code on a stored folder, and checks its content. */
import { unixfs } from '@helia/unixfs'
import { expect, onTestFinished, vi } from 'vitest'
import type { NodePeer, NodePeerOptions } from '../../../node/node-peer.ts'
import { createNodePeer } from '../../../node/peer.ts'
import { textOf } from '../../contract/helia.ts'
import { collect } from '../../contract/values.ts'
import { isPinned, largeText, metadata, optionsFor, smallFiles } from './content.ts'

/** Starts a peer, and stops it when the test ends. */
export async function start (folder: string, options: NodePeerOptions = {}): Promise<NodePeer> {
  const peer = await createNodePeer({ ...optionsFor(folder), ...options })
  onTestFinished(() => peer.stop())
  await peer.start()
  await peer.ready()
  return peer
}

export const pinNames = async (peer: NodePeer): Promise<readonly string[]> =>
  (await collect(peer.pins())).map(({ name }) => name).sort()

/** Checks the metadata, the locally stored bytes and the status of the pins `directory` and `large`. */
export async function expectContent (peer: NodePeer): Promise<void> {
  const pins = await collect(peer.pins())
  const [directory, large] = ['directory', 'large'].map((wanted) => pins.find(({ name }) => name === wanted))
  if (directory === undefined || large === undefined) throw new Error('a pin is missing')
  expect([directory, large]).toMatchObject([{ metadata }, { metadata }])
  const fs = unixfs(await peer.helia())
  for (const { path, text } of smallFiles) {
    expect(await textOf(fs.cat(directory.cid, { path, offline: true }))).toBe(text)
  }
  expect(await textOf(fs.cat(large.cid, { offline: true })) === largeText).toBe(true)
  for (const { cid } of [directory, large]) await vi.waitFor(async () => expect(await isPinned(peer, cid)).toBe(true))
}
