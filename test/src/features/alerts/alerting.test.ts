/** Tests that problems of in-memory peers raise alerts, that the alerts end, and what the webhook receives. */
import * as fc from 'fast-check'
import { expect, it, onTestFinished, vi } from 'vitest'
import { silentLogger } from '../../../../src/base/component.ts'
import { MemoryStore } from '../../../../src/base/store/memory.ts'
import type { ClusterPeer } from '../../../../src/cluster/peer.ts'
import { Alerting } from '../../../../src/features/alerts/alerting.ts'
import { Alerts } from '../../../../src/features/alerts/alerts.ts'
import { History } from '../../../../src/features/alerts/history.ts'
import { type LocalSource, localSources } from '../../../../src/features/alerts/local-problems.ts'
import { repairRecorder } from '../../../../src/features/alerts/repairs.ts'
import { Webhook, type WebhookComponents } from '../../../../src/features/alerts/webhook.ts'
import { ManualClock, testCid, testPeers } from '../../../contract/values.ts'
import { type MemberOptions, repinning, TestCluster } from '../../cluster/test-cluster.ts'
import { watched } from '../repair/watched.ts'

const minute = 60_000
const log = silentLogger.forComponent('')

interface Body {
  readonly text: string
  readonly events: ReadonlyArray<{ readonly status: string, readonly text: string }>
}

/** Runs a loop until the test ends, or until the returned function is called. */
function running (loop: { readonly run: (signal: AbortSignal) => Promise<void> }): () => Promise<void> {
  const abort = new AbortController()
  const done = loop.run(abort.signal)
  const stop = async (): Promise<void> => {
    abort.abort()
    await done
  }
  onTestFinished(stop)
  return stop
}

/** Starts two peers. The first one watches, and the second one holds the only copy of a pin. */
async function watching (
  { source, diskProblems }: { readonly source?: LocalSource, readonly diskProblems?: () => readonly string[] } = {},
  ofSecond?: MemberOptions
) {
  const cluster = new TestCluster()
  const [a, b] = [cluster.create(), cluster.create(ofSecond)]
  await cluster.start()
  await a.peer.pin(testCid(1), { replicationFactorMin: 1, replicationFactorMax: 1, userAllocations: [b.id] })
  const [peer, replication, sent] = [a.peer as ClusterPeer, await watched(a), [] as string[]]
  const alerting = new Alerting({
    ...peer.context,
    history: new History({ store: a.store, clock: cluster.clock }),
    events: peer,
    sources: [...localSources(peer, diskProblems), ...source === undefined ? [] : [source]],
    members: () => peer.members(),
    report: async (isFresh) => await replication.report(isFresh),
    url: () => 'https://hooks.invalid/secret',
    heartbeatUrl: () => '',
    whyNotSafe: () => replication.whyNotSafe(),
    send: async (_url, { body = '' }) => {
      sent.push(...(JSON.parse(body) as Body).events.map(({ status, text }) => `${status}: ${text}`))
      return { status: 200 }
    }
  })
  await alerting.start()
  onTestFinished(async () => await alerting.stop())
  await cluster.clock.advance(minute)
  const receives = async (...events: readonly unknown[]): Promise<void> => {
    await cluster.until(() => expect(sent.toSorted()).toEqual(events), 10 * minute)
    sent.length = 0
  }
  return {
    cluster,
    a,
    b,
    replication,
    receives,
    active: () => alerting.alerts.active().map(({ name }) => name).toSorted()
  }
}

it('records a repair once its copies are complete, also on a server that is not the reconciler', async () => {
  const cluster = new TestCluster()
  const [a, b, c] = [cluster.create(repinning(2)), cluster.create(), cluster.create()]
  await cluster.start()
  for (const number of [1, 2]) await a.peer.pin(testCid(number), { userAllocations: [a.id, c.id] })
  const [replication, history] = [await watched(b), new History({ store: b.store, clock: cluster.clock })]
  const record = repairRecorder({ history, clock: cluster.clock })
  const textsAfter = async (time: number): Promise<readonly string[]> => {
    await cluster.clock.advance(time)
    record(await replication.report())
    return history.entries().map(({ text }) => text)
  }
  expect(await textsAfter(minute)).toEqual([])
  const pin = b.connector.pin.bind(b.connector)
  vi.spyOn(b.connector, 'pin').mockImplementation(async (wanted, options) => {
    await cluster.clock.sleep(2 * minute, options)
    await pin(wanted, options)
  })
  await c.peer.stop()
  expect(await textsAfter(1.5 * minute)).toEqual([])
  expect((await replication.report()).transfers).toMatchObject([{ pins: 2 }])
  for (const time of [2 * minute, minute]) expect(await textsAfter(time)).toEqual(['Repaired 2 missing copies'])
})

