/** Publishes names through the REST API of simulated servers, and lets their retention run. */
import { CID } from 'multiformats/cid'
import { expect, it, vi } from 'vitest'
import { createApi } from '../../../src/api/api.ts'
import { scopedCluster } from '../../../src/api/auth/scoped-cluster.ts'
import type { Grant } from '../../../src/api/auth/tokens.ts'
import { JsonClient, localTransport } from '../../../src/api/client.ts'
import { type NameCalls, nameCalls } from '../../../src/api/client/names.ts'
import { nameRoutes } from '../../../src/api/routes/names.ts'
import type { NameVersion, PublishOptions } from '../../../src/content/versions/names.ts'
import { recordPinsetLoss } from '../../../src/features/repair/lag/pinset-loss.ts'
import type { CopyRequest } from '../../../src/network/rpc/methods.ts'
import { each } from '../../contract/ipfs-connector.ts'
import { collect, testCid } from '../../contract/values.ts'
import { added, edit, entriesOf, folder, versionPin } from '../../src/content/versions/versions.ts'
import { gracePeriod, scrubInterval } from './embedded-ipfs.ts'
import { minute, type Script, scripted } from './scripted.ts'
import { simulateContent } from './simulation.ts'
import { editorOf, type Member } from './workloads/actions.ts'
import { namesOf, versionFile } from './workloads/names.ts'

type Source = Parameters<NameCalls['publish']>[1]
type Token = Omit<Grant, 'owner'>

const name = 'my notes/2026'
const retention = gracePeriod + 3 * minute
const copies = (count: number): PublishOptions => ({ replicationFactorMin: count, replicationFactorMax: count })
const page = (text: string | number): Source => folder({ page: `${text}` })
const stored = ({ content }: NameVersion): Source => ({ kind: 'path', path: content })

function api ({ peer }: Member, token?: Token): NameCalls {
  const cluster = token === undefined ? peer : scopedCluster(peer, { owner: 'ci', ...token })
  return nameCalls(new JsonClient({ transport: localTransport(createApi(cluster, { routes: nameRoutes })) }))
}

const publisher =
  (script: Script, member: Member, token?: Token, target = name) =>
  async (source: Source, options?: PublishOptions): Promise<NameVersion> =>
    (await script.run(api(member, token).publish(target, source, options))).version

const versionsOn = async (member: Member): Promise<readonly NameVersion[]> =>
  (await api(member).get(name))?.versions ?? []

it('keeps ten complete versions on the same holders after 12 edits and a rollback', async () => {
  await scripted({}, async (script, a, b, c) => {
    const files = (number: number) => ({ 'assets/logo': 'logo', page: `${number}` })
    const versions = [await publisher(script, a)(folder(files(0)), copies(2))]
    for (let number = 1; number <= 12; number++) {
      await script.wait(1000)
      versions.push(await publisher(script, number % 2 === 0 ? b : c)(edit({ page: `${number}` })))
    }
    versions[11] = await publisher(script, b)(stored(versions[11] as NameVersion))
    await script.wait(gracePeriod - minute)
    expect(await collect(api(a).list())).toEqual([{ name, current: versions[11], conflicts: [], versionCount: 14 }])
    await script.wait(4 * minute)
    await script.collectGarbage()
    expect(await versionsOn(c)).toEqual([11, 12, 10, 9, 8, 7, 6, 5, 4, 3].map((number) => versions[number]))
    for (const [number, version] of versions.entries()) {
      expect(script.copies(await versionFile(version, files(number)))).toBe(number < 3 ? 0 : 2)
    }
    expect(new Set((await collect(a.peer.pins())).flatMap(({ allocations }) => allocations.map(String))).size).toBe(2)
  })
})

