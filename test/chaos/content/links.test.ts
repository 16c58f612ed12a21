import { expect, it } from 'vitest'
import { shortId } from '../../../src/features/sharing/private-links/token.ts'
import { collect } from '../../contract/values.ts'
import { minute, type Script, scripted } from './scripted.ts'
import { simulateContent } from './simulation.ts'
import { editorOf } from './workloads/actions.ts'
import { createFile } from './workloads/files.ts'
import { createLink, serves } from './workloads/links.ts'

const file = await createFile(1, 'recursive')
const servedBy = async (script: Script, token: string): Promise<readonly boolean[]> =>
  await script.run(Promise.all(script.cluster.members.map(async (member) => await serves(member, token))))

it('a revocation wins over later writes of the pin on the other side of a partition', async () => {
  await scripted({}, async (script, a, b, c) => {
    a.ipfs.traits = ['public']
    await script.wait(minute)
    await script.add(a, file)
    const [revoked, kept] = [await script.run(createLink(a, file)), await script.run(createLink(a, file))]
    expect(await servedBy(script, revoked.token)).toEqual([true, true, true])
    script.cluster.network.partition([a.id])
    expect(await script.run(b.ipfs.links.revoke(shortId(revoked.id)))).toEqual([a.name])
    await script.run(collect(editorOf(a.peer).pinSet([file.root], { name: 'renamed' })))
    await script.run(a.peer.pin(file.root, await a.peer.pinGet(file.root)))
    for (const member of [b, c]) await script.run(member.crash(true).then(async () => await member.start()))
    await script.cluster.heal()
    await script.wait(2 * minute)
    expect(await servedBy(script, revoked.token)).toEqual([false, false, false])
    expect(await servedBy(script, kept.token)).toEqual([true, true, true])
  })
})

it('a removal ends the earlier links for good, but not a later one, also on a peer that missed all of it', async () => {
  await scripted({}, async (script, a, b, c) => {
    await script.add(a, file)
    const earlier = await script.run(createLink(a, file))
    script.cluster.network.partition([c.id])
    await script.run(b.peer.unpin(file.root))
    await script.run(collect(editorOf(b.peer).pinRestore([file.root])))
    const later = await script.run(createLink(b, file))
    await script.cluster.heal()
    await script.wait(2 * minute)
    expect(await servedBy(script, earlier.token)).toEqual([false, false, false])
    expect(await servedBy(script, later.token)).toEqual([true, true, true])
  })
})

it('a link expires, and an untrusted peer serves links but cannot change them', async () => {
  await scripted({}, async (script, a, b, c) => {
    await script.add(a, file)
    for (const { consensus } of [a, b, c]) consensus.trust.configure([a.id, b.id])
    const expiresAt = script.cluster.clock.now() + minute
    const { id, token } = await script.run(
      a.ipfs.links.create({ pin: file.root, content: file.root, path: '', label: '', expiresAt })
    )
    expect(await servedBy(script, token)).toEqual([true, true, true])
    await expect(script.run(createLink(c, file))).rejects.toMatchObject({ errorCode: 'untrusted_peer' })
    await expect(script.run(c.ipfs.links.revoke(shortId(id)))).rejects.toMatchObject({ errorCode: 'untrusted_peer' })
    expect(a.ipfs.links.list().map((link) => link.id)).toEqual([id])
    await script.wait(minute)
    expect(await servedBy(script, token)).toEqual([false, false, false])
  })
})

it.for([1, 2])('revoked links stay revoked under faults (seed %i)', async (seed) => {
  const { failures, trace } = await simulateContent(seed, [
    'links',
    'set',
    'partition',
    seed % 2 === 0 ? 'crash' : 'backup'
  ])
  expect(failures, trace.join('\n')).toEqual([])
  expect(trace.join()).toContain('revoke link')
})

it('links reach every peer although a dead peer has left a gap in the history', async () => {
  const { failures, trace } = await simulateContent(215)
  expect(failures, trace.join('\n')).toEqual([])
  expect(trace.join('\n')).toMatch(/off for some changes[^]*gone for good[^]*link to/)
})
