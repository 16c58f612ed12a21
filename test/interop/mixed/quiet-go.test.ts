/**
 * A peer that joins or reconnects to an idle Go peer receives the pinset promptly, and the Go peer's pinset stays
 * unchanged.
 */
import { beforeAll, describe, expect, test, vi } from 'vitest'
import { call, freshCid } from '../../bench/load/load.ts'
import { Link } from '../../chaos/processes/link.ts'
import { startMockKuboProcess } from '../../kubo/mock-process.ts'
import { has, needs } from '../../prerequisites.ts'
import type { PeerProcess } from '../../processes.ts'
import { createPeerProcess } from '../../processes.ts'
import { pinnedAt, wait } from '../members.ts'
import type { GoPeer } from '../programs.ts'
import { createGoPeer, newSecret } from '../programs.ts'

vi.setConfig({ testTimeout: 240_000, hookTimeout: 240_000 })

/** An unreachable address to announce, so that the peers can connect only through the test link. */
const nowhere = '/ip4/127.0.0.1/tcp/1'
/**
 * Options for `vi.waitFor`. The timeout ends before the Go peer first rebroadcasts its heads, so a test cannot pass
 * because of a rebroadcast. An idle Go peer first rebroadcasts after 42 s by default, and after 7 min in this test.
 */
const soon = { timeout: 35_000, interval: 100 }

const pinsAt = async ({ base }: { readonly base: string }): Promise<string[]> =>
  await pinnedAt({ get: async (path) => (await call(base, 'GET', path)).body })
const pingsAt = async ({ base }: { readonly base: string }): Promise<unknown> =>
  JSON.parse((await call(base, 'GET', '/monitor/metrics/ping')).body)

describe.runIf(has('go'))(
  `syncing from an idle Go peer${needs('go')}`,
  () => {
    let go: GoPeer
    let pinswarm: PeerProcess
    let link: Link
    const cids: string[] = []

    const pinAtGo = async (count: number): Promise<void> => {
      for (let made = 0; made < count; made++) {
        const cid = freshCid()
        expect((await call(go.base, 'POST', `/pins/${cid}`)).status).toBe(200)
        cids.push(cid)
      }
    }
    const expectGoUnchanged = async (): Promise<void> => {
      await vi.waitFor(async () => {
        expect(await pinsAt(go)).toEqual(cids.toSorted())
      }, wait)
      expect((await call(go.base, 'GET', '/pins?filter=error')).status).toBe(204)
      expect(go.log()).not.toMatch(/\t(?:ERROR|WARN)\t(?:crdt|pintracker)/)
    }

    beforeAll(async () => {
      const cleanups: Array<() => Promise<void>> = []
      const secret = newSecret()
      const kubo = await startMockKuboProcess()
      cleanups.push(kubo.stop)
      go = await createGoPeer({
        name: 'go',
        secret,
        kuboApiPort: kubo.port,
        env: { CLUSTER_CRDT_REBROADCASTINTERVAL: '10m', CLUSTER_ANNOUNCEMULTIADDRESS: nowhere }
      })
      cleanups.push(go.remove, async () => {
        await go.stop()
      })
      await go.start()
      const [, , , , port, , id = ''] = go.addresses.tcp.split('/')
      link = await Link.open(() => Number(port))
      cleanups.push(async () => {
        await link.close()
      })
      pinswarm = await createPeerProcess({
        name: 'ours',
        secret,
        ipfs: kubo.port,
        env: {
          CLUSTER_ANNOUNCEMULTIADDRESS: nowhere,
          CLUSTER_PEERADDRESSES: `/ip4/127.0.0.1/tcp/${link.port}/p2p/${id}`
        }
      })
      cleanups.push(pinswarm.remove, async () => {
        await pinswarm.stop()
      })
      return async () => {
        for (const step of cleanups.toReversed()) await step()
      }
    })

    test('a joining peer receives all pins within seconds', async () => {
      await pinAtGo(100)
      await pinswarm.start()
      await vi.waitFor(async () => {
        expect(await pinsAt(pinswarm)).toEqual(cids.toSorted())
      }, soon)
      await expectGoUnchanged()
    })

    test('a partitioned peer receives the missed pins soon after it reconnects', async () => {
      link.state = 'cut'
      await vi.waitFor(async () => {
        expect(await pingsAt(pinswarm)).toHaveLength(1)
      }, wait)
      await pinAtGo(10)
      expect(await pinsAt(pinswarm)).toHaveLength(100)
      link.state = 'open'
      await vi.waitFor(async () => {
        expect(await pinsAt(pinswarm)).toEqual(cids.toSorted())
      }, wait)
      await expectGoUnchanged()
    })
  }
)