it('keeps the versions from both sides of a partition until a publish replaces them', async () => {
  await scripted({}, async (script, a, b) => {
    await publisher(script, a)(page('base'), { keep: 1 })
    await script.wait(minute)
    script.cluster.network.partition([a.id])
    await script.wait(minute)
    const alone = await publisher(script, a)(edit({ page: 'alone' }))
    await publisher(script, b)(page(1))
    const current = await publisher(script, b)(page(2))
    script.cluster.network.heal()
    await script.wait(retention + 3 * minute)
    await script.collectGarbage()
    for (const member of [a, b]) {
      expect(await api(member).get(name)).toEqual({ name, current, conflicts: [alone], versions: [current, alone] })
    }
    expect(script.copies(await versionFile(alone, { page: 'alone' }))).toBe(3)
    await expect(publisher(script, a)(page(3), { replaces: [current.cid] }))
      .rejects.toMatchObject({ errorCode: 'heads_changed', heads: [current, alone] })
    await publisher(script, a)(page(2), { replaces: [alone.cid, current.cid] })
    expect(await api(a).get(name)).toMatchObject({ conflicts: [] })
  })
})

it.for(['current', 'duplicate'])('keeps a version while the %s version lacks a block', async (damaged) => {
  await scripted({ peers: 2 }, async (script, a, b) => {
    const publish = publisher(script, a)
    const first = await publish(page(1))
    const duplicate = await publish(page(1), { keep: 2 })
    const current = await publish(page(2))
    await script.wait(gracePeriod - minute)
    const { blocks } = await versionFile(damaged === 'current' ? current : duplicate, {})
    for (const { ipfs } of [a, b]) {
      ipfs.blocks.restore(new Map([...ipfs.blocks.snapshot()].filter(([key]) => key !== blocks.at(-2))))
    }
    await script.wait(5 * minute)
    expect(await versionsOn(a)).toContainEqual(first)
  })
})

it.for([
  { title: 'hashes nothing if every holder keeps the current version', now: 2, isHashed: false },
  { title: 'hashes the current version if a holder gives up its blocks', now: 1, isHashed: true }
])('$title, before it removes an old one', async ({ now, isHashed }) => {
  await scripted({ peers: 2 }, async (script, a, b) => {
    await publisher(script, a)(folder({ logo: 'logo', page: '1' }), { keep: 1, ...copies(2) })
    await script.wait(minute)
    await publisher(script, a)(edit({ page: '2' }), copies(now))
    const calls = [a, b].map(({ ipfs }) => vi.spyOn(ipfs.peer.context.rpc, 'call'))
    await script.wait(retention)
    const checks = calls.flatMap(({ mock }) => mock.calls).filter(([, method]) => method === 'PinTracker.Check')
    expect(new Set(checks.map(([peer]) => peer.toString())).size).toBe(now)
    expect(checks.some(([, , request]) => (request as CopyRequest).hash)).toBe(isHashed)
    expect(await versionsOn(a)).toHaveLength(1)
  })
})

it('keeps old versions after a loss of changes, until another server has confirmed the pinset', async () => {
  await scripted({ peers: 2 }, async (script, a, b) => {
    await script.run(b.stop())
    await script.wait(minute)
    await publisher(script, a)(page(1), { keep: 1, ...copies(1) })
    await publisher(script, a)(page(2))
    await script.restart(a, () => void recordPinsetLoss(a.disk.content))
    await script.wait(2 * retention)
    expect([await versionsOn(a), await script.problems(a)]).toMatchObject([{ length: 2 }, ['offline', 'pinset_lost']])
    await script.run(b.start())
    await script.wait(retention)
    expect([await versionsOn(a), await script.problems(a)]).toMatchObject([{ length: 1 }, []])
  })
})

it('keeps old versions while too few holders are online, and waits again after a restore', async () => {
  await scripted({ peers: 2 }, async (script, a, b) => {
    const old = await publisher(script, a)(page(1), { keep: 1, share: true })
    await publisher(script, a)(page(2), { share: true })
    await script.run(b.stop())
    await script.wait(retention)
    expect(await versionsOn(a)).toHaveLength(2)
    await script.run(b.start())
    await script.wait(3 * minute)
    expect(await versionsOn(a)).toHaveLength(1)
    await script.run(collect(editorOf(a.peer).pinRestore([CID.parse(old.cid)])))
    await script.wait(gracePeriod - minute)
    expect(await versionsOn(a)).toContainEqual({ ...old, shared: false })
  })
})

