/** The report, the inventory and the alerts show what the disks hold, and repair acts on it. */
import type { CID } from 'multiformats/cid'
import { describe, expect, it } from 'vitest'
import { recordPinsetLoss } from '../../../src/features/repair/lag/pinset-loss.ts'
import { collect, testCid } from '../../contract/values.ts'
import { gracePeriod } from './embedded-ipfs.ts'
import { factor, hasCopy, minute, type Script, scripted } from './scripted.ts'
import type { Member } from './workloads/actions.ts'
import { createFile, uniqueFile } from './workloads/files.ts'

const file = await createFile(1, 'recursive')
const [leaf = ''] = file.blocks

/** Returns whether the report, the inventory and the alerts each call a pin unavailable. */
const unavailable = async (script: Script, member: Member): Promise<readonly boolean[]> => [
  (await script.report(member)).counts.unavailable > 0,
  (await script.run(member.ipfs.replication.inventory.summary())).states.unavailable.files > 0,
  (await script.problems(member)).includes('unavailable')
]

describe.for([true, false])('with repair set to %s, a pin is unavailable', (repair) => {
  it('if the storage of its holder has failed', async () => {
    await scripted({ repair }, async (script, a, b, c) => {
      await script.add(a, file, factor(1, c))
      await script.wait(minute)
      expect(await unavailable(script, b)).toEqual([false, false, false])
      c.ipfs.blocks.state = 'failed'
      await script.wait(minute)
      expect(await unavailable(script, b)).toEqual([true, true, true])
      expect((await script.report(b)).offline).toMatchObject([{ id: c.id.toString(), storageFailed: true }])
      expect(await script.problems(b)).toContain('storage_failed')
    })
  })

  it('if the only running servers have skipped it because of their storage budgets', async () => {
    await scripted({ repair }, async (script, a, b, c) => {
      await script.add(a, file)
      for (const member of [b, c]) await script.restart(member, () => member.ipfs.settings.budget = 100)
      await script.wait(3 * minute)
      await script.run(a.stop())
      await script.wait(minute)
      expect(await unavailable(script, b)).toEqual([true, true, true])
    })
  })

  it('if all holders report pin_error', async () => {
    await scripted({ repair }, async (script, a, b) => {
      await script.run(a.peer.pin(testCid(1), factor(2)))
      await script.wait(4 * minute)
      expect(await unavailable(script, b)).toEqual([true, true, true])
    })
  })
})

it('sharded content stays safe if only the storage of the reporting server fails', async () => {
  await scripted({}, async (script, a, b, c) => {
    await script.add(b, await createFile(1, 'sharded'), factor(2, b, c))
    await script.wait(2 * minute)
    expect((await script.report(b)).reconciler?.id).toBe(a.id.toString())
    a.ipfs.blocks.state = 'failed'
    await script.wait(minute)
    expect(await script.report(b)).toMatchObject({
      counts: { under_replicated: 0 },
      offline: [{ storageFailed: true }]
    })
  })
})

it('a pin that only servers with a storage budget hold is safe', async () => {
  await scripted({ peers: 2, repair: false }, async (script, a, b) => {
    for (const member of [a, b]) await script.restart(member, () => member.ipfs.settings.budget = 3000)
    await script.wait(minute)
    await script.add(a, file)
    await script.wait(minute)
    expect((await script.report(b)).states).toMatchObject({ safe: 1 })
  })
})

it.for(['read', 'verify'])('a %s that misses a pinned block changes the status', async (finder) => {
  await scripted({ peers: 2, repair: false }, async (script, a) => {
    await script.add(a, file, factor(1, a))
    await script.wait(1000)
    a.ipfs.blocks.restore(new Map([...a.ipfs.blocks.snapshot()].filter(([key]) => key !== leaf)))
    const read = async (): Promise<unknown> => {
      const node = await a.peer.content(`/ipfs/${file.root.toString()}`)
      return node.kind === 'file' && await collect(node.content()).catch(() => {})
    }
    await script.run(finder === 'read' ? read() : collect(a.ipfs.peer.verify({ full: true })))
    await script.wait(1000)
    expect((await script.report(a)).counts.unavailable).toBe(1)
  })
})

it('repair uses the retained copy of a former holder if the holders are dead', async () => {
  await scripted({}, async (script, a, b, c) => {
    await script.add(a, file, factor(1, b))
    await script.wait(minute)
    await c.crash(false)
    await script.run(a.peer.consensus.log.put({ ...await a.peer.pinGet(file.root), allocations: [c.id] }))
    await script.wait(2 * gracePeriod)
    expect((await script.report(a)).states).toMatchObject({ safe: 1 })
  })
})

it('repair continues across a gap in the history, and removes holders once the gap is given up', async () => {
  await scripted({}, async (script, a, b, c) => {
    const { network } = script.cluster
    await script.add(a, file, factor(2, a, c))
    await script.wait(minute)
    network.partition([c.id])
    for (let number = 0; number < 3; number++) await script.run(c.peer.pin(testCid(number), factor(1, c)))
    for (let number = 0; number < 3; number++) await script.run(c.peer.unpin(testCid(number)))
    // The others get the newest change, but not its ancestors.
    const { blocks } = c.consensus
    const [get, [head]] = [blocks.get, c.consensus.stats().heads]
    Object.assign(blocks, { get: async (cid: CID) => head?.cid.equals(cid) === true ? await get(cid) : undefined })
    network.heal()
    await script.cluster.within(async () => a.consensus.progress().wanted > 0, 3 * minute, 5)
    await c.crash(false)
    await script.wait(5 * minute)
    expect([await script.problems(a), a.peer.lacking()]).toEqual([['offline'], []])
    await script.wait(gracePeriod)
    expect(hasCopy(b, file)).toBe(true)
    expect(await script.problems(a)).toEqual(['offline', 'history_gap'])
    expect((await a.peer.pinGet(file.root)).allocations).toHaveLength(3)

    expect(await script.run(b.ipfs.replication.gaps.giveUp())).toBe(5)
    await script.wait(gracePeriod)
    expect(await script.problems(a)).toEqual(['offline'])
    expect((await a.peer.pinGet(file.root)).allocations).toHaveLength(2)
    await script.restart(a, () => {})
    await script.wait(minute)
    expect(a.peer.lacking()).not.toContain('sync')
  })
})

