/** No copy is deleted unless the bytes of another one have been checked. */
import { describe, expect, it } from 'vitest'
import { collect } from '../../contract/values.ts'
import { gracePeriod } from './embedded-ipfs.ts'
import { factor, hasCopy, minute, scripted } from './scripted.ts'
import { editorOf } from './workloads/actions.ts'
import { addArguments, createFile } from './workloads/files.ts'

const file = await createFile(1, 'recursive')
const [leaf = ''] = file.blocks

describe('a drain', () => {
  it.for([-1, 1])('does not complete while the other disk is empty (factor %i)', async (count) => {
    await scripted({ peers: 2 }, async (script, a, b) => {
      await script.add(a, file, factor(count, b))
      await script.restart(a, () => a.ipfs.blocks.empty('damaged'))
      await script.wait(minute)
      const { drains } = a.ipfs.replication
      await script.run(drains.drain(b.id))
      await script.wait(gracePeriod)
      expect(await script.run(drains.status(b.id))).toMatchObject({ complete: false, blocked: 1 })
      await expect(script.run(a.peer.peerRemove(b.id))).rejects.toThrow(/last copy|still holds/)
    })
  })

  it('completes only after a corrupt copy has been fetched again', async () => {
    await scripted({ peers: 2 }, async (script, a, b) => {
      await script.add(a, file)
      await script.wait(2 * minute)
      a.ipfs.blocks.corrupt(leaf)
      const { drains } = a.ipfs.replication
      await script.run(drains.drain(b.id))
      while (!(await script.run(drains.status(b.id))).complete) await script.wait(1000)
      expect(hasCopy(a, file)).toBe(true)
    })
  })

  it('completes although asking about all pins takes longer than a check may', async () => {
    await scripted({ peers: 2 }, async (script, a, b) => {
      for (let number = 0; number < 300; number++) await script.add(a, await createFile(number, 'direct'))
      await script.wait(2 * minute)
      // The requests of `b` cross the network.
      const { drains } = b.ipfs.replication
      await script.run(drains.drain(b.id))
      expect(await script.run(drains.status(b.id))).toMatchObject({ complete: false, blocked: 0 })
      await script.wait(minute)
      expect(await script.run(drains.status(b.id))).toMatchObject({ complete: true })
    })
  })

  it('waits for a pin that only the draining peer knows', async () => {
    await scripted(
      { peers: 2, crdt: { batching: { maxBatchSize: 100, maxBatchAge: 5 * minute } } },
      async (script, a, b) => {
        await script.add(b, file, factor(1, b))
        const { drains } = a.ipfs.replication
        await script.run(drains.drain(b.id))
        expect(await script.run(drains.status(b.id))).toMatchObject({ complete: false })
        await expect(script.run(a.peer.peerRemove(b.id))).rejects.toThrow('does not know yet')
      }
    )
  })

  it('shows the progress of a slow check, which it does not repeat', async () => {
    await scripted({ peers: 2 }, async (script, a, b) => {
      await script.add(a, file)
      await script.wait(2 * minute)
      const { blocks, replication: { drains } } = a.ipfs
      blocks.onRead = async () => await script.cluster.clock.sleep(minute)
      await script.run(drains.drain(b.id))
      await script.run(drains.status(b.id))
      await script.wait(1.5 * minute)
      expect(await script.run(drains.status(b.id))).toMatchObject({
        complete: false,
        verification: { pins: 1, checked: 0, bytes: expect.toSatisfy((bytes: number) => bytes > 0) as number }
      })
      await script.wait(3 * minute)
      expect(await script.run(drains.status(b.id))).toMatchObject({ complete: true, verification: undefined })
    })
  })
})

it('peers rm refuses a running peer if the only other copy is corrupt and cannot be fetched', async () => {
  await scripted({ peers: 2, repair: false }, async (script, a, b) => {
    await script.add(a, file)
    await script.wait(2 * minute)
    a.ipfs.blocks.corrupt(leaf)
    a.ipfs.blocks.state = 'full'
    await expect(script.run(a.peer.peerRemove(b.id))).rejects.toThrow('holds the last copy')
  })
})