it('keeps a version until its private link has expired', async () => {
  await scripted({ peers: 2 }, async (script, a, b) => {
    const { cid, content } = await publisher(script, a)(page(1), { keep: 1 })
    const expiresAt = script.cluster.clock.now() + retention + minute
    const link = { pin: CID.parse(cid), content: CID.parse(content), path: 'content', label: '', expiresAt }
    const { token } = await script.run(a.ipfs.links.create(link))
    await publisher(script, a)(page(2))
    await script.wait(retention)
    expect(await b.ipfs.links.open(token)).toBeDefined()
    await script.wait(3 * minute)
    expect(await versionsOn(b)).toHaveLength(1)
  })
})

it.for([-1, 1])('applies keepFor although the clock of the author is %i year ahead', async (years) => {
  await scripted({}, async (script, a, b) => {
    a.clock.skew = years * 365 * 1440 * minute
    await script.wait(2 * minute)
    for (const text of [1, 2]) await publisher(script, a)(page(text), { keep: 1, keepFor: 2 * gracePeriod })
    a.clock.skew = 0
    await script.wait(retention)
    expect(await versionsOn(b)).toHaveLength(2)
    await script.wait(gracePeriod)
    expect(await versionsOn(b)).toHaveLength(1)
  })
})

/** The content of one of several versions that share no block, each of about 100 kB. */
const night = (number: number) => ({ page: `${number}`.repeat(100_000) })
const holds = async (member: Member, version: NameVersion | undefined): Promise<boolean> =>
  (await member.ipfs.peer.context.tracker.status(CID.parse(version?.cid ?? ''))).status === 'pinned'

it('a small holder that returns after many versions fetches the current one first', async () => {
  await scripted({ peers: 2 }, async (script, a, b) => {
    await script.run(b.stop())
    await script.wait(2 * minute)
    for (let number = 1; number <= 8; number++) await publisher(script, a)(folder(night(number)), { keep: 2 })
    b.ipfs.blocks.capacity = 350_000
    await script.run(b.start())
    await script.wait(minute)
    const versions = await versionsOn(b)
    expect([versions.length, await holds(b, versions[0])]).toEqual([8, true])
    await script.wait(retention + 30 * minute)
    expect(await versionsOn(b)).toHaveLength(2)
    expect((await script.report(a)).counts.under_replicated).toBe(0)
  })
})

it.for(['intact', 'corrupt'])(
  'frees a holder that is full of old versions only if another copy is %s',
  async (copy) => {
    await scripted({ peers: 2 }, async (script, a, b) => {
      b.ipfs.blocks.capacity = 350_000
      for (let number = 1; number <= 6; number++) {
        await publisher(script, a)(folder(night(number)), { keep: 2 }).catch((error: unknown) => {
          expect(error).toMatchObject({ errorCode: 'fewer_copies' })
        })
        await script.wait(1000)
      }
      const [current] = await versionsOn(a)
      expect(await holds(b, current)).toBe(false)
      if (copy === 'corrupt') {
        const { blocks } = await versionFile(current as NameVersion, night(6))
        for (const key of blocks) a.ipfs.blocks.corrupt(key)
      }
      await script.wait(retention + 30 * minute)
      expect([(await versionsOn(a)).length, await holds(b, current)]).toEqual(
        copy === 'intact' ? [2, true] : [6, false]
      )
    })
  }
)

