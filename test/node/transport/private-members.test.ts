/**
 * The transport relies on private properties of some libp2p libraries. Checks that startup fails with a clear error if
 * a Node-only library lacks such a property. See also test/src/network/transport/private-members.test.ts.
 */
import type { CreateListenerOptions, Listener, Transport, Upgrader } from '@libp2p/interface'
import { expect, it } from 'vitest'
import { handshakeMembers, limitHandshakes } from '../../../node/transport/handshake-limits.ts'
import { lastingListener, listenerMembers } from '../../../node/transport/lasting-listener.ts'
import { testedVersions } from '../../../src/network/transport/private-members.ts'

it.each(listenerMembers)('throws if the webrtc-direct listener lacks %s', (member) => {
  const others = listenerMembers.filter((name) => name !== member).map((name) => [name, {}] as const)
  const listener = Object.assign(new EventTarget(), Object.fromEntries(others)) as unknown as Listener
  const transport = lastingListener(() => ({ createListener: () => listener }) as unknown as Transport)({})
  const options: CreateListenerOptions = { upgrader: {} as Upgrader }
  expect(() => transport.createListener(options)).toThrow(
    `@libp2p/webrtc is missing ${member}, which pinswarm requires. Use version ${testedVersions['@libp2p/webrtc']}`
  )
})

it.each(handshakeMembers)('throws if the webrtc-direct listener lacks %s, which the limits need', (member) => {
  const transport = limitHandshakes(() => ({ createListener: () => ({}) }) as unknown as Transport)({})
  expect(() => transport.createListener({ upgrader: {} as Upgrader })).toThrow(`@libp2p/webrtc is missing ${member},`)
})
