/** Replays single cases of a machine that is offline, or that dies in the middle of a sync. */
import { expect, it, vi } from 'vitest'
import { unreachedServers } from '../../../src/features/editing/unreached.ts'
import type { PinEdit } from '../../../src/model/pin/editing.ts'
import { isShared, shareKey } from '../../../src/model/pin/sharing.ts'
import { collect, testCid } from '../../contract/values.ts'
import { edit, folder } from '../../src/content/versions/versions.ts'
import { gracePeriod } from './embedded-ipfs.ts'
import { factor, hasCopy, minute, type Script, scripted, type ScriptOptions } from './scripted.ts'
import { editorOf, type Member } from './workloads/actions.ts'
import { addArguments, createFile, uniqueFile } from './workloads/files.ts'
import { namesOf } from './workloads/names.ts'
import { makeOlder } from './workloads/older-server.ts'

const file = await createFile(1, 'recursive')
const share = { metadata: { [shareKey]: file.root.toString() } }
const unshare = { metadata: { [shareKey]: null } }

const set = async (script: Script, { peer }: Member, change: PinEdit, cid = file.root) =>
  (await script.run(collect(editorOf(peer).pinSet([cid], change))))[0]

async function addAgain (script: Script, { peer }: Member, name = ''): Promise<void> {
  const [entries, options] = addArguments(file, { name })
  await script.run(collect(peer.add(entries, { ...options, keepOptions: true })))
}

async function stateOn ({ ipfs }: Member): Promise<string> {
  const pin = await ipfs.peer.consensus.log.pinset.get(file.root)
  return pin === undefined ? 'absent' : isShared(pin) ? 'public' : 'private'
}

const statesOn = async (...members: readonly Member[]) => await Promise.all(members.map(stateOn))

async function goOffline (script: Script, { id }: Member): Promise<void> {
  await script.wait(minute)
  script.cluster.network.partition([id])
  await script.wait(minute)
}

async function reconnect (script: Script): Promise<void> {
  script.cluster.network.heal()
  await script.wait(2 * minute)
}

async function unshareAndRemove (script: Script, member: Member): Promise<void> {
  await set(script, member, unshare)
  await script.run(member.peer.unpin(file.root))
}

it.for([false, true])(
  'an offline add keeps a file, and keeps it public only if it was not unshared: %s',
  async (ends) => {
    await scripted({}, async (script, home, other, laptop) => {
      await script.add(home, file, share)
      await goOffline(script, laptop)
      if (ends) await unshareAndRemove(script, home)
      await addAgain(script, laptop, 'renamed')
      await script.restart(laptop, () => {})
      await reconnect(script)
      const state = ends ? 'private' : 'public'
      expect(await statesOn(home, other, laptop)).toEqual([state, state, state])
      expect([(await home.peer.pinGet(file.root)).name, script.copies(file)]).toEqual(['renamed', 3])
    })
  }
)

it('a manager that waits for the member list does not take its saved pinset for current', async () => {
  await scripted({ memberList: true }, async (script, manager, home, off) => {
    await script.add(manager, file, share)
    await script.wait(minute)
    for (const member of [off, manager]) await script.run(member.stop())
    await unshareAndRemove(script, home)
    await script.run(manager.start())
    await script.wait(8000)
    expect(manager.peer.lacking()).toEqual(['sync'])
    await addAgain(script, manager)
    await script.wait(2 * minute)
    expect(await statesOn(manager, home)).toEqual(['private', 'private'])
  })
})

it('a tab defers an add while its only server is cut off', async () => {
  await scripted({}, async (script, home, laptop, tab) => {
    await script.restart(tab, () => tab.ipfs.isTab = tab.ipfs.unpinsLikeTab = true)
    await script.add(home, file, share)
    await goOffline(script, home)
    await script.restart(tab, () => {})
    await script.wait(minute)
    await unshareAndRemove(script, home)
    await addAgain(script, tab)
    await reconnect(script)
    expect(await statesOn(home, laptop, tab)).toEqual(['private', 'private', 'private'])
  })
})

