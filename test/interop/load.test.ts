/**
 * Under load, a Go peer and a pinswarm peer each receive the other's pins promptly, even though Go processes heads
 * sequentially.
 */
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest'
import { call, pinRun } from '../bench/load.ts'
import { startStandIn } from '../bench/stand-in-process.ts'
import { has, needs } from '../prerequisites.ts'
import type { PeerProcess } from '../processes.ts'
import { createPeerProcess } from '../processes.ts'
import type { GoPeer } from './programs.ts'
import { createGoPeer, newSecret } from './programs.ts'

const wait = { timeout: 60_000, interval: 250 }
const pins = 1500
const pinsOf = async (base: string): Promise<number> => (await call(base, 'GET', '/allocations?filter=all')).lines

describe.runIf(has('go'))(
  `a Go peer and a pinswarm peer under load${needs('go')}`,
  () => {
    const mocks: Array<{ readonly port: number, readonly stop: () => Promise<void> }> = []
    let go: GoPeer
    let ours: PeerProcess

    beforeAll(async () => {
      const secret = newSecret()
      for (let i = 0; i < 2; i++) mocks.push(await startStandIn())
      go = await createGoPeer({ name: 'go', secret, kuboApiPort: mocks[0]?.port ?? 0 })
      await go.start()
      ours = await createPeerProcess({ name: 'ours', secret, ipfs: mocks[1]?.port ?? 0 })
      await ours.start(['--bootstrap', go.addresses.tcp])
    })
    afterAll(async () => {
      await ours.stop()
      await go.stop()
      for (const mock of mocks) await mock.stop()
      for (const each of [ours, go]) await each.remove()
    })

    test('each peer receives the pins that the other accepted', async () => {
      await pinRun(go.base, pins, 32)
      await vi.waitFor(async () => {
        expect(await pinsOf(ours.base)).toBe(pins)
      }, wait)
      await pinRun(ours.base, pins, 32)
      await vi.waitFor(async () => {
        expect(await pinsOf(go.base)).toBe(2 * pins)
      }, wait)
    }, 180_000)

    test('a killed pinswarm peer keeps all pins and rejoins without a bootstrap address', async () => {
      await ours.stop('SIGKILL')
      await ours.start()
      expect(await pinsOf(ours.base)).toBe(2 * pins)
      await vi.waitFor(async () => {
        for (const { base } of [go, ours]) expect((await call(base, 'GET', '/peers')).lines).toBe(2)
      }, wait)
    }, 120_000)
  }
)
