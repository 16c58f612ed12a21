/**
 * Tests trust in clusters of two Go and two pinswarm peers: followers replicate pins from both implementations, and a
 * peer applies only the writes of peers that it trusts.
 */
import { beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest'
import { call, freshCid } from '../../bench/load/load.ts'
import { startMockKuboProcess } from '../../kubo/mock-process.ts'
import { has, needs } from '../../prerequisites.ts'
import { createPeerProcess, editConfig } from '../../processes.ts'
import type { MixedCluster } from '../members.ts'
import { pinnedAt, startMixed, statusOf, wait } from '../members.ts'
import { createGoPeer, newSecret } from '../programs.ts'

vi.setConfig({ testTimeout: 240_000, hookTimeout: 240_000 })
const needed = needs('go')

describe.runIf(has('go'))(`Go and pinswarm followers${needed}`, () => {
  let cluster: MixedCluster
  beforeAll(async () => {
    const env = (follows: boolean) => (ids: Readonly<Record<string, string>>): NodeJS.ProcessEnv => ({
      CLUSTER_CRDT_TRUSTEDPEERS: `${ids['go']},${ids['ours']}`,
      CLUSTER_FOLLOWERMODE: String(follows)
    })
    cluster = await startMixed([
      { name: 'go', side: 'go', ipfs: 'stand-in', env: env(false) },
      { name: 'ours', side: 'ours', ipfs: 'stand-in', env: env(false) },
      { name: 'go follower', side: 'go', ipfs: 'stand-in', env: env(true) },
      { name: 'our follower', side: 'ours', ipfs: 'stand-in', env: env(true) }
    ], { trust: false })
    return async () => {
      await cluster.close()
    }
  })

  test('followers replicate pins from either implementation and report their status to trusted peers', async () => {
    const pinned = { go: 'pinned', ours: 'pinned', 'go follower': 'pinned', 'our follower': 'pinned' }
    for (const writer of ['go', 'ours']) {
      const cid = freshCid()
      await cluster.member(writer).ctl('pin', 'add', '--no-status', '--name', `by ${writer}`, cid)
      await vi.waitFor(async () => {
        for (const queried of ['go', 'ours']) {
          expect(await statusOf(cluster.member(queried), cid), queried).toEqual(pinned)
        }
      }, wait)
      for (const follower of ['go follower', 'our follower']) {
        expect(await statusOf(cluster.member(follower), cid)).toEqual({ [follower]: 'pinned' })
      }
      await cluster.member(writer === 'go' ? 'ours' : 'go').ctl('pin', 'rm', '--no-status', cid)
      await vi.waitFor(async () => {
        for (const { base } of cluster.members) {
          expect((await call(base, 'GET', `/allocations/${cid}`)).status).toBe(404)
        }
      }, wait)
    }
  })

  test('followers of both implementations reject writes with the same error message', async () => {
    const cid = freshCid()
    const responses: string[] = []
    for (const name of ['go follower', 'our follower']) {
      for (const method of ['POST', 'DELETE']) {
        responses.push((await call(cluster.member(name).base, method, `/pins/${cid}`)).body.trim())
      }
    }
    expect(new Set(responses)).toEqual(new Set([expect.stringContaining('follower mode') as unknown]))
    expect((await call(cluster.member('go').base, 'GET', `/allocations/${cid}`)).status).toBe(404)
  })
})

describe.runIf(has('go'))(`partially trusted writers${needed}`, () => {
  let cluster: MixedCluster
  /** The peers that each peer trusts, in addition to itself. */
  const trusts: Readonly<Record<string, readonly string[]>> = {
    go: ['ours'],
    ours: ['go'],
    'go alone': ['go', 'ours'],
    'our alone': ['go', 'ours', 'go alone']
  }
  beforeAll(async () => {
    const env = (name: string) => (ids: Readonly<Record<string, string>>): NodeJS.ProcessEnv => ({
      CLUSTER_CRDT_TRUSTEDPEERS: (trusts[name] ?? []).map((other) => ids[other] ?? '').join(',')
    })
    cluster = await startMixed([
      { name: 'go', side: 'go', ipfs: 'stand-in', env: env('go') },
      { name: 'ours', side: 'ours', ipfs: 'stand-in', env: env('ours') },
      { name: 'go alone', side: 'go', ipfs: 'stand-in', env: env('go alone') },
      { name: 'our alone', side: 'ours', ipfs: 'stand-in', env: env('our alone') }
    ], { trust: false })
    return async () => {
      await cluster.close()
    }
  })

  test('each peer applies only the writes of the peers that it trusts', async () => {
    const byWriter = new Map<string, string>()
    for (const round of [1, 2]) {
      for (const { name, base } of cluster.members) {
        const cid = freshCid()
        const { status, body } = await call(base, 'POST', `/pins/${cid}?name=${encodeURIComponent(`${name} ${round}`)}`)
        // A pinswarm peer that nobody trusts refuses the change.
        if (name === 'our alone') expect(JSON.parse(body)).toMatchObject({ code: 409, error_code: 'untrusted_peer' })
        else expect(status).toBe(200)
        if (status === 200) byWriter.set(`${name} ${round}`, cid)
      }
    }
    const expected = (reader: string): string[] =>
      [reader, ...trusts[reader] ?? []].flatMap((
        writer
      ) => [1, 2].flatMap((round) => byWriter.get(`${writer} ${round}`) ?? [])).toSorted()
    await vi.waitFor(async () => {
      for (const member of cluster.members) expect(await pinnedAt(member), member.name).toEqual(expected(member.name))
    }, wait)
    // An unpin must be applied only by the peers that trust its author. To be sure that the unpin has reached all
    // peers, the test makes another pin afterwards and waits for that pin to arrive.
    const [kept, later] = [byWriter.get('go 1') ?? '', freshCid()]
    await cluster.member('go alone').ctl('pin', 'rm', '--no-status', kept)
    await vi.waitFor(async () => {
      expect(await pinnedAt(cluster.member('our alone'))).not.toContain(kept)
    }, wait)
    await cluster.member('go').ctl('pin', 'add', '--no-status', later)
    await vi.waitFor(async () => {
      for (const member of cluster.members) expect(await pinnedAt(member), member.name).toContain(later)
    }, wait)
    for (const member of cluster.members) {
      expect(await pinnedAt(member), member.name).toEqual(
        [...expected(member.name), later].filter((cid) => cid !== kept || !member.name.endsWith('alone')).toSorted()
      )
    }
    // Peers do not respond to status queries from untrusted peers.
    const queried: Readonly<Record<string, readonly string[]>> = {
      go: ['go', 'ours', 'go alone', 'our alone'],
      ours: ['go', 'ours', 'go alone', 'our alone'],
      'go alone': ['go alone', 'our alone'],
      'our alone': ['our alone']
    }
    await vi.waitFor(async () => {
      for (const member of cluster.members) {
        expect(await statusOf(member, later), member.name).toEqual(
          Object.fromEntries((queried[member.name] ?? []).map((name) => [name, 'pinned']))
        )
      }
    }, wait)
  })
})

test.runIf(has('go'))(
  `a pinswarm peer fetches a newly trusted Go peer's pins without waiting for a rebroadcast${needed}`,
  async () => {
    const { port, stop } = await startMockKuboProcess()
    const secret = newSecret()
    const go = await createGoPeer({
      name: 'go',
      secret,
      kuboApiPort: port,
      env: { CLUSTER_CRDT_REBROADCASTINTERVAL: '10m' }
    })
    const ours = await createPeerProcess({ name: 'ours', secret, ipfs: port })
    onTestFinished(async () => {
      for (const step of [ours.stop, go.stop, ours.remove, go.remove, stop]) await step()
    })
    await go.start()
    await editConfig(ours, 'consensus.crdt', { trusted_peers: [] })
    await ours.start(['--bootstrap', go.addresses.tcp, '--no-trust'])
    const pingOfGo = async (): Promise<number> =>
      (JSON.parse((await call(ours.base, 'GET', '/monitor/metrics/ping')).body) as ReadonlyArray<
        { peer: string, received_at: number }
      >).find(({ peer }) => go.addresses.tcp.endsWith(peer))?.received_at ?? 0
    await vi.waitFor(async () => {
      expect(await pingOfGo()).toBeGreaterThan(0)
    }, wait)
    const cids = [freshCid(), freshCid(), freshCid()]
    for (const cid of cids) await call(go.base, 'POST', `/pins/${cid}`)
    const pinnedAtMs = Date.now()
    await vi.waitFor(async () => {
      expect(await pingOfGo() / 1e6).toBeGreaterThan(pinnedAtMs + 1500)
    }, wait)
    expect((await call(ours.base, 'GET', '/allocations')).status).toBe(204)
    await editConfig(ours, 'consensus.crdt', { trusted_peers: [go.addresses.tcp.split('/').at(-1)] })
    process.kill(ours.pid(), 'SIGHUP')
    await vi.waitFor(async () => {
      for (const cid of cids) expect((await call(ours.base, 'GET', `/allocations/${cid}`)).status).toBe(200)
    }, wait)
  }
)
