import { multiaddr } from '@multiformats/multiaddr'
import { expect, it, vi } from 'vitest'
import { silentLogger } from '../../../../src/base/component.ts'
import type { Tracer } from '../../../../src/base/observations/tracer.ts'
import { peerTracing } from '../../../../src/cluster/traced-components.ts'
import {
  cautiousProperties,
  embeddedProperties,
  type StatedProperties,
  statedProperties
} from '../../../../src/content/ipfs/connector-properties.ts'
import { KuboConnector } from '../../../../src/content/ipfs/kubo/kubo.ts'
import { withMembers } from '../../../../src/content/ipfs/kubo/member-fetch.ts'
import { peerConnector } from '../../../../src/content/ipfs/peer-connector.ts'
import type { MemberBlocks } from '../../../../src/model/blocks/block-sources.ts'
import { MemoryConnector } from '../../../doubles/memory-connector.ts'

const withMethods = (stated: StatedProperties | undefined) =>
  Object.assign(new MemoryConnector(), {
    [statedProperties]: stated,
    markLost: async () => {},
    feed: () => {},
    mayHold: () => true,
    emptyBin: async () => {},
    onSpace: () => {},
    onIncomplete: vi.fn<() => void>()
  })

it('gives a custom connector the cautious properties, and only the documented meaning of its methods', () => {
  expect(peerConnector(Object.freeze(withMethods(undefined))).properties).toEqual({
    ...cautiousProperties,
    freesSpace: true,
    hasBin: true,
    canErase: false,
    needsFeed: true,
    batchMethod: 'none',
    damageEffect: 'refetch'
  })
})

it('calls an internal method only on a built-in connector', () => {
  const connectors = [withMethods(undefined), withMethods(embeddedProperties)]
  for (const connector of connectors) peerConnector(connector).onIncomplete(() => {})
  expect(connectors.map(({ onIncomplete }) => onIncomplete.mock.calls.length)).toEqual([0, 1])
})

it('keeps the properties of kubo through its wrappers', () => {
  const connector = new KuboConnector(multiaddr('/ip4/127.0.0.1/tcp/1'), { logger: silentLogger })
  const fed = withMembers({ connector, members: {} as MemberBlocks, logger: silentLogger })
  expect(peerConnector(peerTracing({} as Tracer).connector(fed)).properties)
    .toMatchObject({ kind: 'kubo', hashesOnRepair: false, batchMethod: 'pinLocal', damageEffect: 'reject' })
})