it.for([true, false])('peers rm of a dead peer ends its alert on every server (repair: %s)', async (repair) => {
  await scripted({ repair }, async (script, a, b, c) => {
    await script.add(a, file)
    await c.crash(false)
    await script.run(b.stop())
    await script.wait(2 * minute)
    await script.run(a.peer.peerRemove(c.id))
    await script.wait(5 * minute)
    await script.run(b.start())
    await script.wait(3 * minute)
    expect([await script.problems(a), await script.problems(b)]).toEqual([[], []])
  })
})

describe('a peer that its own list of trusted peers omits', () => {
  const trustOnly = (trusted: readonly Member[], ...members: readonly Member[]): void => {
    for (const { consensus } of members) consensus.trust.configure(trusted.map(({ id }) => id))
  }

  it('refuses changes while nobody trusts it', async () => {
    await scripted({ peers: 2 }, async (script, a, b) => {
      await script.add(a, file)
      await script.wait(1000)
      trustOnly([a], a, b)
      const refusal = 'no trusted machine accepts changes from this one'
      await expect(script.run(b.peer.unpin(file.root))).rejects.toThrow(refusal)
      await expect(script.run(b.peer.pin(testCid(1)))).rejects.toThrow(refusal)
      await expect(script.add(b, file)).rejects.toThrow(refusal)
      trustOnly([a, b], a)
      await script.wait(2 * minute)
      expect(a.peer.pinCount()).toBe(1)
      await script.run(b.peer.unpin(file.root))
      await script.wait(1000)
      expect(a.peer.pinCount()).toBe(0)
    })
  })

  it('writes while it is offline, and raises an alert until a trusted peer takes the changes', async () => {
    await scripted({ peers: 2, repair: false }, async (script, a, b) => {
      trustOnly([a], a, b)
      script.cluster.network.partition([b.id])
      await script.wait(minute)
      await script.run(b.peer.pin(testCid(1)))
      script.cluster.network.heal()
      await script.wait(3 * minute)
      expect(await script.problems(b)).toContain('untrusted')
      trustOnly([a, b], a)
      await script.wait(minute)
      expect(await script.problems(b)).not.toContain('untrusted')
    })
  })
})

it('repairs a pin on a peer that was too full for it earlier that day', async () => {
  const file = await createFile(1, 'recursive')
  await scripted({}, async (script, a, b, c) => {
    b.ipfs.blocks.capacity = 500
    await script.add(a, file, factor(2, a, b), true)
    await script.wait(20 * minute)
    expect((await a.peer.pinGet(file.root)).allocations.map(String).toSorted()).toEqual([a.id, c.id].map(String))
    b.ipfs.blocks.capacity = 5000
    await script.run(c.stop())
    await script.wait(30 * minute)
    expect(script.copies(file)).toBe(3)
  })
})

it('allocates a pin by the size that its root block in the embedded store declares', async () => {
  const file = await createFile(1, 'recursive')
  await scripted({}, async (script, a, b, c) => {
    b.ipfs.blocks.capacity = 500
    await script.add(a, file, factor(1, a))
    await script.run(a.peer.unpin(file.root))
    await script.wait(minute)
    const { allocations } = await script.run(
      a.peer.pin(file.root, { replicationFactorMin: 1, replicationFactorMax: 3 })
    )
    expect(allocations.map(String).toSorted()).toEqual([a.id, c.id].map(String))
  })
})

it('replaces a holder that never received a pin, after the reporting server restarts', async () => {
  const file = await createFile(1, 'recursive')
  await scripted({}, async (script, a, b, c) => {
    await script.run(a.stop())
    c.disk.full = true
    await script.add(b, file, factor(2, b, c), true)
    await script.wait(5 * minute)
    await script.run(a.start())
    await script.wait(5 * minute)
    expect(script.copies(file)).toBe(2)
  })
})

it.for([0, 1])('peer %i reports a lost pinset while it stores a pin that no other server knows', async (index) => {
  await scripted({ peers: 2 }, async (script, first, second) => {
    const [a, b] = index === 0 ? [first, second] : [second, first]
    await script.run(b.stop())
    await script.wait(minute)
    const file = await uniqueFile('only copy', 2)
    await script.add(a, file, factor(1, a))
    await script.wait(minute)
    await script.restart(a, () => {
      a.disk.erase()
      void recordPinsetLoss(a.disk.content)
    })
    await script.run(b.start())
    await script.wait(5 * minute)
    expect((await script.report(a)).caveats).toContain('pinset_lost')
    await script.run(a.peer.pin(file.root))
    await script.wait(2 * minute)
    expect([(await script.report(a)).caveats, await script.problems(a)]).toEqual([[], []])
  })
})
