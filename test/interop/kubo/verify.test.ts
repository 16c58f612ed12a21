/**
 * Tests `ipfs verify` on a real kubo that has lost pins, whole DAGs, and single blocks of pinned DAGs. A second kubo
 * still has some of the content.
 */
import { multiaddr } from '@multiformats/multiaddr'
import { CID } from 'multiformats/cid'
import { rm } from 'node:fs/promises'
import { describe, expect, onTestFinished, test } from 'vitest'
import { nodeKuboPost } from '../../../node/ipfs/kubo-post.ts'
import { silentLogger, systemClock } from '../../../src/base/component.ts'
import type { PinCheck, VerifyOptions } from '../../../src/cluster/ipfs/verify.ts'
import { verifyPins } from '../../../src/cluster/ipfs/verify.ts'
import { KuboConnector } from '../../../src/content/ipfs/kubo/kubo.ts'
import { peerConnector } from '../../../src/content/ipfs/peer-connector.ts'
import { pinWith } from '../../../src/model/pin/pin.ts'
import { TestPinset } from '../../contract/tracker.ts'
import { testPeer } from '../../contract/values.ts'
import { blockFile } from '../../kubo/peers.ts'
import { has, needs } from '../../prerequisites.ts'
import { testTracker } from '../../src/cluster/tracker/test-tracker.ts'
import type { Kubo } from '../programs.ts'
import { createKubo, runIpfs } from '../programs.ts'

const usable = has('kubo')

async function startKubo (): Promise<
  Kubo & { readonly ipfs: (args: readonly string[], input?: string) => Promise<string> }
> {
  const kubo = await createKubo()
  onTestFinished(async () => {
    await kubo.stop()
    await kubo.remove()
  })
  await kubo.start()
  return {
    ...kubo,
    ipfs: async (args, input) => {
      const { code, stdout, stderr } = await runIpfs(`/ip4/127.0.0.1/tcp/${kubo.apiPort}`, args, input)
      expect(code, stderr).toBe(0)
      return stdout.trim()
    }
  }
}

describe.runIf(usable)(`ipfs verify${needs('kubo')}`, () => {
  test('detects lost content and repairs it if another kubo has the blocks', async () => {
    const [local, other] = await Promise.all([startKubo(), startKubo()])
    const names = ['whole', 'unpinned', 'collected', 'hollow', 'lost']
    const cids = new Map<string, CID>()
    for (const name of names) {
      const text = `${name} `.repeat(3000)
      cids.set(
        name,
        CID.parse(await local.ipfs(['add', '-Q', '--cid-version=1', '--chunker=size-2000', '--pin-name=mine'], text))
      )
      if (name !== 'lost') await other.ipfs(['add', '-Q', '--cid-version=1', '--chunker=size-2000'], text)
    }
    const cidOf = (name: string): CID => cids.get(name) ?? CID.parse('')
    for (const name of ['collected', 'lost']) await local.ipfs(['pin', 'rm', cidOf(name).toString()])
    await local.ipfs(['repo', 'gc', '-q'])
    await local.ipfs(['pin', 'rm', cidOf('unpinned').toString()])
    const leaves = (await local.ipfs(['refs', cidOf('hollow').toString()])).split('\n')
    for (const leaf of leaves.slice(0, 2)) await rm(await blockFile(local, CID.parse(leaf)))

    const { post, close } = nodeKuboPost()
    onTestFinished(close)
    const connector = new KuboConnector(
      multiaddr(`/ip4/127.0.0.1/tcp/${local.apiPort}`),
      { logger: silentLogger },
      { post, pinTimeout: 3000 }
    )
    const pinset = Object.assign(new TestPinset(), { count: () => names.length })
    for (const name of names) {
      pinset.put(pinWith(cidOf(name), { name, replicationFactorMin: -1, replicationFactorMax: -1 }))
    }
    const tracker = testTracker({ pinset, connector })
    await tracker.start()
    const parts = {
      self: testPeer(1),
      connector: peerConnector(connector),
      tracker,
      clock: systemClock,
      consensus: { log: { pinset } }
    } as unknown as Parameters<typeof verifyPins>[0]
    const verify = async (options?: VerifyOptions): Promise<Readonly<Record<string, Partial<PinCheck>>>> => {
      const found: Record<string, Partial<PinCheck>> = {}
      for await (const step of verifyPins(parts, options)) {
        if ('pin' in step) {
          found[step.pin.name] = { status: step.pin.status, missing: step.pin.missing, mended: step.pin.mended }
        }
      }
      return found
    }

    const unpinned = { status: 'unexpectedly_unpinned', mended: undefined } as const
    expect(await verify()).toEqual({
      unpinned: { ...unpinned, missing: 0 },
      collected: { ...unpinned, missing: 1 },
      lost: { ...unpinned, missing: 1 }
    })
    expect(await verify({ full: true })).toMatchObject({ hollow: { status: 'pin_error', missing: 2 } })
    const { Addresses: [address = ''] } = JSON.parse(await other.call('id')) as {
      readonly Addresses: readonly string[]
    }
    await local.call(`swarm/connect?arg=${encodeURIComponent(address)}`)
    expect(await verify({ full: true, repair: true })).toEqual({
      unpinned: { status: 'pinned', missing: undefined, mended: true },
      collected: { status: 'pinned', missing: undefined, mended: true },
      hollow: { status: 'pinned', missing: 2, mended: true },
      lost: { status: 'pin_error', missing: undefined, mended: false }
    })
    expect(Object.keys(await verify({ full: true }))).toEqual(['lost'])
    await local.ipfs(['repo', 'gc', '-q'])
    for (const name of names) {
      expect(await local.cat(cidOf(name).toString()), name).toEqual(
        name === 'lost' ? undefined : new TextEncoder().encode(`${name} `.repeat(3000))
      )
    }
    // Checks that the repair did not remove and recreate these pins, which would have erased their names in kubo.
    const held = JSON.parse(await local.call('pin/ls?type=recursive&names=true')) as {
      readonly Keys: Readonly<Record<string, { readonly Name?: string }>>
    }
    for (const name of ['whole', 'hollow']) expect(held.Keys[cidOf(name).toString()]?.Name).toBe('mine')
  })
})