it.for([
  { title: 'does not lift a withdrawal that it has missed', changes: [share], state: 'private' },
  { title: 'stands after its own, later unshare', changes: [unshare, share], state: 'public' }
])('a share on an offline machine $title', async ({ changes, state }) => {
  await scripted({}, async (script, home, _, laptop) => {
    await script.add(home, file, share)
    await goOffline(script, laptop)
    await unshareAndRemove(script, home)
    for (const change of changes) await set(script, laptop, change)
    await reconnect(script)
    expect(await statesOn(home, laptop)).toEqual([state, state])
  })
})

/** Lets the last member behave like a Go peer or an earlier release. */
const withOlder: ScriptOptions = { prepare: ({ members }) => makeOlder(members.at(-1) as Member, members) }

it('a server edits and repeats a shared file while its partner is away, also after a restart', async () => {
  await scripted({ peers: 2 }, async (script, home, laptop) => {
    await script.add(home, file, share)
    await goOffline(script, laptop)
    await script.restart(home, () => {})
    expect((await set(script, home, { name: 'new' }))?.outcome).toBe('changed')
    await addAgain(script, home, 'again')
    await reconnect(script)
    expect([(await laptop.peer.pinGet(file.root)).name, await stateOn(laptop)]).toEqual(['again', 'public'])
  })
})

it('a server whose older partner is dead keeps publishing, and edits a shared file after peers rm', async () => {
  await scripted({ peers: 2, ...withOlder }, async (script, home, dead) => {
    await script.add(home, file, share)
    await script.wait(minute)
    await script.run(dead.stop())
    await script.restart(home, () => {})
    await script.wait(minute)
    await script.run(namesOf(home.peer).publish('site', folder({ page: '1' }), { share: true }))
    await script.run(namesOf(home.peer).publish('site', edit({ page: '2' }), { share: true }))
    await expect(
      script.run(namesOf(home.peer).publish('site', folder({ page: '3' }), { share: true, unattended: true }))
    )
      .rejects.toThrow('pinswarm before 0.8.0 is offline')
    expect((await set(script, home, { name: 'new' }))?.error).toContain('pinswarm peers rm')
    await expect(script.run(home.peer.pin(file.root, share))).rejects.toThrow('pinswarm peers rm')
    await addAgain(script, home, 'deferred')
    await script.run(home.peer.peerRemove(dead.id))
    await script.wait(minute)
    expect((await home.consensus.log.pinset.get(file.root))?.name).toBe('deferred')
    expect([(await set(script, home, { name: 'new' }))?.outcome, await stateOn(home)]).toEqual(['changed', 'public'])
  })
})

it.for(['before', 'while'])('an offline unshare fails, and later ends a link made %s it was offline', async (when) => {
  await scripted({}, async (script, home, other, laptop) => {
    const publish = async (page: string, isPublic: boolean) =>
      await script.run(namesOf(home.peer).publish('site', folder({ page }), { share: isPublic }))
    await script.add(home, file, when === 'before' ? share : {})
    await publish('1', when === 'before')
    for (const { ipfs } of [home, other]) ipfs.traits = ['public']
    await goOffline(script, laptop)
    // These changes outrank a write on the laptop.
    for (const name of ['one', 'two', 'three']) await set(script, home, { ...share, name })
    await publish('2', true)
    expect((await set(script, laptop, unshare))?.error).toMatch(/a gateway on peer 1 or peer 2 may serve it/)
    await expect(script.run(namesOf(laptop.peer).unshare('site'))).rejects.toThrow('is saved')
    expect(await statesOn(home, laptop)).toEqual(['public', 'private'])
    await script.restart(laptop, () => {})
    await reconnect(script)
    expect(await statesOn(home, other, laptop)).toEqual(['private', 'private', 'private'])
    expect((await namesOf(home.peer).get('site'))?.current.shared).toBe(false)
    await set(script, home, share)
    await script.wait(minute)
    expect(await stateOn(laptop)).toBe('public')
  })
})

