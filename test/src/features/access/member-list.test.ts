import { generateKeyPair } from '@libp2p/crypto/keys'
import * as fc from 'fast-check'
import { expect, it, vi } from 'vitest'
import { systemClock } from '../../../../src/base/component.ts'
import { ListSigner, maxListed, publicKeyOf } from '../../../../src/features/access/list-signer.ts'
import { type ListStorage, MemberList } from '../../../../src/features/access/member-list.ts'
import { exchangeLists, membersProtocol } from '../../../../src/features/access/protocol.ts'
import { type MemberRecord, modeId, modes, roles, signRecord } from '../../../../src/features/access/records.ts'
import { testPeer } from '../../../contract/values.ts'
import { createMemoryNetwork } from '../../../doubles/memory-network.ts'

const [key, otherKey] = [await generateKeyPair('Ed25519'), await generateKeyPair('Ed25519')]
const [ana, ben] = [testPeer(1).toString(), testPeer(2).toString()]

function memoryStorage (): ListStorage {
  const texts = new Map<string, string>()
  return { read: async (name) => texts.get(name), write: async (name, text) => void texts.set(name, text) }
}

async function open (storage = memoryStorage(), privateKey = key): Promise<ListSigner> {
  const list = await new MemberList(storage).load(publicKeyOf(privateKey))
  let current: Parameters<typeof publicKeyOf>[0] = privateKey
  const clock = { ...systemClock, now: () => 1000 }
  return new ListSigner({
    list,
    storage,
    clock,
    readKey: async () => current,
    saveKey: async (next) => void (current = next)
  })
}

async function exchange (one: MemberList, other: MemberList): Promise<void> {
  const network = createMemoryNetwork({ window: 100 })
  const [near, far] = [network.join(testPeer(1)), network.join(testPeer(2))]
  await Promise.all([near.start(), far.start()])
  const served = Promise.withResolvers<string>()
  await far.handle(membersProtocol, (stream) => served.resolve(exchangeLists(other, stream, {})))
  const stream = await near.openStream(far.peerId, membersProtocol)
  await Promise.all([served.promise, exchangeLists(one, stream, {})])
}

const pool = await Promise.all(
  [ana, ben, modeId].flatMap((id) =>
    (id === modeId ? modes : roles).flatMap((value) =>
      [0, 1, 1].map(async (number, index) => await signRecord(key, { id, name: `name ${index}`, number, value }))
    )
  )
)
const deliveries = fc.array(fc.constantFrom(...pool), { maxLength: 12 })

it('any order and route of the same records gives the same roles, also after a restart', async () => {
  const order: readonly string[] = [...roles, ...modes]
  await fc.assert(
    fc.property(deliveries, deliveries, async (first, second) => {
      const storage = memoryStorage()
      const [{ list: one }, { list: two }, { list: direct }] = await Promise.all([open(storage), open(), open()])
      const all = [...first, ...second]
      for (const record of first) await one.merge([record])
      await two.merge(second)
      await exchange(one, two)
      for (const record of all.toReversed()) await direct.merge([record])
      const ranked = all.toSorted((a, b) => b.number - a.number || order.indexOf(b.value) - order.indexOf(a.value))
      for (const list of [one, two, direct, (await open(storage)).list]) {
        expect(list.version).toBe(direct.version)
        for (const id of [ana, ben, modeId]) {
          expect(list.get(id)?.value).toBe(ranked.find((each) => each.id === id)?.value)
        }
      }
    }),
    { numRuns: 30 }
  )
})

it('no earlier record and no invitation gives a revoked peer its rights back', async () => {
  await fc.assert(
    fc.property(deliveries, deliveries, fc.constantFrom('restricted', 'closed'), async (before, after, mode) => {
      const signer = await open()
      await signer.list.merge(before)
      await signer.set([{ id: ben, name: '', value: 'revoked' }, { id: modeId, name: '', value: mode }])
      await signer.list.merge(after)
      await signer.listInvited(ben, 'ben', 'member')
      expect([signer.list.refuses(ben), signer.list.isMember(ben)]).toEqual([true, false])
    }),
    { numRuns: 20 }
  )
})

it('a command overrides a record from a clock that is ahead', async () => {
  const signer = await open()
  await signer.list.merge([await signRecord(key, { id: ben, name: '', number: 5000, value: 'revoked' })])
  await signer.set([{ id: ben, name: '', value: 'member' }])
  expect(signer.list.get(ben)).toMatchObject({ number: 5001, value: 'member' })
})

it('merges nothing from a message with an altered record, and sends nothing to a peer with another key', async () => {
  const [{ list }, stranger] = [await open(), await open(memoryStorage(), otherKey)]
  const record = await signRecord(key, { id: ben, name: '', number: 1, value: 'reader' })
  for (const change of [{ id: ana }, { number: 2 }, { value: 'revoked' }, { number: '1' }, { signature: '!' }]) {
    const text = JSON.stringify([record, { ...record, ...change }])
    await expect(list.import(text)).rejects.toMatchObject({ name: 'DecodeError' })
  }
  await stranger.listInvited(ana, 'ana', 'member')
  await exchange(list, stranger.list)
  expect(list.peers()).toEqual([])
})

it('refuses to load a stored list in which a record was altered', async () => {
  const storage = memoryStorage()
  const record = await signRecord(key, { id: ben, name: '', number: 1, value: 'revoked' })
  await storage.write(publicKeyOf(key), JSON.stringify([record]))
  expect((await open(storage)).list.roleOf(ben)).toBe('revoked')
  await storage.write(publicKeyOf(key), JSON.stringify([{ ...record, value: 'member' }]))
  await expect(open(storage)).rejects.toMatchObject({ name: 'DecodeError' })
})

it('applies a record that cannot be stored, but confirms it only once it is', async () => {
  const storage = memoryStorage()
  const [manager, { list }] = [await open(), await open(storage)]
  await manager.set([{ id: modeId, name: '', value: 'closed' }])
  vi.spyOn(storage, 'write').mockRejectedValueOnce(new Error('disk full'))
  await expect(list.import(manager.list.export())).rejects.toThrow('disk full')
  expect(list.mode).toBe('closed')
  expect(list.version).not.toBe(manager.list.version)
  await exchange(manager.list, list)
  expect((await open(storage)).list.version).toBe(manager.list.version)
})

it('a full list takes only revocations', async () => {
  const signer = await open()
  vi.spyOn(signer.list, 'peers').mockReturnValue(Array.from<MemberRecord>({ length: maxListed }))
  await expect(signer.listInvited(ana, 'ana', 'member')).rejects.toMatchObject({ errorCode: 'conflict' })
  await signer.set([{ id: ben, name: '', value: 'revoked' }])
  expect(signer.list.roleOf(ben)).toBe('revoked')
})

it('a new key keeps the mode, demotes the managers, and ends the power of the old key', async () => {
  const signer = await open()
  const stolen = await signRecord(key, { id: ben, name: '', number: Number.MAX_SAFE_INTEGER, value: 'manager' })
  await signer.list.merge([stolen])
  await signer.set([{ id: modeId, name: '', value: 'closed' }])
  await signer.replaceKey({ id: ana, name: 'ana' })
  expect([signer.list.mode, signer.list.roleOf(ana), signer.list.roleOf(ben)]).toEqual(['closed', 'manager', 'member'])
  await signer.set([{ id: ben, name: '', value: 'revoked' }])
  await expect(signer.list.merge([stolen])).rejects.toMatchObject({ name: 'DecodeError' })
})