it('a file that has reappeared raises an alert with the command that removes it', async () => {
  const { replication, receives } = await watching()
  const report = await replication.report()
  const mock = vi.spyOn(replication, 'report').mockResolvedValue({
    ...report,
    counts: { ...report.counts, reappeared: 1 }
  })
  await receives(expect.stringMatching(/^firing: 1 item has reappeared.*"pinswarm pin rm --reappeared"/))
  mock.mockResolvedValue({ ...report, counts: { ...report.counts, under_replicated: 1 } })
  await receives('resolved: The files that had reappeared were removed or added again')
})

it('names a dead server when its removal ends the alert', async () => {
  const { a, b, receives } = await watching()
  await a.peer.unpin(testCid(1))
  await b.peer.stop()
  await receives(expect.stringContaining('firing: peer-2 is offline'))
  await a.peer.peerRemove(b.id)
  await receives('resolved: peer-2 is no longer in the cluster')
})

it('a dead server and its unreachable pin raise alerts, which end when it returns', async () => {
  const { cluster, a, b, receives, active } = await watching()
  cluster.network.partition([b.id])
  await receives(
    'firing: 1 item has no reachable copy. Offline: peer-2. Start a machine that has a copy, add the content again, or restore it with "pinswarm restore"',
    'firing: peer-2 is offline. Start it again, or replace it if it is gone for good. For the next steps, run "pinswarm status"'
  )
  expect(active()).toEqual(['offline', 'unavailable'])
  cluster.network.heal()
  await cluster.network.connectAll()
  await receives('resolved: Every file has a reachable copy again', 'resolved: peer-2 is online again')
  expect(active()).toEqual([])
  // The alert log that Go peers also have still lists the outage.
  expect(a.peer.alerts().map(({ name }) => name)).toContain('ping')
})

it('a website that is not served raises an alert', async () => {
  let problem: string | undefined = 'The website example.com is not served'
  const { receives } = await watching({ source: { name: 'site', find: async () => problem } })
  await receives(`firing: ${problem}`)
  problem = undefined
  await receives('resolved: peer-1 serves all of its configured websites again')
})

it('a problem of a store that still works raises an alert', async () => {
  const problems = ['/mnt/b is missing', '/mnt/c is missing']
  const { receives } = await watching({ diskProblems: () => problems })
  await receives('firing: A disk of peer-1 needs attention: /mnt/b is missing (and 1 more problem)')
  problems.length = 0
  await receives('resolved: The disks of peer-1 no longer need attention')
})

it('unclaimed content raises an alert', async () => {
  let problem: string | undefined = 'peer-1 has 2 MB of unclaimed content'
  const { receives, active } = await watching({ source: { name: 'unclaimed', find: () => problem } })
  await receives(`firing: ${problem}`)
  expect(active()).toEqual(['unclaimed'])
  problem = undefined
  await receives('resolved: peer-1 has no unclaimed content any longer')
})

it('a server that is behind raises an alert with the cause, which ends when it has caught up', async () => {
  const { a, b, receives } = await watching({}, repinning(1))
  const batch = vi.spyOn(b.store, 'batch').mockRejectedValue(new Error('EROFS'))
  await a.peer.pin(testCid(2), { replicationFactorMin: 1, replicationFactorMax: 1, userAllocations: [a.id] })
  await receives(
    expect.stringMatching(/^firing: peer-2 is behind: .*It cannot write its pinset\. Fix the disk error/)
  )
  batch.mockRestore()
  await receives('resolved: peer-2 is no longer behind the other online servers')
})

