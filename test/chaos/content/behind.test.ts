/** A peer that lacks changes of the pinset does not speak for the cluster, and one that keeps up is left alone. */
import type { CID } from 'multiformats/cid'
import { describe, expect, it, vi } from 'vitest'
import { headlineOf } from '../../../src/api/overview/headline.ts'
import { pinWith } from '../../../src/model/pin/pin.ts'
import type { PingValue } from '../../../src/network/monitor/metric.ts'
import { syncProtocol } from '../../../src/pinset/crdt-map/bulk/frames.ts'
import { collect, testCid } from '../../contract/values.ts'
import { gracePeriod } from './embedded-ipfs.ts'
import { factor, hasCopy, minute, type Script, scripted } from './scripted.ts'
import { simulateContent } from './simulation.ts'
import { editorOf, type Member, pinOf } from './workloads/actions.ts'
import { createFile, uniqueFile } from './workloads/files.ts'

const [file, later] = [await createFile(1, 'recursive'), await uniqueFile('later', 2)]

const lagOf = ({ ipfs }: Member): string | undefined => ipfs.replication.lagWatch.lag?.state
const inventoryOf = async (script: Script, { ipfs }: Member) => await script.run(ipfs.replication.inventory.summary())

/** Returns the reconciler first. */
const byId = (...members: [Member, Member, Member]): [Member, Member, Member] =>
  members.sort((one, other) => one.id.toString() < other.id.toString() ? -1 : 1)

/** Makes a peer withhold the blocks of its pinset, or serve them after a delay. Returns a function that ends this. */
function serveAfter ({ consensus: { blocks }, clock }: Member, delay: (cid: CID) => number): () => void {
  const { get } = blocks
  Object.assign(blocks, {
    get: async (cid: CID) =>
      delay(cid) === Infinity ? undefined : await clock.sleep(delay(cid)).then(async () => await get(cid))
  })
  return () => Object.assign(blocks, { get })
}

/** Changes the pings of a peer as another one sees them. */
function editPings ({ ipfs }: Member, of: Member, edit: (ping: PingValue) => PingValue): void {
  const { monitor } = ipfs.peer.context
  const latestPing = monitor.latestPing.bind(monitor)
  vi.spyOn(monitor, 'latestPing').mockImplementation((peer) => {
    const ping = latestPing(peer)
    return ping !== undefined && peer.equals(of.id) ? edit(ping) : ping
  })
}

describe.for([true, false])('with repair set to %s, a server that cannot write its pinset', (repair) => {
  it('raises an alert everywhere, lets no server report safety, and catches up once it has space', async () => {
    await scripted({ repair }, async (script, ...members) => {
      const [full, b, c] = byId(...members)
      full.disk.full = true
      await script.add(b, file, factor(2, full, b), true)
      await script.wait(30_000)
      expect(await script.problems(b)).not.toContain('behind')
      await script.wait(minute)
      for (const member of members) {
        expect(await script.problems(member)).toContain('behind')
        expect(await script.report(member)).toMatchObject({
          pins: 1,
          states: { at_risk: 1 },
          reconciler: repair ? { id: b.id.toString() } : undefined,
          behind: [{ id: full.id.toString(), cause: 'disk_full' }]
        })
      }
      expect((await inventoryOf(script, c)).states.at_risk.files).toBe(1)
      expect(headlineOf({ kind: 'loaded', inventory: await inventoryOf(script, full) }).notes[0]).toContain(
        'lacks recent changes'
      )
      expect(full.peer.lacking()).toEqual(['sync'])

      full.disk.full = false
      await script.wait(30_000)
      expect(hasCopy(full, file)).toBe(true)
      for (const member of members) {
        expect(await script.problems(member)).toEqual([])
        expect(await script.report(member)).toMatchObject({
          states: { safe: 1 },
          caveats: [],
          reconciler: repair ? { id: full.id.toString() } : undefined
        })
      }
    })
  })

  it('counts as a copy of the pins that it has, but not of an old pin that has moved to it', async () => {
    await scripted({ repair }, async (script, ...members) => {
      const [a, b, full] = byId(...members)
      await script.add(a, later, factor(2, a, full))
      await script.add(a, file, factor(2, a, b))
      await script.wait(gracePeriod)
      full.disk.full = true
      // The pin keeps its timestamp, so the check of new pins does not cover it.
      await script.run(a.consensus.log.put({ ...await a.peer.pinGet(file.root), allocations: [a.id, full.id] }))
      await script.wait(30_000)
      expect((await script.report(b)).states).toMatchObject({ safe: 1, pending: 1 })
      await script.wait(minute)
      expect((await script.report(b)).states).toMatchObject({ safe: 1, at_risk: 1 })
      expect((await inventoryOf(script, b)).states).toMatchObject({ safe: { files: 1 }, at_risk: { files: 1 } })
      // Its own pinset has the old allocations, so it cannot tell for any pin.
      expect((await inventoryOf(script, full)).states).toMatchObject({ safe: { files: 0 }, unknown: { files: 2 } })
    })
  })
})

