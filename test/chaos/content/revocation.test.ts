import { afterEach, expect, it, vi } from 'vitest'
import { ChangeHold } from '../../../src/features/access/change-hold.ts'
import { pinWith } from '../../../src/model/pin/pin.ts'
import { factor, hasCopy, minute, scripted } from './scripted.ts'
import { simulateContent } from './simulation.ts'
import { createFile, uniqueFile } from './workloads/files.ts'
import { createLink } from './workloads/links.ts'
import { writeAnyway } from './workloads/revocation.ts'

const [file, other] = [await createFile(1, 'recursive'), await uniqueFile('other', 1)]
const listed = { memberList: true }
afterEach(() => void vi.restoreAllMocks())

it.for([1, 2, 3])(
  'no later change of a revoked peer arrives, and its replicas are replaced (seed %i)',
  async (seed) => {
    const { failures, trace } = await simulateContent(seed, ['revocation'])
    expect(failures, trace.join('\n')).toEqual([])
    expect(trace.join()).toContain('write after the revocation')
  }
)

it('the simulation finds a returning server that does not wait for the list', async () => {
  vi.spyOn(ChangeHold.prototype, 'holds').mockReturnValue(false)
  const { failures } = await simulateContent(2, ['revocation'])
  expect(failures.join()).toContain("took a revoked peer's change")
})

it.for([2, 3])('a revoked holder is replaced at once, and raises no alert (peer %i)', async (at) => {
  await scripted(listed, async (script, a, b, c) => {
    const [victim, spare] = at === 2 ? [b, c] : [c, b]
    await script.add(a, file, factor(2, a, victim))
    await script.wait(10 * minute)
    expect(await script.run(a.ipfs.membership.manager.revoke(victim.id))).toMatchObject({
      mode: 'closed',
      unconfirmed: [],
      warnings: [],
      remaining: { read: 'no', write: 'no' }
    })
    await script.wait(minute / 2)
    expect(hasCopy(spare, file)).toBe(true)
    await script.wait(2 * minute)
    for (const member of [a, spare]) {
      expect(member.ipfs.peer.members()).toHaveLength(2)
      expect(await script.problems(member)).toEqual([])
    }
  })
})

it('the holder of a last replica is revoked only with force, even while it is offline', async () => {
  await scripted(listed, async (script, a, b) => {
    await script.add(b, file, factor(1, b))
    await script.wait(minute)
    const { manager, list } = a.ipfs.membership
    await expect(script.run(manager.revoke(b.id))).rejects.toMatchObject({ errorCode: 'needs_force' })
    await script.run(b.stop())
    await expect(script.run(manager.revoke(b.id))).rejects.toMatchObject({ errorCode: 'needs_force' })
    expect(list.mode).toBe('open')
    await script.run(manager.revoke(b.id, { force: true }))
    expect(list.refuses(b.id.toString())).toBe(true)
  })
})

it.for(['restart', 'partition'])('after a %s, a server takes no call, drain or link of a revoked peer', async (how) => {
  await scripted(listed, async (script, a, b, c) => {
    const { network } = script.cluster
    await script.add(a, file)
    await script.wait(minute)
    network.partition([c.id])
    const { unconfirmed } = await script.run(a.ipfs.membership.manager.revoke(b.id))
    expect(unconfirmed.map(({ name }) => name)).toEqual([c.name])
    if (how === 'restart') await script.restart(c, () => {})
    network.partition([b.id, c.id])
    const { rpc } = b.ipfs.peer.context
    const drain = { peer: a.id, state: 'draining', time: b.clock.now() }
    const attempts = Promise.allSettled([
      rpc.call(c.id, 'Consensus.LogUnpin', pinWith(file.root)),
      rpc.call(c.id, 'Replication.Drains', [drain]),
      script.cluster.clock.sleep(5000).then(async () => await createLink(b, file)),
      writeAnyway(b, other.root)
    ])
    await script.wait(15_000)
    network.heal()
    await script.run(attempts)
    await script.wait(3 * minute)
    for (const { consensus: { log: { pinset } }, ipfs } of [a, c]) {
      expect([await pinset.has(file.root), await pinset.has(other.root)]).toEqual([true, false])
      expect(ipfs.peer.draining().has(a.id.toString())).toBe(false)
      expect(ipfs.links.list()).toEqual([])
    }
  })
})

