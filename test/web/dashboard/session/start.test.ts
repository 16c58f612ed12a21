import { multiaddr } from '@multiformats/multiaddr'
import { afterEach, expect, onTestFinished, test, vi } from 'vitest'
import { encodeJoinFragment } from '../../../../src/network/join/join-link.ts'
import { forgetPeer, rememberPeer } from '../../../../web/dashboard/session/saved-settings.ts'
import type { Start } from '../../../../web/dashboard/session/start.ts'
import { decideStart, takeJoinLink } from '../../../../web/dashboard/session/start.ts'
import { testPeer } from '../../../contract/values.ts'

const { href } = location
afterEach(() => {
  history.replaceState(null, '', href)
})

test('removes the join link from the URL, even if the equals sign is percent-encoded', () => {
  const fragment = encodeJoinFragment({
    clusterName: 'zoo',
    secret: 'ab'.repeat(32),
    addresses: [multiaddr(`/dns4/a.example/tcp/443/wss/p2p/${testPeer(1).toString()}`)],
    role: 'member',
    trustedPeers: '*',
    allowLightPeers: false
  })
  for (const hash of [fragment, fragment.replace('=', '%3D'), fragment.replace('=', '%3d')]) {
    history.replaceState(null, '', `#${hash}`)
    expect(takeJoinLink().link?.clusterName).toBe('zoo')
    expect(location.hash).toBe('#/overview')
  }
  expect(takeJoinLink()).toEqual({})
})

test('shows the connect screen if the previously used peer never responds', async () => {
  vi.useFakeTimers()
  vi.stubGlobal('fetch', async (_: unknown, { signal }: RequestInit) =>
    await new Promise((_resolve, reject) => {
      signal?.addEventListener('abort', () => {
        reject(signal.reason as Error)
      })
    }))
  rememberPeer({ mode: 'remote', url: 'http://peer.invalid' })
  onTestFinished(() => {
    vi.useRealTimers()
    vi.unstubAllGlobals()
    forgetPeer()
  })
  const decided = vi.fn<(start: Start) => void>()
  void decideStart({}, new AbortController().signal).then(decided)
  await vi.advanceTimersByTimeAsync(15_000)
  expect(decided).toHaveBeenCalledWith({
    kind: 'connect',
    problem: expect.stringContaining('http://peer.invalid') as string
  })
})
