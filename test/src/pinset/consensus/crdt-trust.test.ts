import { expect, it } from 'vitest'
import type { TrustPolicy } from '../../../../src/pinset/consensus/consensus.ts'
import { createTrust } from '../../../../src/pinset/consensus/crdt/trust.ts'
import { testPeer } from '../../../contract/values.ts'

const [self, other] = [testPeer(1), testPeer(2)]

const listSaying = (isMember: boolean | undefined): TrustPolicy => ({
  version: undefined,
  announcesAllHeads: false,
  isMember: () => isMember,
  refuses: () => false,
  holds: () => false,
  released: async () => {},
  requireMember: () => {}
})

it.for(
  [
    { what: 'trusts every peer', configured: '*', isConfigured: true },
    { what: 'names the peer', configured: [other], isConfigured: true },
    { what: 'omits the peer', configured: [], isConfigured: false }
  ] as const
)('a member list that is not open overrides a configuration that $what', ({ configured, isConfigured }) => {
  const trust = createTrust(self, configured, { onMore: () => {} })
  const isTrustedWith = (isMember: boolean | undefined): boolean => {
    trust.setPolicy?.(listSaying(isMember))
    return trust.isTrusted(other)
  }
  expect([true, false, undefined].map(isTrustedWith)).toEqual([true, false, isConfigured])
})