it('a lower factor does not give up the only intact copy', async () => {
  await scripted({ peers: 2, repair: false }, async (script, a, b) => {
    await script.add(a, file, factor(2))
    await script.wait(2 * minute)
    a.ipfs.blocks.corrupt(leaf)
    const pin = await a.peer.pinGet(file.root)
    await script.run(a.peer.consensus.log.put({ ...pin, ...factor(1), allocations: [a.id] }))
    await script.wait(3 * minute)
    await script.collectGarbage()
    expect([hasCopy(a, file), hasCopy(b, file)]).toEqual([true, false])
  })
})

it('lowering the storage budget of every server keeps a copy', async () => {
  await scripted({ peers: 2 }, async (script, a, b) => {
    await script.add(a, file)
    for (const budget of [3000, 100]) {
      for (const member of [a, b]) await script.restart(member, () => member.ipfs.settings.budget = budget)
      await script.wait(3 * minute)
    }
    await script.collectGarbage()
    expect(script.copies(file)).toBeGreaterThan(0)
  })
})

describe('garbage collection', () => {
  const crdt = { batching: { maxBatchSize: 100, maxBatchAge: 5 * minute } }

  it.for(['recursive', 'direct', 'sharded'] as const)('keeps a %s add whose pin has not arrived', async (kind) => {
    const added = await createFile(1, kind)
    await scripted({ crdt }, async (script, a, b) => {
      await script.add(a, added)
      await script.wait(2 * minute)
      await script.restart(b, () => {})
      await script.collectGarbage()
      expect(script.copies(added)).toBe(3)
    })
  })

  it('keeps a local add until the holder has fetched it', async () => {
    await scripted({ peers: 2, repair: false }, async (script, a, b) => {
      b.ipfs.blocks.state = 'full'
      await script.add(a, file, factor(1, b), true)
      await script.wait(2 * minute)
      await script.collectGarbage()
      expect(hasCopy(a, file)).toBe(true)
      b.ipfs.blocks.state = 'working'
      await script.wait(15 * minute)
      await script.collectGarbage()
      expect([hasCopy(a, file), hasCopy(b, file)]).toEqual([false, true])
    })
  })

  it('deletes removed content and uploads without a pin at once', async () => {
    await scripted({}, async (script, a) => {
      const [entries, options] = addArguments(file)
      await script.run(collect(a.peer.add(entries, { ...options, noPin: true })))
      await script.collectGarbage()
      expect(script.copies(file)).toBe(0)
      await script.add(a, file)
      await script.wait(1000)
      await script.run(a.peer.unpin(file.root))
      await script.wait(1000)
      await script.collectGarbage()
      expect(script.copies(file)).toBe(0)
    })
  })
})

describe('expiry', () => {
  const year = 365 * 86_400_000

  it('waits while a peer that has booted alone has a wrong clock', async () => {
    await scripted({}, async (script, a, b) => {
      const { clock, network } = script.cluster
      await script.add(a, file, { expireAt: clock.now() + year })
      await script.wait(minute)
      await script.restart(b, () => {
        network.partition([b.id])
        b.clock.skew = 2 * year
      })
      await script.wait(20 * minute)
      network.heal()
      await script.wait(10 * minute)
      expect([a.peer.pinCount(), b.peer.pinCount()]).toEqual([1, 1])
    })
  })

  it('resumes on the last server once the other one has been removed', async () => {
    await scripted({ peers: 2 }, async (script, a, b) => {
      await script.add(a, file, { expireAt: script.cluster.clock.now() + 2 * minute })
      await script.run(b.stop())
      await script.wait(20 * minute)
      expect(a.peer.pinCount()).toBe(1)
      await script.run(a.peer.peerRemove(b.id))
      await script.wait(6 * minute)
      expect(a.peer.pinCount()).toBe(0)
    })
  })
})