it('raises an alert with the reason once retention has been blocked for a day', async () => {
  await scripted({ peers: 2 }, async (script, a, b) => {
    for (const text of [1, 2]) await publisher(script, a)(page(text), { keep: 1 })
    await script.run(b.stop())
    await script.wait(23 * gracePeriod)
    expect(await script.problems(a)).not.toContain('retention')
    await script.wait(3 * gracePeriod)
    expect(await script.problems(a)).toContain('retention')
    expect(a.ipfs.peer.retentionProblem).toMatch(/^Old versions of "my notes\/2026" .* 1 of 2 confirmed copies/)
    await script.run(b.start())
    await script.wait(retention)
    expect([(await versionsOn(a)).length, a.ipfs.peer.retentionProblem]).toEqual([1, undefined])
  })
})

it('removes no version by its date for a day after the clocks have jumped, even across restarts', async () => {
  await scripted({ peers: 2 }, async (script, a, b) => {
    const day = 24 * gracePeriod
    for (const text of [1, 2]) await publisher(script, a)(page(text), { keep: 1, keepFor: 30 * day })
    await script.wait(retention)
    for (const { clock } of [a, b]) clock.skew = 365 * day
    await script.wait(day / 2)
    for (const member of [a, b]) await script.restart(member, () => {})
    await script.wait(day / 2 - gracePeriod)
    expect(await versionsOn(a)).toHaveLength(2)
    await script.wait(2 * gracePeriod)
    expect(await versionsOn(a)).toHaveLength(1)
  })
})

it('writes nothing for a retry, for equal content or for a shrunken folder', async () => {
  await scripted({ crdt: { batching: { maxBatchSize: 100, maxBatchAge: 5000 } } }, async (script, a) => {
    const publish = publisher(script, a)
    const [version, retried] = await script.run(
      Promise.all([1, 2].map(async () => (await api(a).publish(name, page(1), { request: 'once' })).version))
    ) as [NameVersion, NameVersion]
    expect(retried).toEqual(version)
    for (const source of [page(1), edit({}), edit({ page: '1' }), stored(version)]) {
      expect(await script.run(api(a).publish(name, source))).toEqual({ version, changed: false })
    }
    for (const source of [folder({}), edit({}, 'page')]) {
      await expect(publish(source, { refuseShrink: true })).rejects.toMatchObject({ errorCode: 'content_shrunk' })
    }
    await expect(publish(page(2), { replaces: [] })).rejects.toMatchObject({ heads: [version] })
    await expect(publish(page(2), { keep: 0 })).rejects.toMatchObject({ code: 400 })
    await expect(publish({ kind: 'path', path: '/ipns/example.com' })).rejects.toThrow('max-size')
    await expect(publish({ kind: 'path', path: `${testCid(1)}` })).rejects.toThrow('no machine supplied')
    await expect(publisher(script, a, undefined, 'copy')(stored(version), { maxSize: 10 })).rejects.toThrow('max-size')
    expect(a.peer.pinCount()).toBe(1)
  })
})

it('refuses the later of two concurrent edits, so that neither is undone silently', async () => {
  await scripted({}, async (script, a) => {
    await publisher(script, a)(page(1))
    const edits = ['one', 'two'].map(async (path) => await api(a).publish(name, edit({ [path]: '' })))
    const refused = (await script.run(Promise.allSettled(edits))).filter(({ status }) => status === 'rejected')
    expect(refused).toMatchObject([{ reason: { errorCode: 'heads_changed' } }])
  })
})

it.for(['damaged', 'dead'])('refuses an edit if the only holder is %s, and an upload heals the name', async (fault) => {
  await scripted({}, async (script, ...members) => {
    const version = await publisher(script, members[0])(page(1), copies(1))
    await script.wait(minute)
    const { allocations: [id] } = await members[0].peer.pinGet(CID.parse(version.cid))
    const [holder, other] = members.sort((one, another) => Number(another.id.equals(id)) - Number(one.id.equals(id)))
    if (fault === 'dead') await holder.crash(false)
    else {
      holder.ipfs.blocks.corrupt((await versionFile(version, { page: '1' })).blocks[0] ?? '')
      await script.wait(2 * scrubInterval)
    }
    await expect(publisher(script, other)(edit({}))).rejects.toMatchObject({ errorCode: 'edit_refused' })
    const healed = await publisher(script, other)(page(1))
    await script.collectGarbage()
    await script.wait(3 * minute)
    expect(healed.cid === version.cid).toBe(fault === 'damaged')
    expect(script.copies(await versionFile(healed, { page: '1' }))).toBe(1)
    expect(await publisher(script, other)(edit({}))).toEqual(healed)
  })
})

