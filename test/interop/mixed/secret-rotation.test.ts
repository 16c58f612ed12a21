/**
 * During a secret rotation, a pinswarm peer that has both secrets relays pins between a Go peer with the old secret and
 * a Go peer with the new secret.
 */
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { freshCid } from '../../bench/load/load.ts'
import { startMockKuboProcess } from '../../kubo/mock-process.ts'
import { has, needs } from '../../prerequisites.ts'
import { createPeerProcess } from '../../processes.ts'
import { createGoPeer, newSecret } from '../programs.ts'

vi.setConfig({ testTimeout: 240_000 })
const wait = { timeout: 90_000, interval: 500 }

const textOf = async (base: string, path: string, method = 'GET'): Promise<string> => {
  const response = await fetch(`${base}${path}`, { method })
  const body = await response.text()
  if (!response.ok) throw new Error(`${method} ${path}: ${response.status} ${body}`)
  return body
}

describe.runIf(has('go'))(
  `secret rotation with Go peers${needs('go')}`,
  () => {
    test('a pinswarm peer relays pins between two Go peers that have different secrets', async () => {
      const [old, next] = [newSecret(), newSecret()]
      const ipfs = await Promise.all([startMockKuboProcess(), startMockKuboProcess(), startMockKuboProcess()])
      onTestFinished(async () => {
        for (const { stop } of ipfs) await stop()
      })
      const [one, other, third] = ipfs
      if (one === undefined || other === undefined || third === undefined) throw new Error('expected three mock kubos')
      const pinswarm = await createPeerProcess({
        name: 'ours',
        secret: next,
        ipfs: one.port,
        env: { CLUSTER_PREVIOUSSECRETS: old }
      })
      // Use a short rebroadcast interval to avoid a long wait. If a Go peer pins before it has joined the pubsub mesh,
      // other peers learn of the pin only from a rebroadcast, and only every second rebroadcast includes it.
      const env = { CLUSTER_CRDT_REBROADCASTINTERVAL: '5s' }
      const before = await createGoPeer({ name: 'before', secret: old, kuboApiPort: other.port, env })
      const after = await createGoPeer({ name: 'after', secret: next, kuboApiPort: third.port, env })
      onTestFinished(async () => {
        for (const peer of [before, after, pinswarm]) await peer.stop()
        for (const peer of [before, after, pinswarm]) await peer.remove()
      })
      await pinswarm.start()
      const { addresses } = JSON.parse(await textOf(pinswarm.base, '/id')) as { addresses: string[] }
      const address = addresses.find((each) => each.startsWith('/ip4/127.0.0.1/') && !each.includes('/ws/')) ?? ''
      for (const peer of [before, after]) await peer.start(['--bootstrap', address])

      for (const { base } of [before, after, pinswarm]) {
        const cid = freshCid()
        await textOf(base, `/pins/${cid}`, 'POST')
        await vi.waitFor(async () => {
          for (const each of [before, after, pinswarm]) {
            expect(await textOf(each.base, '/allocations?filter=all')).toContain(cid)
          }
        }, wait)
        await vi.waitFor(async () => {
          const { peer_map: peers } = JSON.parse(await textOf(pinswarm.base, `/pins/${cid}`)) as {
            peer_map: Record<string, { peername: string, status: string }>
          }
          expect(Object.fromEntries(Object.values(peers).map(({ peername, status }) => [peername, status]))).toEqual({
            ours: 'pinned',
            before: 'pinned',
            after: 'pinned'
          })
        }, wait)
        if (base !== pinswarm.base) continue
        await vi.waitFor(async () => {
          const { peer_map: peers } = JSON.parse(await textOf(before.base, `/pins/${cid}`)) as {
            peer_map: Record<string, { status: string }>
          }
          expect(Object.values(peers).map(({ status }) => status).toSorted()).toEqual([
            'cluster_error',
            'pinned',
            'pinned'
          ])
        }, wait)
      }
      expect(pinswarm.log()).toContain('uses a previous cluster secret')
      expect(pinswarm.log()).not.toContain('different cluster secret')
    })
  }
)