it('a reconciler that is cut off from an older server repairs only private files', async () => {
  await scripted(withOlder, async (script, home, other, dead) => {
    const spare = await uniqueFile('spare', 2)
    await script.add(home, file, { ...share, ...factor(2, home, dead) })
    await script.add(home, spare, factor(2, home, dead))
    await script.wait(minute)
    const mocks = [home, other].map(({ ipfs: { peer: { context: { freshness } } } }) => {
      const is = freshness.is.bind(freshness)
      return vi.spyOn(freshness, 'is').mockImplementation((state) => state === 'cutOff' || is(state))
    })
    await dead.crash(false)
    await script.wait(2 * gracePeriod)
    expect([hasCopy(other, spare), hasCopy(other, file)]).toEqual([true, false])
    for (const mock of mocks) mock.mockRestore()
    await script.wait(gracePeriod)
    expect(hasCopy(other, file)).toBe(true)
  })
})

it.for([['public'], ['jobs'], []] as const)(
  'an unshare names an absent server only if it is public: %s',
  async (traits) => {
    await scripted({}, async (script, home, other, laptop) => {
      ;[other.ipfs.traits, laptop.ipfs.traits] = [['public'], traits]
      await script.add(home, file, share)
      await goOffline(script, laptop)
      await script.restart(home, () => {})
      await script.wait(minute)
      const { outcome, unconfirmed } = await set(script, home, unshare) ?? {}
      const [trait] = traits
      expect([outcome, unconfirmed, await stateOn(other)])
        .toEqual(['changed', trait === 'public' ? [laptop.name] : undefined, 'private'])
      expect((await script.run(unreachedServers(home.ipfs.peer.context, {}))).servers)
        .toEqual([{ name: laptop.name, mayServe: trait === 'public', hasJobs: trait === 'jobs' }])
    })
  }
)

it('repair does not keep a file public that an older server has removed meanwhile', async () => {
  await scripted(withOlder, async (script, home, other, older) => {
    await script.add(home, file, { ...share, ...factor(2, home, older) })
    await goOffline(script, older)
    await script.run(older.peer.unpin(file.root))
    await script.wait(2 * gracePeriod)
    expect([hasCopy(other, file), await stateOn(home)]).toEqual([true, 'public'])
    await reconnect(script)
    await script.wait(gracePeriod)
    expect(await statesOn(home, other, older)).toEqual(['private', 'private', 'private'])
  })
})

it('an expiry writes no withdrawal, and erasing the expired file does', async () => {
  await scripted({ peers: 2 }, async (script, home) => {
    const { withdrawals } = home.ipfs.peer.context
    await script.add(home, file, { ...share, expireAt: script.cluster.clock.now() + minute })
    await script.wait(15 * minute)
    expect([await stateOn(home), withdrawals.records.version]).toEqual(['absent', 0])
    await script.run(collect(home.peer.pinErase?.([file.root]) ?? expect.unreachable()))
    expect(withdrawals.isWithdrawn(file.root.toString())).toBe(true)
  })
})

it('a tab delivers the withdrawal of its offline removal, and lifts it with a share', async () => {
  await scripted({}, async (script, home, _, tab) => {
    await script.restart(tab, () => tab.ipfs.isTab = tab.ipfs.unpinsLikeTab = true)
    const records = () => [...home.ipfs.peer.context.withdrawals.records.all()]
    await script.add(home, file, share)
    await goOffline(script, tab)
    await script.run(tab.peer.unpin(file.root))
    await script.restart(tab, () => {})
    await set(script, home, { name: 'written again' })
    await reconnect(script)
    expect([await stateOn(home), records()]).toMatchObject(['private', [{ isWithdrawn: true }]])
    await script.run(tab.peer.pin(file.root, share))
    await script.wait(minute)
    expect(await stateOn(home)).toBe('public')
  })
})

/** Lets `laptop` make changes offline, and kills it once `home` has those of `early`, but not those of `late`. */
async function dieInSync (
  script: Script,
  home: Member,
  laptop: Member,
  changes: Record<'early' | 'late', () => unknown>
) {
  await goOffline(script, laptop)
  const before = home.consensus.progress().synced
  await changes.early()
  const metadata = { padding: 'x'.repeat(30_000) }
  for (let at = 0; at < 200; at++) {
    if (at === 180) await changes.late()
    await script.run(laptop.peer.pin(testCid(at), { mode: 'direct', metadata }))
  }
  for (const { disk } of script.cluster.members) disk.writeTime = 50
  script.cluster.network.heal()
  await script.cluster.within(async () => home.consensus.progress().synced >= before + 20, 2 * minute, 20)
  await laptop.crash(false)
  for (const { disk } of script.cluster.members) disk.writeTime = 0
  await script.wait(2 * minute)
  expect(home.consensus.replay?.state).toBe('stalled')
}