it('never shares by inheritance, and never shares a dotfile that was not allowed', async () => {
  await scripted({ peers: 2 }, async (script, a) => {
    const [publish, share] = [publisher(script, a), { share: true }]
    const files = { page: '1', 'app/.git/config': 'secret', '.well-known/id': '' }
    const secret = await publish(folder(files))
    for (const source of [folder(files), edit({}), edit({ 'app/new': '' }), stored(secret)]) {
      await expect(publish(source, share)).rejects.toMatchObject({ errorCode: 'hidden_file' })
    }
    await publish(edit({ '.nojekyll': '' }, 'app/.git'), { ...share, hidden: ['.nojekyll'] })
    const shared = await publish(edit({ page: '2' }), share)
    await expect(publish(stored(secret), share)).rejects.toThrow('"app/.git"')
    await expect(publish(edit({ '.well-known/.env': '' }), share)).rejects.toThrow('--allow-hidden ".env"')
    for (const source of [page(3), edit({}), stored(shared)]) {
      await expect(publish(source)).rejects.toMatchObject({ errorCode: 'name_shared' })
    }
    expect(await script.run(api(a).unshare(name))).toHaveLength(2)
    expect((await versionsOn(a)).map((each) => each.shared)).toEqual([false, false, false])
  })
})

it('does not let a running upload undo an unshare', async () => {
  await scripted({ peers: 2 }, async (script, a) => {
    const version = await publisher(script, a)(page(1), { share: true })
    async function* entries () {
      yield* entriesOf({ page: '2' })
      await namesOf(a.peer).unshare(name)
    }
    const publishing = namesOf(a.peer).publish(name, { kind: 'folder', entries: entries() }, { share: true })
    await expect(script.run(publishing)).rejects.toThrow('unshared')
    expect(await versionsOn(a)).toEqual([{ ...version, shared: false }])
  })
})

it('refuses a site whose redirects the gateway could not use', async () => {
  await scripted({ peers: 2 }, async (script, a) => {
    const [publish, files] = [publisher(script, a, undefined, 'site:example.com'), { _redirects: '/a /b 418' }]
    const unchecked = await publish(folder(files))
    for (const source of [folder(files), edit({ page: '' }), stored(unchecked)]) {
      await expect(publish(source, { share: true })).rejects.toThrow('line 1')
    }
    const { content } = await publish(edit({ _redirects: '/a /b' }), { share: true })
    expect(content).toBe(`${(await added({ _redirects: '/a /b' })).cid}`)
  })
})

it('removes one version or all, and publishes a single file', async () => {
  await scripted({ peers: 2 }, async (script, a) => {
    const versions: NameVersion[] = []
    for (const text of ['1', '2', '3']) {
      versions.push(await publisher(script, a)({ kind: 'file', entries: entriesOf({ text }) }))
    }
    await expect(publisher(script, a)(edit({ page: '' }))).rejects.toThrow('the content is not a folder')
    await expect(script.run(api(a).remove(name, { version: '' }))).rejects.toThrow('has no version')
    await script.run(api(a).remove(name, { version: versions.pop()?.cid }))
    expect((await api(a).get(name))?.current).toEqual(versions[1])
    expect(await script.run(api(a).remove(name))).toEqual(versions)
    expect(await api(a).get(name)).toBeUndefined()
  })
})

