import { expect, it, vi } from 'vitest'
import { clearLeftoverTimers } from '../../../../../../src/network/transport/libp2p/patches/leftover-timers.ts'

it('clears the timers of a stopped node and prevents new ones', async () => {
  const stopped = vi.fn()
  const set = vi.fn()
  const debounced = (): (() => void) & { readonly stop: () => void } => Object.assign(() => set(), { stop: stopped })
  const addressManager = { _updatePeerStoreAddresses: debounced() }
  const identifyPush = { _push: debounced() }
  addressManager._updatePeerStoreAddresses()
  identifyPush._push()
  expect(set).toHaveBeenCalledTimes(2)
  clearLeftoverTimers({ components: { addressManager }, services: { identifyPush } })
  expect(stopped).toHaveBeenCalledTimes(2)
  addressManager._updatePeerStoreAddresses()
  identifyPush._push()
  expect(set).toHaveBeenCalledTimes(2)
})
