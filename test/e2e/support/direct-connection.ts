/** Distinguishes a direct connection between tabs from a relayed one, which the API does not show. */
import type { Page } from 'playwright'

declare global {
  var hasDirectConnection: boolean | undefined
}

/**
 * Returns a function that waits until these tabs have a WebRTC connection. Call this before they join, over WebSocket.
 * A tab counts as connected once it runs identify on a data channel, because libp2p has then accepted the connection.
 */
export async function watchForDirectConnection (...pages: readonly Page[]): Promise<() => Promise<void>> {
  for (const page of pages) {
    await page.evaluate(() => {
      const { prototype } = RTCDataChannel
      const send = Reflect.get(prototype, 'send') as (this: RTCDataChannel, data: Uint8Array) => void
      Reflect.set(prototype, 'send', function (this: RTCDataChannel, data: Uint8Array) {
        send.call(this, data)
        if (!new TextDecoder().decode(data).includes('/ipfs/id/1.0.0')) return
        globalThis.hasDirectConnection = true
        Reflect.set(prototype, 'send', send)
      })
    })
  }
  return async () => {
    for (const page of pages) {
      await page.waitForFunction(() => globalThis.hasDirectConnection, undefined, { timeout: 60_000 })
    }
  }
}
