/** Opens the member lists and the invitation of a closed cluster that a released version has run. */
import { describe, expect, it, vi } from 'vitest'
import type { NodePeer } from '../../../../node/node-peer.ts'
import { clientOf as routesOf } from '../../../../src/api/client/client-of.ts'
import { memberListApi } from '../../../../src/api/definitions/member-list.ts'
import { decodeJoinLink, encodeJoinFragment } from '../../../../src/network/join/join-link.ts'
import { expectContent, pinNames } from '../peers.ts'
import { hour, lifetime } from './manifest.ts'
import { clientOf, connect, openArchive, pinswarm, run, startServer, versions, versionsSince060 } from './open.ts'

/** Returns the stored invitation with the current addresses of its issuer. */
function invitationTo (manager: NodePeer, invitation: string): string {
  const link = decodeJoinLink(invitation, true)
  if (link === undefined) throw new Error('the stored invitation does not decode')
  return encodeJoinFragment({ ...link, addresses: manager.addresses() })
}

describe.for(versions)('the cluster of version %s', (version) => {
  it.for(['manager', 'member'])('refuses the revoked server and an unlisted one on its %s', async (name) => {
    const { at } = await openArchive(version)
    const peer = await startServer(at(name))
    const { mode, isManager, peers } = await routesOf(memberListApi, clientOf(peer).json).memberList()
    expect({ mode, isManager }).toEqual({ mode: 'closed', isManager: name === 'manager' })
    const roles = Object.fromEntries(peers.map((listed) => [listed.name, listed.role]))
    expect(roles).toEqual({ manager: 'manager', member: 'member', revoked: 'revoked' })

    const revoked = await startServer(at('revoked'))
    const unlisted = await startServer(at('unlisted'), { CLUSTER_SECRET: peer.config.cluster.secret })
    for (const outsider of [revoked, unlisted]) await expect(connect(outsider, peer)).rejects.toThrow()
    await connect(await startServer(at(name === 'manager' ? 'member' : 'manager')), peer)
  })

  it("undoes the revocation with the manager's key", async () => {
    const { at } = await openArchive(version)
    const manager = await startServer(at('manager'))
    await expectContent(manager)
    await pinswarm(at('manager'), 'peers', 'set', 'revoked', '--role', 'reader')
    await manager.names.publish('news', 'written after the revocation')
    const reader = await startServer(at('revoked'))
    await connect(reader, manager)
    await vi.waitFor(async () => expect(await pinNames(reader)).toContain('pinswarm/names/news'))
  })

  it('admits one more server with its open invitation', async () => {
    const { at, invitation } = await openArchive(version)
    const manager = await startServer(at('manager'))
    const join = ['service', 'join', '--yes', invitationTo(manager, invitation)]
    await pinswarm(at('second'), ...join)
    const refused = await run(at('third'), ...join)
    expect([refused.code, refused.stderr]).toEqual([1, expect.stringContaining('already been used')])
    const second = await startServer(at('second'))
    await vi.waitFor(async () => expect(await pinNames(second)).toEqual(await pinNames(manager)))
  })

  it('ends its invitation at the stored time', async () => {
    const { at, time, invitation } = await openArchive(version)
    vi.setSystemTime(time + lifetime - hour)
    const manager = await startServer(at('manager'))
    expect(await pinswarm(at('manager'), 'invite', '--list')).toMatch(/member +1 of 2/)
    vi.setSystemTime(time + lifetime)
    expect(await pinswarm(at('manager'), 'invite', '--list')).not.toMatch(/member +1 of 2/)
    const refused = await run(at('second'), 'service', 'join', '--yes', invitationTo(manager, invitation))
    expect([refused.code, refused.stderr]).toEqual([1, expect.stringContaining('expired')])
  })
})

it.for(versionsSince060)('reads the name of the inviting machine from an invitation of version %s', async (version) => {
  const { invitation } = await openArchive(version)
  expect(decodeJoinLink(invitation, true)?.inviter).toBe('manager')
})
