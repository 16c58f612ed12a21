import { expect, it } from 'vitest'
import { profileOfPing } from '../../../../src/cluster/members/peer-profile.ts'

const ping = { peerName: 'a', ipfsAddresses: [] }

it.for(
  [
    ['no ping', undefined, ['unknown', false, false]],
    ['a Go peer', ping, ['go', false, false]],
    ['a server of 0.3.0', { ...ping, instance: 'i' }, ['server', true, false]],
    ['a current server', { ...ping, instance: 'i', verifies: true }, ['server', true, true]],
    ['a tab of 0.1.0', { ...ping, light: true }, ['tab', false, false]],
    ['a current tab', { ...ping, instance: 'i', light: true }, ['tab', true, false]]
  ] as const
)('derives the kind and the abilities for %s', ([, value, [kind, hasExtensions, verifies]]) => {
  expect(profileOfPing(value)).toEqual({ kind, hasExtensions, verifies })
})
