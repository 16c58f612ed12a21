import { expect, it } from 'vitest'
import { MemoryStore } from '../../../../src/base/store/memory.ts'
import type { Member } from '../../../../src/cluster/types.ts'
import { OtherSigners } from '../../../../src/features/sharing/other-signers.ts'
import { decodePingValue, encodePingValue } from '../../../../src/network/monitor/ping-value.ts'
import { collect, testPeer } from '../../../contract/values.ts'

it('keeps a ping short enough to be accepted, whatever the names are', () => {
  const ipns = Object.fromEntries(Array.from({ length: 32 }, (_, index) => [`k${index}`, '<'.repeat(255)]))
  expect(encodePingValue({ peerName: '', ipfsAddresses: [], ipns }).length).toBeLessThan(10_000)
})

it('remembers the addresses of a server across a restart, until its ping omits them', async () => {
  const store = new MemoryStore()
  const afterRestart = async (state: Member['state'], ipns?: Record<string, string>) => {
    const ping = ipns && decodePingValue(encodePingValue({ peerName: 'nas', ipfsAddresses: [], ipns }))
    const servers = (): Member[] => [{ id: testPeer(1), name: 'nas', kind: 'server', state }]
    return await new OtherSigners({ servers, monitor: { latestPing: () => ping }, store }).refresh()
  }
  const known = { name: 'site', address: 'k51a', signer: 'nas', signer_id: testPeer(1).toString() }
  expect(await afterRestart('present', { k51a: 'site', 'not a key': 'other' })).toEqual([{ ...known, state: 'remote' }])
  expect(await afterRestart('awaited')).toEqual([{ ...known, state: 'offline' }])
  expect(await afterRestart('present', {})).toEqual([])
  expect(await afterRestart('silent')).toEqual([])
})

it('remembers the addresses of a server that has left, until each is given up', async () => {
  const store = new MemoryStore()
  const ping = decodePingValue(encodePingValue({ peerName: 'nas', ipfsAddresses: [], ipns: { k51a: 'a', k51b: 'b' } }))
  const signersOf = (...servers: Member[]) =>
    new OtherSigners({ servers: () => servers, monitor: { latestPing: () => ping }, store })
  expect(await signersOf({ id: testPeer(1), name: 'nas', kind: 'server', state: 'silent' }).forget('k51a')).toBe(false)
  expect(await signersOf().forget('k51a')).toBe(true)
  expect(await signersOf().refresh())
    .toMatchObject([{ address: 'k51b', signer: 'nas', state: 'offline', signer_left: true }])
  expect(await signersOf().forget('k51b')).toBe(true)
  expect((await collect(store.keys({}))).flat()).toEqual([])
})
