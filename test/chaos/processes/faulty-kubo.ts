/** A mock kubo that can hang, respond slowly, fail, or falsely report a successful pin. */
import { once } from 'node:events'
import type { AddressInfo } from 'node:net'
import { mockKubo } from '../../kubo/mock.ts'
import type { KuboResponse } from '../../kubo/pins.ts'
import { errorResponse, okResponse } from '../../kubo/pins.ts'

export type KuboFault = 'none' | 'hangs' | 'slow' | 'fails' | 'lies'

export interface FaultyKubo {
  readonly port: number
  fault: KuboFault
  /** Returns true if the CID is really pinned. */
  readonly has: (cid: string) => boolean
  readonly stop: () => Promise<void>
}

export async function startFaultyKubo (random: () => number): Promise<FaultyKubo> {
  let fault: KuboFault = 'none'
  let faultChanged = Promise.withResolvers<void>()

  async function injectFault (): Promise<void> {
    if (fault === 'hangs') await faultChanged.promise
    if (fault === 'slow') {
      await new Promise((resolve) => {
        setTimeout(resolve, 1_500 * random())
      })
    }
    if (fault === 'fails') throw new Error('simulated kubo failure')
  }

  async function before (call: string, query: URLSearchParams): Promise<KuboResponse | undefined> {
    // For `pin/add`, this hook only injects the `lies` fault, which reports success without pinning. The `walk` hook
    // injects the other faults later, after the mock has removed any existing pin.
    if (call === 'pin/add') {
      return fault === 'lies' && random() < 0.5 ? okResponse({ Pins: query.getAll('arg') }) : undefined
    }
    return await injectFault().then(() => undefined, (error: Error) => errorResponse(error.message))
  }

  const { server, pins } = mockKubo({ walk: injectFault, before })
  server.listen(0, '127.0.0.1')
  await once(server, 'listening')
  return {
    port: (server.address() as AddressInfo).port,
    get fault () {
      return fault
    },
    set fault (next: KuboFault) {
      fault = next
      faultChanged.resolve()
      faultChanged = Promise.withResolvers<void>()
    },
    has: (cid) => pins.has(cid),
    stop: async () => {
      const closed = once(server, 'close')
      server.close()
      server.closeAllConnections()
      await closed
    }
  }
}
