/** Tests when the heartbeat is sent, with in-memory peers and a simulated clock. */
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { silentLogger } from '../../../../src/base/component.ts'
import { Heartbeat, type HeartbeatComponents } from '../../../../src/features/alerts/heartbeat.ts'
import { itemsOf, type ReplicationReport } from '../../../../src/features/repair/reconciler/report.ts'
import { whyNotSafe } from '../../../../src/features/repair/safety.ts'
import { ManualClock, testCid } from '../../../contract/values.ts'
import { type MemberOptions, TestCluster } from '../../cluster/test-cluster.ts'
import { spyOnScans, watched } from '../repair/watched.ts'

const minute = 60_000
const twoCopies = { replicationFactorMin: 2, replicationFactorMax: 2 }

function beating (clock: ManualClock, check: HeartbeatComponents['whyNotSafe'] = () => undefined) {
  const send = vi.fn<HeartbeatComponents['send']>().mockResolvedValue({ status: 200, text: 'OK' })
  const [heartbeatUrl, warn] = [vi.fn(() => 'https://ping.invalid/secret?status=up'), vi.fn()]
  const log = { ...silentLogger.forComponent(''), warn }
  const heartbeat = new Heartbeat({ send, heartbeatUrl, whyNotSafe: check, clock, log })
  const abort = new AbortController()
  const done = heartbeat.run(abort.signal)
  onTestFinished(async () => {
    abort.abort()
    await done
  })
  const sentIn = async (time: number): Promise<number> => {
    send.mockClear()
    await clock.advance(time)
    return send.mock.calls.length
  }
  return { heartbeat, send, heartbeatUrl, warn, sentIn }
}

describe('the requests', () => {
  it('are three GETs a minute, and follow the setting', async () => {
    const { heartbeat, send, heartbeatUrl, sentIn } = beating(new ManualClock())
    expect(await sentIn(minute)).toBe(3)
    expect(send.mock.lastCall?.slice(0, 2)).toEqual([heartbeatUrl(), { method: 'GET', headers: {} }])
    expect(Object.keys(heartbeat.state())).toEqual(['last_sent'])
    heartbeatUrl.mockReturnValue('')
    expect([heartbeat.state(), await sentIn(minute)]).toEqual([{}, 0])
  })

  it('go on after failures, which are shown without the URL, and logged once', async () => {
    const clock = new ManualClock()
    const { heartbeat, send, warn, sentIn } = beating(clock)
    const failures: ReadonlyArray<readonly [HeartbeatComponents['send'], string]> = [
      [async (url) => await Promise.reject(new TypeError(url)), 'is unreachable (TypeError)'],
      [async () => ({ status: 404, text: '{"ok":false,"msg":"No secret"}' }), 'responded with HTTP status 404 (No …)'],
      [async () => ({ status: 302 }), 'responded with HTTP status 302'],
      [async () => ({ status: 200, text: 'OK (not found)' }), 'names a check that does not exist'],
      [
        async () => ({ status: 200, text: 'OK (rate limited)\n' }),
        'receives too many requests, and has ignored this one. Give each server its own check'
      ],
      [
        async () => ({ status: 200, text: 'OK (secret is paused)' }),
        'has ignored the request. Open the URL in a browser to see why'
      ],
      [
        async (_url, _request, options) => await clock.sleep(minute, options).then(() => ({ status: 200 })),
        'is unreachable (TimeoutError)'
      ]
    ]
    for (const [respond, error] of failures) {
      send.mockImplementation(respond)
      expect([await sentIn(minute), heartbeat.state()]).toEqual([3, { error: `the heartbeat URL ${error}` }])
    }
    expect(warn).toHaveBeenCalledOnce()
    send.mockResolvedValue({ status: 200 })
    await sentIn(minute)
    expect(Object.keys(heartbeat.state())).toEqual(['last_sent'])
  })

  it('stop while the check throws or objects, and resume at the next poll', async () => {
    const check = vi.fn<HeartbeatComponents['whyNotSafe']>(() => {
      throw new Error('EIO')
    })
    const { sentIn, warn } = beating(new ManualClock(), check)
    expect(await sentIn(minute)).toBe(0)
    check.mockReturnValue('a reason')
    expect(await sentIn(5 * minute + 3000)).toBe(0)
    expect(warn.mock.calls.slice(1)).toEqual([['the heartbeat is withheld, because', 'a reason']])
    check.mockReturnValue(undefined)
    expect(await sentIn(1000)).toBe(1)
  })
})

/** Starts three servers. The first one sends the heartbeat, and the others hold a file. */
async function threeServers (options: MemberOptions = {}) {
  const cluster = new TestCluster()
  const [a, b, c] = [cluster.create(options), cluster.create(options), cluster.create(options)]
  await cluster.start()
  const pin = async (number: number): Promise<unknown> =>
    await b.peer.pin(testCid(number), { ...twoCopies, userAllocations: [b.id, c.id] })
  await pin(0)
  const replication = await watched(a)
  const beats = beating(cluster.clock, () => replication.whyNotSafe())
  const { heartbeat, sentIn } = beats
  expect([await sentIn(10_000), heartbeat.state()]).toEqual([0, { withheld: 'this machine has just started' }])
  const resumes = async (): Promise<void> => {
    await cluster.until(() => expect(heartbeat.state().withheld).toBeUndefined(), 7 * minute)
    expect(await sentIn(minute)).toBe(3)
  }
  const stops = async (reason: string, within = 3 * minute): Promise<void> => {
    await cluster.until(() => expect(heartbeat.state().withheld).toContain(reason), within)
    expect(await sentIn(2 * minute)).toBe(0)
  }
  await resumes()
  return { ...beats, cluster, a, b, c, replication, pin, resumes, stops }
}

