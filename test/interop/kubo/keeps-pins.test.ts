/**
 * Checks that a pinswarm peer never removes a pin that its kubo already had, even briefly, while the cluster changes
 * and garbage collection runs. To detect this, the tests give each pin a name in kubo. The name would be lost if the
 * pin were removed and recreated.
 */
import { randomBytes } from 'node:crypto'
import { mkdir, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterEach, beforeAll, describe, expect, test, vi } from 'vitest'
import { untilCandidates } from '../../candidates.ts'
import { startMockKuboProcess } from '../../kubo/mock-process.ts'
import { has, needs } from '../../prerequisites.ts'
import { idOf, type PeerProcess } from '../../processes.ts'
import { createPeerProcess, fastFailureDetection } from '../../processes.ts'
import { wait } from '../members.ts'
import type { Kubo } from '../programs.ts'
import { createKubo, newSecret } from '../programs.ts'

vi.setConfig({ testTimeout: 300_000, hookTimeout: 240_000 })

const pinName = 'named by the operator'
const small = 200
/** Number of blocks in the large file, enough that kubo needs seconds to traverse them. */
const large = 20_000

/** Adds files to kubo and pins them under a name, as an operator would. Returns their CIDs. */
async function addFiles ({ apiPort, call }: Kubo, files: readonly Buffer[], query: string): Promise<readonly string[]> {
  const form = new FormData()
  for (const [index, bytes] of files.entries()) form.append('file', new Blob([new Uint8Array(bytes)]), `file-${index}`)
  const response = await fetch(`http://127.0.0.1:${apiPort}/api/v0/add?pin=false&cid-version=1&${query}`, {
    method: 'POST',
    body: form
  })
  const cids = (await response.text()).trim().split('\n').map((line) => (JSON.parse(line) as { Hash: string }).Hash)
  await call(`pin/add?${cids.map((cid) => `arg=${cid}`).join('&')}&name=${encodeURIComponent(pinName)}`)
  return cids
}

describe.runIf(has('kubo'))(
  `existing kubo pins${needs('kubo')}`,
  () => {
    let kubo: Kubo
    let peer: PeerProcess
    let holder: PeerProcess
    let spare: PeerProcess
    let cids: readonly string[]

    const get = async (path: string, from = peer): Promise<string> => {
      const response = await fetch(`${from.base}${path}`)
      const text = await response.text()
      if (!response.ok) throw new Error(`GET ${path}: ${response.status} ${text}`)
      return text
    }
    const addressOf = async (one: PeerProcess): Promise<string> =>
      (await idOf(one)).addresses.find((address) => /\/127\.0\.0\.1\/tcp\/\d+\/p2p\//.test(address)) ?? ''

    /** Pins all CIDs in the cluster concurrently, with `name` as the pin name. */
    async function pinAll (name: string): Promise<void> {
      const allocations = [(await idOf(peer)).id, (await idOf(holder)).id].join(',')
      const responses = await Promise.all(
        cids.map((cid) =>
          fetch(
            `${peer.base}/pins/${cid}?name=${name}&replication-min=2&replication-max=2&user-allocations=${allocations}`,
            { method: 'POST' }
          )
        )
      )
      for (const response of responses) expect(response.status, await response.text()).toBe(200)
    }

    async function settled (): Promise<void> {
      await vi.waitFor(async () => {
        const infos = (await get('/pins?local=true')).trim().split('\n').map((line) =>
          JSON.parse(line) as { peer_map: Record<string, { status: string }> }
        )
        const statuses = infos.flatMap(({ peer_map: peers }) => Object.values(peers).map(({ status }) => status))
        expect([statuses.length, ...new Set(statuses)]).toEqual([cids.length, 'pinned'])
      }, wait)
    }

    beforeAll(async () => {
      const secret = newSecret()
      const env = {
        CLUSTER_REPLICATION_REPAIR: 'true',
        CLUSTER_REPLICATION_GRACEPERIOD: '30s',
        ...fastFailureDetection,
        CLUSTER_DISK_METRICTTL: '20s',
        CLUSTER_TAGS_METRICTTL: '20s',
        CLUSTER_CRDT_REBROADCASTINTERVAL: '3s',
        CLUSTER_STATESYNCINTERVAL: '2s',
        CLUSTER_PINRECOVERINTERVAL: '1h'
      }
      kubo = await createKubo()
      await kubo.start()
      const mocks = [await startMockKuboProcess(), await startMockKuboProcess()] as const
      peer = await createPeerProcess({ name: 'operator', secret, ipfs: kubo.apiPort, env })
      holder = await createPeerProcess({ name: 'holder', secret, ipfs: mocks[0].port, env })
      spare = await createPeerProcess({ name: 'spare', secret, ipfs: mocks[1].port, env })
      await holder.start()
      peer.env['CLUSTER_PEERADDRESSES'] = await addressOf(holder)
      await peer.start()
      spare.env['CLUSTER_PEERADDRESSES'] = await addressOf(peer)
      cids = [
        ...await addFiles(kubo, [randomBytes(large * 256)], 'chunker=size-256'),
        ...await addFiles(kubo, Array.from({ length: small }, () => randomBytes(1000)), '')
      ]
      await untilCandidates(peer, 2)
      await pinAll('first')
      await settled()
      return async () => {
        for (const one of [peer, holder, spare]) await one.stop()
        await kubo.stop()
        for (const one of [peer, holder, spare, kubo]) await one.remove()
        for (const mock of mocks) await mock.stop()
      }
    })

    /** Runs garbage collection, then verifies every block. */
    afterEach(async () => {
      await kubo.call('repo/gc')
      const { Keys: pins } = JSON.parse(await kubo.call('pin/ls?type=recursive&names=true')) as {
        Keys: Record<string, { Name: string }>
      }
      expect(cids.filter((cid) => pins[cid]?.Name !== pinName)).toEqual([])
      expect(await kubo.call('pin/verify')).toBe('')
    })

    test('are kept when all cluster pins are renamed at once', async () => {
      await pinAll('second')
      await kubo.call('repo/gc')
      await settled()
      await vi.waitFor(async () => {
        expect((await get('/allocations')).split('\n').filter((line) => line.includes('"second"'))).toHaveLength(
          cids.length
        )
      }, wait)
    })

    test('are kept when the peer shuts down during a bulk rename', async () => {
      await pinAll('third')
      await peer.stop()
      await kubo.call('repo/gc')
      await peer.start()
      await settled()
    })

    test('are kept when the peer starts with an empty pinset in a folder created by a Go peer', async () => {
      await peer.stop()
      await rm(join(peer.folder, 'leveldb'), { recursive: true })
      await mkdir(join(peer.folder, 'pebble'))
      await writeFile(join(peer.folder, 'pebble', 'CURRENT'), 'MANIFEST-000001\n')
      await peer.start(['--resync'])
      const collecting = kubo.call('repo/gc')
      await settled()
      await collecting
    })

    test('are kept when another peer that holds the same pins is killed', async () => {
      // The spare peer starts only in this test, because it could otherwise have taken over the pins while earlier
      // tests restarted peers.
      await spare.start()
      const { id } = await idOf(spare)
      await untilCandidates(peer, 3)
      await holder.stop('SIGKILL')
      await vi.waitFor(async () => {
        expect((await get('/allocations')).split('\n').filter((line) => line.includes(id))).toHaveLength(cids.length)
      }, wait)
      await settled()
    })
  }
)
