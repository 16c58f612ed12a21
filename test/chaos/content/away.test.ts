/** Replays single cases of a machine that is offline, or that dies in the middle of a sync. */
import { expect, it, vi } from 'vitest'
import type { PinEdit } from '../../../src/model/pin/editing.ts'
import { isShared, shareKey } from '../../../src/model/pin/sharing.ts'
import { collect, testCid } from '../../contract/values.ts'
import { edit, folder } from '../../src/content/versions/versions.ts'
import { gracePeriod } from './embedded-ipfs.ts'
import { factor, hasCopy, minute, type Script, scripted } from './scripted.ts'
import { editorOf, type Member } from './workloads/actions.ts'
import { addArguments, createFile, uniqueFile } from './workloads/files.ts'
import { namesOf } from './workloads/names.ts'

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
  { title: 'although it lists the file as shared', changes: [share] },
  { title: 'after its own unshare', changes: [unshare, share] }
])('a share on an offline machine stands, $title', async ({ changes }) => {
  await scripted({}, async (script, home, _, laptop) => {
    await script.add(home, file, share)
    await goOffline(script, laptop)
    await unshareAndRemove(script, home)
    for (const change of changes) await set(script, laptop, change)
    await reconnect(script)
    expect(await statesOn(home, laptop)).toEqual(['public', 'public'])
  })
})

it('a server whose partner is dead keeps publishing, and edits a shared file after peers rm', async () => {
  await scripted({ peers: 2 }, async (script, home, dead) => {
    await script.add(home, file, share)
    await script.wait(minute)
    await script.run(dead.stop())
    await script.wait(minute)
    await script.run(namesOf(home.peer).publish('site', folder({ page: '1' }), { share: true }))
    await script.run(namesOf(home.peer).publish('site', edit({ page: '2' }), { share: true }))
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
    await goOffline(script, laptop)
    // These changes outrank a write on the laptop.
    for (const name of ['one', 'two', 'three']) await set(script, home, { ...share, name })
    await publish('2', true)
    expect((await set(script, laptop, unshare))?.error).toMatch(/A gateway on peer 1 or peer 2 may still serve it/)
    await expect(script.run(namesOf(laptop.peer).unshare('site'))).rejects.toThrow('is saved')
    expect(await statesOn(home, laptop)).toEqual(['public', 'private'])
    await script.restart(laptop, () => {})
    await reconnect(script)
    expect(await statesOn(home, other, laptop)).toEqual(['private', 'private', 'private'])
    expect((await namesOf(home.peer).get('site'))?.current.shared).toBe(false)
    // The saved unshare has ended.
    await set(script, home, share)
    await script.wait(minute)
    expect(await stateOn(laptop)).toBe('public')
  })
})

it('a reconciler that is cut off from the trusted servers repairs only private files', async () => {
  await scripted({}, async (script, home, other, dead) => {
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

it('an unshare names the servers that it has not reached', async () => {
  await scripted({}, async (script, home, other, laptop) => {
    await script.add(home, file, share)
    await goOffline(script, laptop)
    expect(await set(script, home, unshare)).toMatchObject({ outcome: 'changed', unconfirmed: [laptop.name] })
    expect(await stateOn(other)).toBe('private')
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