describe('a server that is behind', () => {
  it('marks its own report, also after the server with the changes has died', async () => {
    await scripted({ peers: 2, repair: false }, async (script, a, b) => {
      a.disk.full = true
      await script.add(b, file, factor(1, b))
      await script.wait(2 * minute)
      await b.crash(false)
      await script.wait(10 * minute)
      expect((await script.report(a)).caveats).toEqual(['isolated', 'syncing', 'behind'])
      expect(a.ipfs.replication.counts).toBeUndefined()
      await expect(script.run(collect(a.ipfs.replication.list('under_replicated')))).rejects.toThrow('lacks changes')
      // With space, it lacks only changes that no online server has.
      a.disk.full = false
      await script.wait(2 * minute)
      expect((await script.report(a)).caveats).toEqual(['isolated'])
    })
  })

  it('keeps the role of reconciler if no other server can take it, but the report comes from another', async () => {
    await scripted({ peers: 2 }, async (script, a, b) => {
      await script.restart(b, () => b.ipfs.settings.repair = false)
      await script.wait(minute)
      a.disk.full = true
      await script.add(b, file, factor(2, a, b), true)
      await script.wait(1.5 * minute)
      for (const member of [a, b]) {
        expect(await script.report(member)).toMatchObject({
          reconciler: { id: a.id.toString() },
          states: { at_risk: 1 }
        })
      }
      await expect(script.run(b.ipfs.peer.context.rpc.call(a.id, 'Replication.Report', true)))
        .rejects.toThrow('lacks changes')
    })
  })

  it('has its missing copies replaced, and receives no new ones', async () => {
    await scripted({ peers: 4 }, async (script, a, b, full) => {
      full.disk.full = true
      await script.add(a, file, factor(2, a, full), true)
      const files = await Promise.all([1, 2, 3, 4, 5, 6].map(async (number) => await uniqueFile(`of b ${number}`, 1)))
      for (const each of files) await script.add(a, each, factor(2, a, b))
      await script.wait(minute)
      await b.crash(false)
      const given: string[] = []
      a.peer.addEventListener('pin:added', ({ detail: { name, allocations } }) => {
        if (allocations.some((peer) => peer.equals(full.id))) given.push(name)
      })
      await script.wait(gracePeriod)
      expect((await script.report(a)).states).toMatchObject({ safe: 7 })
      expect(given.filter((name) => name !== file.name)).toEqual([])
    })
  })

  it('completes no drain, and removes no running peer', async () => {
    await scripted({}, async (script, a, b, c) => {
      const { drains } = a.ipfs.replication
      await script.run(drains.drain(a.id))
      expect((await script.run(drains.status(a.id))).complete).toBe(true)
      // The disks of `a` and `c` fill, so neither knows the pin that depends on `c`.
      a.disk.full = c.disk.full = true
      await script.add(b, file, factor(1, c))
      await script.wait(2 * minute)
      expect((await script.run(drains.status(a.id))).complete).toBe(false)
      await expect(script.run(a.peer.peerRemove(c.id))).rejects.toThrow('does not know yet')
    })
  })

  it('removes a peer as soon as the changes have arrived, without waiting for the next periodic check', async () => {
    await scripted({}, async (script, a, b, c) => {
      a.disk.full = true
      await script.add(b, file, factor(1, b))
      await script.wait(2 * minute)
      const periodic = vi.spyOn(a.ipfs.replication.lagWatch, 'check').mockResolvedValue()
      a.disk.full = false
      await script.wait(2 * minute)
      expect([a.consensus.log.pinset.count(), lagOf(a)]).toEqual([1, 'behind'])
      periodic.mockRestore()
      await script.run(a.peer.peerRemove(c.id))
      expect(lagOf(a)).toBeUndefined()
    })
  })

  it('confirms no copy, so a former holder retains its own', async () => {
    await scripted({}, async (script, a, b, c) => {
      await script.add(a, file, factor(2, a, b))
      await script.wait(minute)
      b.disk.full = true
      await script.add(c, later, factor(1, c))
      await script.wait(2 * minute)
      const pin = { ...await a.peer.pinGet(file.root), ...factor(1), allocations: [b.id] }
      await script.run(a.consensus.log.put(pin))
      await script.wait(minute)
      await script.collectGarbage()
      expect(hasCopy(a, file)).toBe(true)
      b.disk.full = false
      await script.wait(2 * gracePeriod)
      await script.collectGarbage()
      expect([hasCopy(a, file), hasCopy(b, file)]).toEqual([false, true])
    })
  })

  it('retains its copy of a pin that has moved, because a missing change may have moved it back', async () => {
    await scripted({ peers: 2, repair: false }, async (script, a, b) => {
      await script.add(a, file, factor(1, a))
      const pin = await a.peer.pinGet(file.root)
      b.ipfs.blocks.state = 'failed'
      await script.run(b.consensus.log.put({ ...pin, allocations: [b.id] }))
      await script.wait(minute)
      serveAfter(b, () => Infinity)
      await script.run(b.consensus.log.put({ ...pin, ...factor(2), allocations: [b.id, a.id] }))
      await script.wait(2 * minute)
      b.ipfs.blocks.state = 'working'
      await script.wait(2 * gracePeriod)
      await script.collectGarbage()
      expect([hasCopy(a, file), hasCopy(b, file)]).toEqual([true, true])
    })
  })

  it('counts as no copy at all if the pinset is too large to compare', async () => {
    await scripted({ peers: 2 }, async (script, a, b) => {
      await script.add(a, file, factor(2, a, b))
      await script.wait(gracePeriod)
      b.disk.full = true
      await script.add(a, later, factor(1, a))
      vi.spyOn(a.consensus.log.pinset, 'count').mockReturnValue(1_000_000)
      await script.wait(2 * minute)
      expect((await script.report(a)).states).toMatchObject({ safe: 1, unknown: 1 })
    })
  })

  it('expires no pin, whose expiry a missing change may have extended', async () => {
    await scripted({ peers: 2 }, async (script, a, b) => {
      const files = await Promise.all([1, 2, 3, 4, 5, 6].map(async (number) => await uniqueFile(`brief ${number}`, 1)))
      for (const each of files) await script.add(a, each, { ...factor(1, b), expireAt: a.clock.now() + 5 * minute })
      await script.wait(10_000)
      serveAfter(b, () => Infinity)
      const expireAt = a.clock.now() + 1000 * minute
      await script.run(collect(editorOf(b.peer).pinSet(files.map(({ root }) => root), { expireAt })))
      await script.wait(20 * minute)
      expect(a.ipfs.replication.lagWatch.lag).toMatchObject({ state: 'behind', cause: undefined })
      expect(await Promise.all(files.map(async (each) => await pinOf(a, each)))).not.toContain(undefined)
    })
  })

  it('is noticed although it writes changes of its own', async () => {
    await scripted({ peers: 2 }, async (script, a, b) => {
      serveAfter(b, () => Infinity)
      await script.add(b, file, factor(1, b))
      for (let number = 0; number < 12; number++) {
        await script.run(a.peer.pin(testCid(number), factor(1, a)))
        await script.wait(10_000)
      }
      expect([lagOf(a), lagOf(b)]).toEqual(['behind', undefined])
    })
  })

  it('is noticed by the announcements of a server without a position, such as a Go peer', async () => {
    await scripted({ peers: 2 }, async (script, a, b) => {
      editPings(a, b, (ping) => ({ ...ping, position: undefined }))
      a.disk.full = true
      await script.add(b, file, factor(1, b))
      await script.wait(1.5 * minute)
      expect(lagOf(a)).toBe('behind')
    })
  })

  it.for([-1440, 1440])('is noticed with a clock that is off by %i minutes', async (minutes) => {
    await scripted({ peers: 2 }, async (script, a, b) => {
      await script.add(b, later, factor(1, b))
      a.clock.skew = minutes * minute
      await script.wait(2 * minute)
      expect([lagOf(a), lagOf(b)]).toEqual([undefined, undefined])
      a.disk.full = true
      await script.run(b.consensus.log.delete(later.root))
      await script.wait(1.5 * minute)
      expect(lagOf(a)).toBe('behind')
    })
  })

  it('is noticed if it has a gap in its history that another server does not have', async () => {
    await scripted({ peers: 2 }, async (script, a, b) => {
      script.cluster.network.partition([b.id])
      await script.run(b.peer.pin(testCid(1), factor(1, b)))
      const [first] = b.consensus.stats().heads
      await script.run(b.peer.unpin(testCid(1)))
      serveAfter(b, (cid) => first?.cid.equals(cid) === true ? Infinity : 0)
      // Bulk sync would get around the withheld block.
      await script.run(b.ipfs.peer.context.transport.unhandle(syncProtocol))
      script.cluster.network.heal()
      await script.wait(4 * minute)
      expect([a.consensus.progress().wanted, lagOf(a)]).toEqual([1, 'behind'])
      // Without that server, all share the gap.
      await b.crash(false)
      await script.wait(minute)
      expect((await script.report(a)).caveats).toEqual(['isolated', 'syncing'])
    })
  })
})

