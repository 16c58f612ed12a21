/**
 * pinswarm relies on private properties of some libp2p libraries. Checks that a missing property is reported at startup
 * instead of causing a crash later.
 */
import type { GossipSub } from '@libp2p/gossipsub'
import type { Transport } from '@libp2p/interface'
import { expect, it } from 'vitest'
import manifest from '../../../../package.json' with { type: 'json' }
import { silentLogger } from '../../../../src/base/component.ts'
import { datastoreOf, nodeMembers } from '../../../../src/network/transport/libp2p/node.ts'
import { GossipGuard, guardedMembers } from '../../../../src/network/transport/libp2p/patches/gossip-guard.ts'
import {
  connectionMembers,
  supportManyConnections
} from '../../../../src/network/transport/libp2p/patches/many-connections.ts'
import { manageWindow, windowMembers } from '../../../../src/network/transport/libp2p/patches/yamux-window.ts'
import { GossipPubSub, outboundMembers } from '../../../../src/network/transport/libp2p/pubsub.ts'
import { testedVersions } from '../../../../src/network/transport/private-members.ts'
import type { RelayReservationsComponents } from '../../../../src/network/transport/relay-reservations.ts'
import { relayMembers, relayReservations } from '../../../../src/network/transport/relay-reservations.ts'
import { ManualClock, testPeer } from '../../../contract/values.ts'

/** Builds an object with all the given properties except `missing`. */
function without (paths: readonly string[], missing: string): Record<string, unknown> {
  const root: Record<string, unknown> = {}
  for (const path of paths) {
    const names = path.split('.').slice(0, path === missing ? -1 : undefined)
    let owner = root
    for (const name of names) owner = (owner[name] ??= {}) as Record<string, unknown>
  }
  return root
}

const log = silentLogger.forComponent('test')
const named = (library: keyof typeof testedVersions, member: string): RegExp =>
  new RegExp(
    `^${library} is missing ${RegExp.escape(member)}, .*${RegExp.escape(testedVersions[library])}`
  )

it.each(guardedMembers)('GossipGuard throws if gossipsub lacks %s', (member) => {
  const gossip = without(guardedMembers, member) as unknown as GossipSub
  expect(() => new GossipGuard(gossip, { clock: new ManualClock(), log, isSubscribed: () => true, penalize: () => {} }))
    .toThrow(named('@libp2p/gossipsub', member))
})

it.each(outboundMembers)('GossipPubSub throws if gossipsub lacks %s', (member) => {
  const gossip = without(outboundMembers, member) as unknown as GossipSub
  expect(() =>
    new GossipPubSub(gossip, log, {
      self: testPeer(1),
      clock: new ManualClock(),
      onAuthor: () => {},
      isRefused: () => false,
      penalize: () => {},
      onBytes: () => {},
      neighbours: () => []
    })
  ).toThrow(named('@libp2p/gossipsub', member))
})

it.each(relayMembers)('throws if the relay client lacks %s', (member) => {
  const transport = {
    ...without(relayMembers, member),
    [Symbol.toStringTag]: '@libp2p/circuit-relay-v2-transport'
  } as unknown as Transport
  const components = { transportManager: { getTransports: () => [transport] } }
  const service = relayReservations()(components as unknown as RelayReservationsComponents)
  expect(() => service.start()).toThrow(named('@libp2p/circuit-relay-v2', member))
})

it.each(windowMembers)('throws if a yamux stream lacks %s', (member) => {
  expect(() => manageWindow(without(windowMembers, member) as unknown as Parameters<typeof manageWindow>[0], []))
    .toThrow(
      named('@libp2p/yamux', member)
    )
})

it.each(nodeMembers)('throws if libp2p lacks %s', (member) => {
  expect(() => datastoreOf(without(nodeMembers, member))).toThrow(named('libp2p', member))
})

it.each(connectionMembers)('throws if libp2p lacks %s', (member) => {
  expect(() => supportManyConnections(without(connectionMembers, member), () => true)).toThrow(named('libp2p', member))
})

it('the tested library versions match package.json', () => {
  const { devDependencies } = manifest
  expect(
    Object.fromEntries(
      Object.keys(testedVersions).map((name) => [name, devDependencies[name as keyof typeof testedVersions]])
    )
  ).toEqual(testedVersions)
})