describe('shards that two uploads share', async () => {
  const [one, other] = [await createFile(1, 'sharded'), await createFile(2, 'sharded')]

  it.for(['first', 'second'])('stay when the %s upload expires, and leave with the last root', async (which) => {
    await scripted({}, async (script, a) => {
      const expiring = { ...factor(1), expireAt: script.cluster.clock.now() + 2 * minute }
      const steps = [[other, expiring], [one, factor(2)]] as const
      for (const [each, pin] of which === 'first' ? steps : steps.toReversed()) {
        await script.add(a, each, pin)
        await script.wait(2000)
      }
      await script.wait(10 * minute)
      await script.collectGarbage()
      await expect(a.peer.pinGet(other.root)).rejects.toThrow()
      const holders = (key: string): number => script.cluster.members.filter((m) => m.ipfs.blocks.isIntact(key)).length
      expect(Math.min(...one.blocks.map(holders))).toBe(2)
      await script.run(a.peer.unpin(one.root))
      expect(a.peer.pinCount()).toBe(0)
    })
  })

  it('keep the factor of one root when that of the other is lowered', async () => {
    await scripted({}, async (script, a) => {
      for (const each of [one, other]) await script.add(a, each, factor(2))
      await script.wait(minute)
      const results = await script.run(collect(editorOf(a.peer).pinSet([other.root], factor(1))))
      expect(results).toMatchObject([{ outcome: 'changed' }])
      const shards = (await collect(a.peer.pins())).filter(({ type }) => type === 'shard-pin')
      expect(shards.map((shard) => shard.replicationFactorMin).toSorted((x, y) => x - y)).toEqual([1, 1, 2, 2, 2])
    })
  })

  it('get the replicas that their root needs, even if a concurrent upload has lowered their factor', async () => {
    await scripted({}, async (script, a, b) => {
      await script.add(a, one, factor(2))
      for (const shard of (await collect(a.peer.pins())).filter(({ type }) => type === 'shard-pin')) {
        await script.run(a.peer.consensus.log.put({ ...shard, ...factor(1), allocations: shard.allocations.slice(1) }))
      }
      await script.wait(gracePeriod)
      expect((await script.report(b)).counts.under_replicated).toBe(0)
      const shards = (await collect(a.peer.pins())).filter(({ type }) => type === 'shard-pin')
      expect(shards.map(({ allocations }) => allocations.length)).toEqual([2, 2, 2])
    })
  })

  it('make a root unavailable if one is missing, and can be removed once they have no root', async () => {
    await scripted({}, async (script, a) => {
      await script.add(a, one)
      const [first, second] = (await collect(a.peer.pins())).filter(({ type }) => type === 'shard-pin')
      if (first === undefined || second === undefined) throw new Error('the file has too few shards')
      await expect(script.run(a.peer.unpin(first.cid))).rejects.toThrow('cannot unpin a shard directly')
      await script.run(a.peer.consensus.log.delete(first.cid))
      await script.wait(minute)
      expect((await script.report(a)).counts.unavailable).toBe(1)
      expect((await script.run(a.ipfs.replication.inventory.summary())).states.unavailable.files).toBe(1)
      await script.run(a.peer.consensus.log.delete(one.root))
      await script.wait(10 * minute)
      expect(await script.run(a.peer.unpin(second.cid))).toMatchObject({ type: 'shard-pin' })
    })
  })
})

it('does not collect a spare copy by itself while all holders are offline', async () => {
  const file = await createFile(1, 'recursive')
  await scripted({ repair: false }, async (script, a, b) => {
    await script.add(a, file, factor(1, b), true)
    await script.wait(5 * minute)
    await script.run(b.stop())
    await script.wait(30 * minute)
    expect(hasCopy(a, file)).toBe(true)
    await script.run(b.start())
    await script.wait(30 * minute)
    expect(hasCopy(a, file)).toBe(false)
  })
})
