/**
 * A dashboard session with the peer that runs in this browser, in this tab or in another tab. It uses the same API as a
 * session with a remote peer.
 */
import { errorText } from '../../../src/base/component.ts'
import type { WebPeer, WebPeerOptions } from '../../web-peer.ts'
import { LiveStream } from './event-stream.ts'
import { forgetTab, rememberPeer } from './saved-settings.ts'
import type { Session } from './session.ts'

/** Starts the peer or connects to the tab that runs it. The peer's code is loaded lazily here. */
export async function startTabPeer (options: WebPeerOptions): Promise<WebPeer> {
  const { createWebPeer } = await import('../../index.ts')
  const peer = await createWebPeer({ pinset: 'auto', ...options })
  await peer.start()
  return peer
}

/** Opens the session of a peer that has started. */
export function tabSession (
  peer: WebPeer,
  { keepSecret }: { readonly keepSecret: boolean },
  onLeft: () => void
): Session {
  const { client } = peer
  const live = new LiveStream({
    events: (given) => client.events(given),
    // Check that the peer is connected to another cluster peer. Checking that it responds would prove nothing, because
    // it runs in this browser.
    probe: async (given) => {
      for (;;) {
        try {
          return await peer.connected(given)
        } catch (error) {
          // The banner shows this cause. Keep waiting, because a saved address may still connect.
          if (!(error instanceof Error) || error.name !== 'WebRtcDirectUnsupportedError') throw error
        }
      }
    },
    recheckAfter: 4_000,
    isConnecting: () => peer.connection === 'connecting'
  })
  const running = live.run()
  peer.addEventListener('peer:failed', ({ detail }) => {
    live.end(errorText(detail))
  })
  peer.addEventListener('connection:changed', ({ detail }) => {
    if (detail === 'connected' && live.state === 'offline') live.retry()
  })
  const title = peer.joined.clusterName
  rememberPeer({ mode: 'tab', name: title, keepSecret, clusterKey: peer.clusterKey })
  const end = async (): Promise<void> => {
    live.stop()
    await running
  }
  return {
    mode: 'tab',
    client,
    live,
    peer,
    title,
    close: async () => {
      await end()
      await peer.stop()
    },
    leave: async () => {
      await end()
      await peer.leave()
      forgetTab()
      onLeft()
    }
  }
}