it('a full disk and a dead disk raise alerts, and a disk that dies while full does not count as freed', async () => {
  const { b, receives, active } = await watching()
  const repoStat = vi.spyOn(b.connector, 'repoStat').mockResolvedValue({ repoSize: 10n ** 9n, storageMax: 10n ** 9n })
  await receives(expect.stringMatching(/^firing: peer-2 is full\. .*ipfs gc --local/))
  repoStat.mockRejectedValue(new Error('EIO'))
  await receives(
    'firing: The storage of peer-2 does not work: EIO. Check its disk. After you replace a disk of the embedded store, run "pinswarm service store accept" there. If the server uses kubo, check that kubo is running. To see the state of each file, run "pinswarm ls"'
  )
  expect(active()).toEqual(['storage_failed', 'storage_full'])
  repoStat.mockRestore()
  await receives('resolved: The storage of peer-2 works again', 'resolved: peer-2 has free space again')
})

it('does not call a server offline if only its storage has failed', async () => {
  const { b, receives } = await watching()
  b.connector.fail('id', new Error('EIO'))
  await receives(
    'firing: 1 item has no reachable copy. Failed storage: peer-2. Repair the storage, add the content again, or restore it with "pinswarm restore"',
    expect.stringContaining('firing: The storage of peer-2 does not work')
  )
})

it('warns while there is still room, once for a store near the threshold, and not for a full bin', async () => {
  const { cluster, b, receives, active } = await watching()
  const repoStat = vi.spyOn(b.connector, 'repoStat')
  const store = async (percent: bigint, inBin = 0n): Promise<void> => {
    const [repoSize, binSize] = [percent * 10n ** 9n, inBin * 10n ** 9n]
    repoStat.mockResolvedValue({ repoSize, storageMax: 10n ** 11n, reclaimable: binSize, binSize })
    await cluster.clock.advance(3 * minute)
  }
  await store(100n, 50n)
  await store(83n)
  expect(active()).toEqual([])
  for (const percent of [87n, 82n, 87n, 82n]) await store(percent)
  await receives(expect.stringMatching(/^firing: peer-2 is running out of space\. .*pinswarm settings set/))
  await store(100n)
  await receives(expect.stringMatching(/^firing: peer-2 is full\. .*pinswarm settings set/))
  await store(100n, 30n)
  await receives('resolved: peer-2 has free space again', 'resolved: peer-2 is no longer running out of space')
})

it('a short outage raises no alert, a flapping peer raises few, and a restart repeats none', async () => {
  const [clock, store] = [new ManualClock(), new MemoryStore()]
  let isDown = false
  const start = async () => {
    const history = new History({ store, clock })
    await history.load()
    const problem = { name: 'offline', peer: 'beta', text: 'down' } as const
    const survey = async () => ({ problems: isDown ? [problem] : [], resolution: () => 'up' })
    const alerts = new Alerts({ history, clock, log, survey }, 15_000)
    return { history, alerts, stop: running(alerts), texts: () => history.entries().map(({ text }) => text).join(' ') }
  }
  const outage = async (down: number, up: number): Promise<void> => {
    for (const time of [down, up]) {
      isDown = !isDown
      await clock.advance(time)
    }
  }
  const first = await start()
  await clock.advance(minute)
  await outage(45_000, minute)
  expect(first.texts()).toBe('')
  for (let flaps = 0; flaps < 30; flaps++) await outage(2 * minute, 3 * minute)
  expect([first.texts(), first.alerts.active()]).toEqual(['down up down up down', []])

  isDown = true
  await clock.advance(minute)
  await first.stop()
  await first.history.save()
  const second = await start()
  await clock.advance(5 * minute)
  expect([second.texts(), second.alerts.active()]).toMatchObject(['down up down up down', [{ name: 'offline' }]])
  isDown = false
  await clock.advance(10 * minute)
  expect(second.texts()).toBe('up down up down up down')
})