it('a reader without the list passes no change of a revoked peer on to the members', async () => {
  await scripted(listed, async (script, a, b, c) => {
    await script.restart(c, () => c.ipfs.listRole = undefined)
    await script.wait(minute)
    const { remaining } = await script.run(a.ipfs.membership.manager.revoke(b.id, { readers: [c.id.toString()] }))
    expect(remaining).toMatchObject({ read: 'through_peers', write: 'on_peers', peers: [{ name: c.name }] })
    await script.run(writeAnyway(b, other.root))
    await script.restart(a, () => {})
    await script.wait(5 * minute)
    expect([a, c].map(({ consensus }) => consensus.log.pinset.count())).toEqual([0, 1])
  })
})

it('a server that wakes up with its old connections waits for the list', async () => {
  await scripted(listed, async (script, a, b, c) => {
    c.life.pause()
    script.cluster.network.partition([a.id])
    await script.run(a.ipfs.membership.manager.revoke(b.id))
    await script.wait(5 * minute)
    c.life.resume()
    await script.run(writeAnyway(b, other.root))
    await script.wait(10_000)
    script.cluster.network.heal()
    await script.wait(minute)
    expect(c.consensus.log.pinset.count()).toBe(0)
  })
})

it('pinning continues without a manager, and a copy of the key makes a new one', async () => {
  await scripted(listed, async (script, a, b, c) => {
    await script.run(a.ipfs.membership.manager.setMode('closed'))
    for (const member of [a, c]) await script.run(member.stop())
    await script.add(b, file, factor(1, b))
    await script.run(c.start())
    await script.wait(35_000)
    expect(await c.consensus.log.pinset.has(file.root)).toBe(true)
    await expect(script.run(b.ipfs.membership.manager.revoke(c.id))).rejects.toMatchObject({ errorCode: 'not_manager' })
    b.ipfs.listRole = 'manager'
    await script.wait(minute)
    expect(c.ipfs.membership.list.roleOf(b.id.toString())).toBe('manager')
    await expect(script.run(b.ipfs.membership.manager.revoke(a.id))).rejects.toMatchObject({ errorCode: 'conflict' })
  })
})

it('a member that trusted_peers excluded becomes a reader, which reports when it has diverged', async () => {
  await scripted(listed, async (script, a, b, c) => {
    await script.add(a, file)
    a.consensus.trust.configure([a.id, b.id])
    const { demoted } = await script.run(a.ipfs.membership.manager.setMode('restricted'))
    expect(demoted.map(({ name }) => name)).toEqual([c.name])
    await expect(script.run(c.peer.unpin(file.root))).rejects.toMatchObject({ errorCode: 'untrusted_peer' })
    await script.wait(65 * minute)
    expect(c.ipfs.membership.watch.problem).toBeUndefined()
    a.consensus.trust.configure('*')
    b.consensus.trust.trust(c.id)
    await script.run(writeAnyway(c, other.root))
    await script.wait(65 * minute)
    expect(await a.consensus.log.pinset.has(other.root)).toBe(false)
    expect(c.peer.alerts().map(({ name }) => name)).toContain('diverged')
    await script.run(a.ipfs.membership.manager.setRole(c.id, 'member', { force: true }))
    await script.wait(2 * minute)
    expect(await a.consensus.log.pinset.has(other.root)).toBe(true)
    expect(c.ipfs.membership.watch.problem).toBeUndefined()
  })
})

it('a manager repeats the heads of other members for a peer without a list that trusts only the manager', async () => {
  await scripted(listed, async (script, a, b, c) => {
    await script.restart(c, () => c.ipfs.listRole = undefined)
    c.consensus.trust.configure([a.id])
    await script.run(a.ipfs.membership.manager.setMode('closed', { readers: [c.id.toString()] }))
    await script.wait(minute)
    for (let count = 0; count < 12; count++) {
      await script.run(b.peer.pin(file.root, { name: `change ${count}` }))
      await script.wait(15_000)
    }
    expect(await c.consensus.log.pinset.has(file.root)).toBe(true)
  })
})