describe.each([true, false])('a server, with repair %s,', (replicationRepair) => {
  it.each([['c', '1 item has too few copies'], ['a', 'cut off']] as const)(
    'is silent while %s is cut off',
    async (name, reason) => {
      const { cluster, stops, resumes, [name]: server } = await threeServers({ replicationRepair })
      cluster.network.partition([server.id])
      await stops(reason)
      cluster.network.heal()
      await cluster.network.connectAll()
      await resumes()
    }
  )

  it('is silent while it is behind, even if another server has a good report', async () => {
    const { a, pin, stops } = await threeServers({ replicationRepair })
    const batch = vi.spyOn(a.store, 'batch').mockRejectedValue(new Error('EROFS'))
    await pin(1)
    await stops('is behind')
    batch.mockRestore()
  })

  it('goes on beyond the grace period while new files are always being copied, but not if one is stuck', async () => {
    const { cluster, c, pin, replication, sentIn, stops } = await threeServers({
      replicationRepair,
      replicationGracePeriod: 6 * minute
    })
    const store = c.connector.pin.bind(c.connector)
    let copyTime = 2.5 * minute
    vi.spyOn(c.connector, 'pin').mockImplementation(async (wanted, options) => {
      await cluster.clock.sleep(copyTime, options)
      await store(wanted, options)
    })
    for (let number = 1; number <= 10; number++) {
      await pin(number)
      expect(await sentIn(minute)).toBe(3)
      expect((await replication.report(false)).counts.under_replicated).toBeGreaterThan(0)
    }
    copyTime = 60 * minute
    await pin(11)
    await stops('1 item has too few copies', 8 * minute)
  })

  it('scans no more often with a heartbeat than without', async () => {
    const scansWith = async (url: string): Promise<number> => {
      const { cluster, pin, heartbeatUrl } = await threeServers({ replicationRepair })
      heartbeatUrl.mockReturnValue(url)
      const spies = cluster.members.map(spyOnScans)
      for (let number = 1; number <= 11; number++) {
        await pin(number).then(async () => await cluster.clock.advance(minute))
      }
      return spies.flatMap(({ mock }) => mock.calls).length
    }
    const without = await scansWith('')
    expect(without).toBeGreaterThan(0)
    expect(await scansWith('https://ping.invalid/')).toBe(without)
  })
})

it('a server is silent while its periodic check fails or hangs', async () => {
  const { cluster, replication, stops, resumes } = await threeServers()
  const update = vi.spyOn(replication.gaps, 'update').mockRejectedValue(new Error('EIO'))
  await stops('has not finished', 40_000)
  update.mockReset()
  await resumes()
  update.mockImplementation(async (options) => await cluster.clock.sleep(60 * minute, options))
  await stops('has not finished')
})

it('a server is silent while its pinset is incomplete, or has lost changes', async () => {
  const { a: { peer: { consensus } }, replication, sentIn, stops } = await threeServers()
  const incomplete = { ...consensus.progress(), dirty: true }
  const progress = vi.spyOn(consensus, 'progress').mockReturnValue(incomplete)
  expect(await sentIn(minute)).toBe(0)
  progress.mockRestore()
  vi.spyOn(replication.pinsetLoss, 'isActive', 'get').mockReturnValue(true)
  await stops('has lost changes')
})

it('judges the report of another server', async () => {
  const report = await (await threeServers()).replication.report()
  const { scannedAt: now } = report
  const peers = [{ id: 'peer', name: '', pins: 1, lastSeen: undefined }]
  const counts = { ...report.counts, under_replicated: 1 }
  const states = { unavailable: 0, at_risk: 0, unknown: 0, pending: 1, safe: 0 }
  const items = { ...itemsOf(report), total: 1, states }
  const cases: ReadonlyArray<readonly [Partial<ReplicationReport>, string]> = [
    [{ scannedAt: now - 11 * minute }, 'safe'],
    [{ caveats: ['starting', 'syncing'] }, 'safe'],
    [{ counts, items, offline: peers }, 'safe'],
    [{ counts, items, transfers: peers }, 'safe'],
    [{ counts, items, offline: peers, transfers: peers }, 'too few'],
    [{ counts: { ...counts, unavailable: 1 }, items, offline: peers }, 'too few'],
    [{ counts, items: { ...items, states: { ...states, pending: 0, unknown: 1 } } }, 'too few'],
    // Earlier releases count only pins.
    [{ counts, pins: 1, states, items: undefined }, 'safe'],
    [{ counts, pins: 1, states: undefined, items: undefined }, 'too few'],
    [{ scannedAt: now - 17 * minute }, 'too old'],
    [{ scannedAt: now + 17 * minute }, 'clock'],
    [{ basis: 'pings' }, 'trusted server'],
    [{ missingChanges: 1 }, 'is missing'],
    [{ caveats: ['syncing', 'catching_up'] }, 'lacks changes'],
    [{ caveats: ['pinset_lost'] }, 'lost changes']
  ]
  for (const [change, verdict] of cases) {
    expect(whyNotSafe({ ...report, ...change }, now) ?? 'safe', JSON.stringify(change)).toContain(verdict)
  }
})