const smallBatches = { crdt: { bulk: { groupBlocks: 2 }, fetching: { maxWaitingBlocks: 3 } } }

it('in a gap, servers publish, repair and unshare, and refuse what the missing changes could make wrong', async () => {
  await scripted(smallBatches, async (script, home, other, laptop) => {
    const publish = async ({ peer }: Member, name: string, page: string, isPublic = false) =>
      await script.run(namesOf(peer).publish(name, folder({ page }), { share: isPublic }))
    const spare = await uniqueFile('spare', 2)
    await script.add(home, file, share)
    await script.add(home, spare, factor(2, home, laptop))
    other.ipfs.traits = ['public']
    for (const name of ['held', 'site']) await publish(home, name, '1', name === 'site')
    await dieInSync(script, home, laptop, {
      early: async () => [await script.run(laptop.peer.unpin(file.root)), await publish(laptop, 'held', '2')],
      late: () => {}
    })
    for (const server of [home, other]) {
      expect(server.peer.lacking()).toEqual([])
      await publish(server, `notes of ${server.name}`, '1')
    }
    const remedy = 'health sync --give-up'
    await expect(publish(home, 'held', '3')).rejects.toThrow(remedy)
    await expect(script.run(namesOf(home.peer).publish('site', edit({ page: '2' }), { share: true }))).rejects
      .toThrow(remedy)
    await expect(script.run(home.peer.unpin(spare.root))).rejects.toThrow(remedy)
    expect((await set(script, home, { name: 'new' }))?.error).toContain(remedy)
    expect((await set(script, home, { name: 'new' }, spare.root))?.outcome).toBe('changed')

    expect((await set(script, home, unshare))?.outcome).toBe('changed')
    expect(await statesOn(home, other)).not.toContain('public')
    await script.wait(2 * gracePeriod)
    expect(hasCopy(other, spare)).toBe(true)

    expect(await script.run(home.ipfs.replication.gaps.giveUp())).toBeGreaterThan(100)
    await script.wait(5 * minute)
    expect(await statesOn(home, other)).toEqual(['absent', 'absent'])
    await publish(other, 'held', '3')
  })
})

it('a shared version that arrives after a gap is a conflict, and makes nothing public', async () => {
  await scripted(smallBatches, async (script, home, other, laptop) => {
    const publish = async ({ peer }: Member, name: string, isPublic: boolean) =>
      (await script.run(namesOf(peer).publish(name, folder({ page: `${isPublic}` }), { share: isPublic }))).version
    await script.run(namesOf(home.peer).publish('unshared', folder({ page: 'first' }), { share: true }))
    await dieInSync(script, home, laptop, {
      early: () => {},
      late: async () => [await publish(laptop, 'notes', true), await publish(laptop, 'unshared', true)]
    })
    const current = await publish(home, 'notes', false)
    await script.run(namesOf(home.peer).unshare('unshared'))
    await script.run(laptop.start())
    await script.wait(3 * minute)
    expect(await namesOf(other.peer).get('notes')).toMatchObject({ current, conflicts: [{ shared: true }] })
    expect((await namesOf(other.peer).get('unshared'))?.versions).toMatchObject([{ shared: false }, { shared: false }])
  })
})

it('an empty server publishes while it holds back a part of its first sync', async () => {
  await scripted(smallBatches, async (script, home, other, laptop) => {
    await dieInSync(script, home, laptop, { early: () => {}, late: () => {} })
    const { version } = await script.run(namesOf(home.peer).publish('notes', folder({ page: '1' })))
    await script.wait(minute)
    for (const { peer } of [home, other]) {
      expect((await script.run(namesOf(peer).get('notes')))?.current).toEqual(version)
    }
  })
})