it('neither changes nor prunes a name that a later release has written', async () => {
  await scripted({ peers: 2 }, async (script, a) => {
    for (const text of [1, 2]) await publisher(script, a)(page(text), { keep: 1 })
    const later = versionPin({ name }, (text) => text.replace('"format":1', '"format":4'))
    await script.run(a.peer.pin(later.cid, later))
    await expect(publisher(script, a)(page(3))).rejects.toThrow('Upgrade pinswarm')
    await expect(script.run(namesOf(a.peer).remove(name))).rejects.toThrow('Upgrade pinswarm')
    await script.wait(retention)
    expect(a.peer.pinCount()).toBe(3)
  })
})

it('gives a token only what its scopes, prefix and quota allow', async () => {
  await scripted({ peers: 2 }, async (script, a) => {
    const publish = publisher(script, a, { scopes: ['pin'], namePrefix: 'my ', maxPins: 2 })
    const version = await publish(page(1), { keep: 5, keepFor: 1000 })
    for (const lower of [{ keep: 4 }, { keepFor: 0 }]) {
      await expect(publish(page(2), lower)).rejects.toThrow('scope unpin')
    }
    for (const source of [edit({}), stored(version)]) await expect(publish(source)).rejects.toThrow('scope read')
    await expect(publish(page(2), { share: true })).rejects.toThrow('scope share')
    await expect(publish(page(2), { replaces: [] })).rejects.not.toHaveProperty('heads')
    await publish(page(2))
    await expect(publish(page(3))).rejects.toMatchObject({ errorCode: 'quota_exceeded' })

    const stranger = api(a, { scopes: ['pin', 'unpin'], namePrefix: 'pinswarm' })
    await expect(stranger.publish(name, page(3))).rejects.toMatchObject({ code: 403 })
    await expect(stranger.remove(name)).rejects.toMatchObject({ code: 403 })
    await expect(stranger.unshare(name)).rejects.toMatchObject({ code: 403 })

    const deploy = async (token: Token) =>
      await publisher(script, a, token, 'site:example.com')(page(1), { share: true })
    for (const namePrefix of [undefined, 'site:', 'site:example.co']) {
      await expect(deploy({ scopes: ['pin', 'share'], namePrefix })).rejects.toMatchObject({ code: 403 })
    }
    expect(await deploy({ scopes: ['pin', 'share'], namePrefix: 'site:example.com' }))
      .toEqual(await deploy({ scopes: ['admin'] }))
  })
})

it('lets no pin route forge or overwrite a version', async () => {
  await scripted({ peers: 2 }, async (script, a) => {
    const cid = CID.parse((await publisher(script, a)(page(1))).cid)
    const forged = versionPin({ name })
    const token = scopedCluster(a.peer, { owner: 'ci', scopes: ['read', 'pin', 'unpin', 'share'] })
    await expect(token.pin(forged.cid, forged)).rejects.toThrow('scope admin')
    await expect(token.pinPath(`/ipfs/${forged.cid}`, forged)).rejects.toThrow('scope admin')
    for (const change of [{ name: forged.name }, { metadata: forged.metadata }]) {
      expect(() => token.pinSet?.([forged.cid], change)).toThrow('scope admin')
    }
    await script.run(a.peer.pin(testCid(1)))
    for (const [target, pinUpdate] of [[cid], [cid, testCid(1)], [testCid(2), cid]] as const) {
      await expect(script.run(a.peer.pin(target, { pinUpdate }))).rejects.toThrow('a version of a name')
    }
    for (const [change, outcome] of [[{ name: 'x' }, 'failed'], [copies(2), 'changed']] as const) {
      expect(await script.run(collect(editorOf(a.peer).pinSet([cid], change)))).toMatchObject([{ outcome }])
    }
    await script.run(token.unpin(cid))
    expect(await script.run(collect(token.pinRestore?.([cid]) ?? each([])))).toMatchObject([{ outcome: 'failed' }])
  })
})

it.for([1, 2, 3])('keeps versions under partitions, wrong clocks and crashes (seed %i)', async (seed) => {
  const { failures, trace } = await simulateContent(seed, ['names', 'partition', 'clock', 'crash', 'gc'])
  expect(failures, trace.join('\n')).toEqual([])
})