it('in a large cluster, machines that fail or return at about the same time share an entry', async () => {
  const clock = new ManualClock()
  const history = new History({ store: new MemoryStore(), clock })
  const members = testPeers(2000).map((id, number) => ({ id, name: `home-${number}` }))
  const all = members.map((
    { id, name }
  ) => ({ name: 'offline', peer: id.toString(), text: `${name} is down` } as const))
  let down = 0
  const survey = async () => ({ problems: all.slice(0, down), resolution: () => 'up' })
  const alerts = new Alerts({ history, clock, log, survey, members: () => members }, 15_000)
  running(alerts)
  // The pings of 100 machines expire over nine minutes.
  while (down < 100) {
    down++
    await clock.advance(5_400)
  }
  await clock.advance(6 * minute)
  const entries = history.entries()
  expect([entries.length, alerts.active().length]).toEqual([3, 100])
  expect(entries.reduce((sum, { count = 1 }) => sum + count, 0)).toBe(100)
  expect(entries[0]?.text).toMatch(/^\d+ machines are offline: home-\d+, home-\d+, home-\d+ and \d+ more\. For/)
  down = 1500
  await clock.advance(5 * minute)
  expect(alerts.active()).toHaveLength(1500)
  down = 0
  await clock.advance(2 * minute)
  expect([history.entries().length, history.entries()[0]?.text]).toEqual([
    5,
    'The alert "offline" has ended for 1,500 machines: home-0, home-1, home-2 and 1,497 more'
  ])
})

it('the webhook retries with backoff and after a restart, escapes names, and keeps its URL out of errors', async () => {
  const [clock, store] = [new ManualClock(), new MemoryStore()]
  const url = 'https://ana:p%40ss@hooks.invalid/secret'
  const send = vi.fn<WebhookComponents['send']>().mockRejectedValue(new TypeError(`cannot reach ${url}`))
  const warn = vi.fn()
  const start = async () => {
    const history = new History({ store, clock })
    await history.load()
    const sender = () => ({ id: 'id', peername: 'alpha' })
    const webhook = new Webhook({ history, clock, log: { ...log, warn }, url: () => url, sender, send })
    const stopLoop = running(webhook)
    return { history, webhook, stop: async () => await stopLoop().then(async () => await history.save()) }
  }
  const first = await start()
  first.history.add({ kind: 'alert:raised', text: '<!channel> is offline' })
  first.history.add({ kind: 'pins:added', text: 'Added 1 pin' })
  await clock.advance(2 * minute)
  // The attempts are at 1, 6, 16, 36 and 76 s.
  expect([send.mock.calls.length, warn.mock.calls.length]).toEqual([5, 1])
  expect(first.webhook.state()).toEqual({ pending: 1, error: 'the webhook is unreachable (TypeError)' })
  expect(JSON.stringify(warn.mock.calls)).not.toContain('secret')
  first.history.add({ kind: 'alert:resolved', text: 'It is online again' })
  await first.stop()

  send.mockReset().mockResolvedValueOnce({ status: 302 }).mockResolvedValue({ status: 204 })
  const second = await start()
  await clock.advance(minute)
  await second.stop()
  await start()
  await clock.advance(minute)
  expect(send).toHaveBeenCalledTimes(2)
  const [address, { headers = {}, body = '' } = {}] = send.mock.lastCall ?? []
  expect([address, headers['Authorization']]).toEqual(['https://hooks.invalid/secret', `Basic ${btoa('ana:p@ss')}`])
  expect((JSON.parse(body) as Body).text).toBe(
    'ALERT: &lt;!channel&gt; is offline\nRESOLVED: It is online again\nReported by the pinswarm machine alpha'
  )
})

it('whatever the stored records contain, the history opens, and a new alert reaches the webhook', async () => {
  const keys = fc.constantFrom('entry/0000000000000001', 'day/2026-01-01', 'alerts', 'webhook')
  const values = fc.oneof(fc.uint8Array(), fc.json().map((text) => new TextEncoder().encode(text)))
  await fc.assert(
    fc.property(fc.array(fc.tuple(keys, values)), async (records) => {
      const [clock, store] = [new ManualClock(), new MemoryStore()]
      await store.batch(records.map(([key, value]) => ({ type: 'put', key: `/history/${key}`, value })))
      const history = new History({ store, clock })
      await history.load()
      const send = vi.fn<WebhookComponents['send']>().mockResolvedValue({ status: 200 })
      const sender = () => ({ id: 'id', peername: 'alpha' })
      const survey = async () => ({ problems: [{ name: 'unavailable', text: 'lost' } as const], resolution: () => '' })
      const stops = [
        running(new Alerts({ history, clock, log, survey }, 100)),
        running(new Webhook({ history, clock, log, url: () => 'https://hooks.invalid/', sender, send }))
      ]
      await clock.advance(2_000)
      for (const stop of stops) await stop()
      expect([history.days(), send.mock.calls.length]).toEqual([[], 1])
    }),
    { seed: 29, numRuns: 50 }
  )
})
