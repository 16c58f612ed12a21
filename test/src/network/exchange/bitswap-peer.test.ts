import { expect, it, onTestFinished } from 'vitest'
import { silentLogger, systemClock } from '../../../../src/base/component.ts'
import type { ResolveOptions } from '../../../../src/model/blocks/connector.ts'
import { BitswapPeer } from '../../../../src/network/exchange/bitswap-peer.ts'
import { testCid, testPeer } from '../../../contract/values.ts'

it('sends the block if a peer changes its request from want-have to want-block during the lookup', async () => {
  const cid = testCid(1)
  const { signal } = new AbortController()
  let sent = 0
  const stream = {
    closed: signal,
    write: async (bytes: Uint8Array) => sent += bytes.length,
    closeWrite: async () => {}
  }
  const peer: BitswapPeer = new BitswapPeer(testPeer(1), {
    transport: { openStream: async () => stream as never },
    blocks: {
      get: async () => {
        peer.receive([{ cid, want: 'block' }], false)
        return new Uint8Array(5000)
      }
    },
    log: silentLogger.forComponent(''),
    clock: systemClock,
    signal
  })
  onTestFinished(() => peer.close())
  peer.receive([{ cid, want: 'have' }], false)
  await peer.idle()
  expect(sent).toBeGreaterThan(5000)
})

it('lets the store check a checksum for want-block, but not for want-have', async () => {
  const reads: Array<boolean | undefined> = []
  const peer = new BitswapPeer(testPeer(1), {
    transport: { openStream: async () => expect.unreachable() },
    blocks: { get: async (_, options?: ResolveOptions) => void reads.push(options?.isServed) },
    log: silentLogger.forComponent(''),
    clock: systemClock,
    signal: new AbortController().signal
  })
  onTestFinished(() => peer.close())
  peer.receive([{ cid: testCid(1), want: 'have' }, { cid: testCid(2), want: 'block' }], false)
  await peer.idle()
  expect(reads).toEqual([false, true])
})