describe('a server is not behind', () => {
  it('while it always lacks the latest changes of a busy cluster', async () => {
    await scripted({ peers: 2 }, async (script, a, b) => {
      a.disk.writeTime = 3000
      const [lags, lacking] = [new Set<string | undefined>(), new Set<boolean>()]
      for (let number = 0; number < 360; number++) {
        await script.run(b.peer.pin(testCid(number), factor(1, b)))
        lags.add(lagOf(a))
        lacking.add(a.peer.sync().pins <= number)
        await script.wait(500)
      }
      expect([...lags, ...lacking]).toEqual([undefined, true])
    })
  })

  it('during a long first sync, in which it still does not speak for the cluster', async () => {
    await scripted({ peers: 2, crdt: { fetching: { maxWaitingBlocks: 1 } } }, async (script, a, b) => {
      await script.run(a.stop())
      for (let number = 0; number < 60; number++) {
        await script.add(b, await uniqueFile(`old ${number}`, 1), {
          replicationFactorMin: -1,
          replicationFactorMax: -1
        })
      }
      await script.wait(gracePeriod)
      serveAfter(b, () => 3000)
      await script.run(b.ipfs.peer.context.transport.unhandle(syncProtocol))
      await script.run(a.start())
      await script.wait(20_000)
      for (let round = 0; round < 4; round++) {
        expect(lagOf(a)).toBe('catching_up')
        const [{ reconciler, pins, states }, known] = [await script.report(a), a.peer.sync().pins]
        expect([reconciler?.id, pins]).toEqual([b.id.toString(), 60])
        expect(states?.safe).toBeLessThanOrEqual(known)
        await script.wait(30_000)
      }
      await script.wait(3 * minute)
      expect(await script.report(b)).toMatchObject({ states: { safe: 60 }, caveats: [] })
    })
  })

  it('if it has missed an announcement', async () => {
    await scripted({ peers: 2, crdt: { rebroadcastInterval: 60 * minute } }, async (script, a, b) => {
      vi.spyOn(b.ipfs.peer.context.transport.pubsub, 'publish').mockResolvedValueOnce()
      await script.run(b.consensus.log.put(pinWith(file.root, factor(1))))
      await script.wait(5000)
      expect(await pinOf(a, file)).toBeUndefined()
      await script.wait(50_000)
      expect([lagOf(a), await pinOf(a, file)]).toEqual([undefined, expect.anything()])
    })
  })

  it('if only an untrusted server has the changes', async () => {
    await scripted({ peers: 2 }, async (script, a, b) => {
      a.consensus.trust.configure([a.id])
      await script.run(b.consensus.log.put(pinWith(file.root, factor(1))))
      await script.wait(3 * minute)
      expect([lagOf(a), await pinOf(a, file)]).toEqual([undefined, undefined])
    })
  })

  it('if the position is that of another cluster with the same secret', async () => {
    await scripted({ peers: 2 }, async (script, a, b) => {
      editPings(a, b, (ping) => ({ ...ping, position: { log: 'other', applied: 5, heads: [testCid(1)] } }))
      await script.wait(3 * minute)
      expect(lagOf(a)).toBeUndefined()
    })
  })
})

// Without `LagWatch`, this seed fails with "reported safe".
it('the simulation passes with full pinsets as its only fault', async () => {
  const { failures, trace } = await simulateContent(4, ['full-pinset'])
  expect(trace.join('\n')).toContain('cannot write its pinset')
  expect(failures, trace.join('\n')).toEqual([])
})
