/**
 * A dashboard session with the peer that runs in this browser, in this tab or in another tab. It uses the same API as a
 * session with a remote peer.
 */
import { errorText } from '../../../src/base/component.ts'
import type { WebPeer, WebPeerOptions } from '../../web-peer.ts'
import { LiveStream } from './event-stream.ts'
import { forgetTab, rememberPeer } from './saved-settings.ts'
import type { Session } from './session.ts'

/** Returns user-facing names of the features that this browser lacks to run a peer. */
export function missingFeatures (): readonly string[] {
  const scope = globalThis as Partial<Pick<typeof globalThis, 'indexedDB' | 'isSecureContext' | 'BroadcastChannel'>> & {
    readonly navigator: { readonly locks?: unknown },
    readonly crypto: { readonly subtle?: unknown }
  }
  const needs: ReadonlyArray<readonly [string, boolean]> = [
    ['a secure context (HTTPS or localhost)', scope.isSecureContext === true],
    ['the Web Crypto API, for cryptography', scope.crypto.subtle !== undefined],
    ['the Web Locks API, to run pinswarm only once per browser', scope.navigator.locks !== undefined],
    ['IndexedDB, for storage', scope.indexedDB !== undefined],
    ['BroadcastChannel, for communication between tabs', scope.BroadcastChannel !== undefined]
  ]
  return needs.filter(([, has]) => !has).map(([name]) => name)
}

/** Starts the peer or connects to the tab that runs it. The peer's code is loaded lazily here. */
export async function startTabPeer (options: WebPeerOptions): Promise<WebPeer> {
  const { createWebPeer } = await import('../../index.ts')
  const peer = await createWebPeer(options)
  const { promise: failed, reject } = Promise.withResolvers<never>()
  peer.addEventListener('peer:failed', ({ detail }) => {
    reject(detail)
  })
  // Races `start` against the `peer:failed` event, because `start` resolves even if the peer fails while it waits for
  // the leader tab.
  await Promise.race([peer.start(), failed])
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
    recheckAfter: 4_000
  })
  const running = live.run()
  peer.addEventListener('peer:failed', ({ detail }) => {
    live.end(errorText(detail))
  })
  const title = peer.joined.clusterName
  rememberPeer({ mode: 'tab', name: title, keepSecret })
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
    add: (entries, options) => client.add(entries, options),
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
