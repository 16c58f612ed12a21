import { expect, it, vi } from 'vitest'
import { uploadNames } from '../../../../src/api/auth/upload-names.ts'
import type { ClusterPeer } from '../../../../src/cluster/peer.ts'
import { maxOwnerWithdrawals } from '../../../../src/features/publishing/service.ts'
import { parseLines } from '../../../../src/model/pin/pin-json.ts'
import { isShared, shareKey } from '../../../../src/model/pin/sharing.ts'
import { namesOf } from '../../../chaos/content/workloads/names.ts'
import { collect, testCid } from '../../../contract/values.ts'
import { folder } from '../../content/versions/versions.ts'
import { EditingCluster, editorOf, factors } from '../../features/editing/editing-cluster.ts'
import type { Member } from '../test-cluster.ts'

const cid = testCid(1)
const mark = { [shareKey]: cid.toString() }
const contextOf = ({ peer }: Member) => (peer as ClusterPeer).context

async function pair (second = {}) {
  const cluster = await EditingCluster.of(factors(1), { ...factors(1), ...second })
  return [cluster, cluster.at(0), cluster.at(1)] as const
}

it('every way to read the pinset omits a voided mark, and an edit still applies', async () => {
  const cluster = await EditingCluster.of(factors(1))
  const server = cluster.at(0)
  const { withdrawals, consensus: { log: { pinset } } } = contextOf(server)
  await cluster.run(server.peer.pin(cid, { metadata: { ...mark, other: 'stays' } }))
  await withdrawals.withdraw([cid.toString()])
  const read = [
    await pinset.get(cid),
    ...parseLines([await pinset.line(cid) ?? new Uint8Array(0), ...(await collect(pinset.lines())).flat()]),
    ...await collect(pinset.pins()),
    ...(await collect(pinset.listed())).flat()
  ]
  expect(read.map((pin) => pin?.metadata)).toEqual(Array(5).fill({ other: 'stays' }))
  const selected = { metadata: mark }
  expect([await collect(pinset.pins(selected)), (await collect(pinset.lines(selected))).flat()]).toEqual([[], []])
  expect((await withdrawals.pinset?.stored.pinset.get(cid))?.metadata).toMatchObject(mark)
  expect(await cluster.run(collect(editorOf(server).pinSet([cid], { name: 'new' })))).toMatchObject([{
    outcome: 'changed'
  }])
})

it('a follower gets many records in pages', async () => {
  const [cluster, server, follower] = await pair({ followerMode: true })
  const [own, theirs] = [contextOf(server).withdrawals, contextOf(follower).withdrawals]
  await own.withdraw(Array.from({ length: 3000 }, (_, at) => `target ${at}`))
  await cluster.until(() => expect([...theirs.records.all()].length).toBe(3000))
})

it('a peer takes no withdrawal that could never be lifted', async () => {
  const [cluster, server, thief] = await pair()
  const [own, theirs] = [contextOf(server).withdrawals, contextOf(thief).withdrawals]
  theirs.records.withdraw('for ever', Number.MAX_SAFE_INTEGER)
  theirs.records.withdraw('for now', 2 ** 52)
  await cluster.run(theirs.offer(server.id, {}))
  expect(Array.from(own.records.all(), ({ target }) => target)).toEqual(['for now'])
})

it('a peer takes no record from one that it does not trust', async () => {
  const [cluster, server, stranger] = await pair()
  server.peer.consensus.trust.configure([server.id])
  const [own, theirs] = [contextOf(server).withdrawals, contextOf(stranger).withdrawals]
  await theirs.withdraw(['of the stranger'])
  await own.withdraw(['of the server'])
  await cluster.until(() => expect(theirs.records.get('of the server')).toBeDefined())
  await expect(cluster.run(theirs.offer(server.id, {}))).rejects.toThrow('permission')
  expect(own.records.get('of the stranger')).toBeUndefined()
})

it('an unshare wins over an earlier share whose withdrawal had a clock that was ahead', async () => {
  const [cluster, server, other] = await pair()
  await cluster.run(server.peer.pin(cid, { metadata: mark }))
  await cluster.run(cluster.clock.sleep(20_000))
  const { records } = contextOf(other).withdrawals
  records.merge({ target: cid.toString(), number: 2 * cluster.clock.now(), isWithdrawn: false })
  vi.spyOn(contextOf(server).withdrawals, 'servers').mockReturnValue([{ id: other.id, name: 'other' }])
  vi.spyOn(contextOf(server).monitor, 'latestValid').mockReturnValue([])
  await cluster.run(collect(editorOf(server).pinSet([cid], { metadata: { [shareKey]: null } })))
  expect(records.get(cid.toString())?.isWithdrawn).toBe(true)
})

it('a share by hand fails if the name is unshared during its upload', async () => {
  const cluster = await EditingCluster.of(factors(1))
  const names = namesOf(cluster.at(0).peer)
  await cluster.run(names.publish('docs', folder({ a: 'private' })))
  async function* content (): AsyncGenerator<Uint8Array> {
    await names.unshare('docs')
    yield new Uint8Array(1)
  }
  const entries = [{ kind: 'file', path: 'a', content: content() } as const]
  await expect(cluster.run(names.publish('docs', { kind: 'folder', entries }, { share: true })))
    .rejects.toThrow('unshared or removed in the meantime')
})

it('removing a version ends the link of its name only if no shared one follows', async () => {
  const cluster = await EditingCluster.of(factors(1))
  const { peer } = cluster.at(0)
  const [names, { withdrawals }] = [namesOf(peer), contextOf(cluster.at(0))]
  const publish = async (a: string, share: boolean) =>
    (await cluster.run(names.publish('docs', folder({ a }), { share }))).version
  const [, second, third] = [await publish('1', false), await publish('2', true), await publish('3', true)]
  await cluster.run(names.remove('docs', { version: third.cid }))
  expect([withdrawals.isWithdrawn(third.cid), (await names.get('docs'))?.current.shared]).toEqual([true, true])
  const [pin] = (await collect(peer.pins())).filter(isShared)
  await cluster.run(peer.unpin(pin?.cid ?? cid))
  expect([second.cid, 'pinswarm/names/docs'].map((target) => withdrawals.isWithdrawn(target))).toEqual([true, true])
})

it('the limit of an upload token refuses a new share, but no withdrawal', async () => {
  const cluster = await EditingCluster.of(factors(1))
  const { withdrawals } = contextOf(cluster.at(0))
  const names = uploadNames(namesOf(cluster.at(0).peer), { owner: 'anna', scopes: ['publish', 'share'], maxBytes: 1e6 })
  const publish = async (name: string, share: boolean) =>
    await cluster.run(names.publish(`users/anna/${name}`, folder({ a: name }), { share }))
  await publish('private', false)
  await cluster.run(names.unshare('users/anna/private'))
  await cluster.run(names.remove('users/anna/private'))
  expect([...withdrawals.records.all()]).toEqual([])

  await publish('shared', true)
  await withdrawals.withdraw(Array.from({ length: maxOwnerWithdrawals }, (_, at) => `pinswarm/names/users/anna/${at}`))
  await expect(publish('new', true)).rejects.toMatchObject({ errorCode: 'quota_exceeded' })
  expect(await cluster.run(names.unshare('users/anna/shared'))).toHaveLength(1)
  expect((await publish('shared', true)).version.shared).toBe(true)
})
