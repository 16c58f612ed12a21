/** Clients without the cluster secret, which count the blocks that a peer's public listeners serve. */
import { noise } from '@libp2p/noise'
import { tcp } from '@libp2p/tcp'
import { yamux } from '@libp2p/yamux'
import { multiaddr } from '@multiformats/multiaddr'
import { createLibp2p } from 'libp2p'
import type { CID } from 'multiformats/cid'
import { frameMessage, readMessages } from '../../../src/network/exchange/bitswap-frames.ts'
import {
  bitswapProtocols,
  decodeMessage,
  emptyMessage,
  encodeMessage,
  maxMessageSize
} from '../../../src/network/exchange/bitswap-message.ts'

function* chunksOf<T> (items: readonly T[], size: number): Generator<readonly T[]> {
  for (let at = 0; at < items.length; at += size) yield items.slice(at, at + size)
}

export async function servedByGateway (base: string, cids: readonly CID[]): Promise<number> {
  let served = 0
  for (const chunk of chunksOf(cids, 16)) {
    await Promise.all(chunk.map(async (cid) => {
      const response = await fetch(`${base}/ipfs/${cid}?format=raw`)
      await response.bytes()
      if (response.status === 200) served++
      else if (response.status !== 404) throw new Error(`the gateway responded with ${response.status}`)
    }))
  }
  return served
}

/** Waits until the node has responded to each request, with the block or with "don't have". */
export async function servedByBitswap (address: string, cids: readonly CID[]): Promise<number> {
  const node = await createLibp2p({ transports: [tcp()], connectionEncrypters: [noise()], streamMuxers: [yamux()] })
  let [served, refused] = [0, 0]
  try {
    await node.handle(bitswapProtocols[0], async (stream) => {
      const chunks = (async function* () {
        for await (const chunk of stream) yield chunk.subarray()
      })()
      for await (const bytes of readMessages(chunks, maxMessageSize)) {
        const { blocks, haves, dontHaves } = decodeMessage(bytes)
        served += blocks.length + haves.length
        refused += dontHaves.length
      }
    })
    let sent = 0
    for (const chunk of chunksOf(cids, 500)) {
      const wants = chunk.map((cid) => ({ cid, want: 'block' as const, sendDontHave: true }))
      // Helia closes idle streams, so each message gets its own.
      const stream = await node.dialProtocol(multiaddr(address), bitswapProtocols[0])
      stream.send(frameMessage(encodeMessage({ ...emptyMessage, wants, full: true })))
      await stream.close()
      sent += chunk.length
      const deadline = Date.now() + 120_000
      while (served + refused < sent) {
        if (Date.now() > deadline) throw new Error(`${served + refused} of ${sent} Bitswap requests got a response`)
        await new Promise((resolve) => setTimeout(resolve, 10))
      }
    }
    return served
  } finally {
    await node.stop()
  }
}
