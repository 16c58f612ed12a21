/**
 * Tests that a Go peer and a pinswarm peer under load receive each other's pins promptly, even though the Go peer
 * processes CRDT heads one at a time.
 */
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest'
import { call, pinRun } from '../../bench/load/load.ts'
import { startMockKuboProcess } from '../../kubo/mock-process.ts'
import { has, needs } from '../../prerequisites.ts'
import type { PeerProcess } from '../../processes.ts'
import { createPeerProcess } from '../../processes.ts'
import type { GoPeer } from '../programs.ts'
import { createGoPeer, newSecret } from '../programs.ts'

const wait = { timeout: 60_000, interval: 250 }
const pins = 1500
/** Counts ordinary pins. A restarted peer may briefly add a meta pin to make the Go peer announce its heads. */
const pinsOf = async (base: string): Promise<number> => (await call(base, 'GET', '/allocations?filter=pin')).lines

describe.runIf(has('go'))(
  `a Go peer and a pinswarm peer under load${needs('go')}`,
  () => {
    const mocks: Array<{ readonly port: number, readonly stop: () => Promise<void> }> = []
    let go: GoPeer
    let pinswarm: PeerProcess

    beforeAll(async () => {
      const secret = newSecret()
      for (let i = 0; i < 2; i++) mocks.push(await startMockKuboProcess())
      go = await createGoPeer({ name: 'go', secret, kuboApiPort: mocks[0]?.port ?? 0 })
      await go.start()
      pinswarm = await createPeerProcess({ name: 'ours', secret, ipfs: mocks[1]?.port ?? 0 })
      await pinswarm.start(['--bootstrap', go.addresses.tcp])
    })
    afterAll(async () => {
      await pinswarm.stop()
      await go.stop()
      for (const mock of mocks) await mock.stop()
      for (const each of [pinswarm, go]) await each.remove()
    })

    test('each peer receives the pins that the other accepted', async () => {
      await pinRun(go.base, pins, 32)
      await vi.waitFor(async () => {
        expect(await pinsOf(pinswarm.base)).toBe(pins)
      }, wait)
      await pinRun(pinswarm.base, pins, 32)
      await vi.waitFor(async () => {
        expect(await pinsOf(go.base)).toBe(2 * pins)
      }, wait)
    })

    test('a killed pinswarm peer keeps all pins and rejoins without a bootstrap address', async () => {
      await pinswarm.stop('SIGKILL')
      await pinswarm.start()
      expect(await pinsOf(pinswarm.base)).toBe(2 * pins)
      await vi.waitFor(async () => {
        for (const { base } of [go, pinswarm]) expect((await call(base, 'GET', '/peers')).lines).toBe(2)
      }, wait)
    })
  }
)
