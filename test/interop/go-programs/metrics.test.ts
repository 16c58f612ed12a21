/** Compares the Prometheus endpoints of a Go peer and a pinswarm peer, so that dashboards built for Go keep working. */
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import type { Family } from '../../node/observations/metrics-text.ts'
import { clusterValues, scrape } from '../../node/observations/metrics-text.ts'
import { freePort } from '../../ports.ts'
import { has, needs } from '../../prerequisites.ts'
import { createPeerProcess } from '../../processes.ts'
import { createGoPeer, createKubo, goCtl, newSecret } from '../programs.ts'

interface Served {
  readonly host: string
  readonly families: () => Promise<ReadonlyMap<string, Family>>
}

describe.runIf(has('go', 'kubo'))(
  `Prometheus metrics${needs('go', 'kubo')}`,
  () => {
    test('have the same names, types, help texts and values as those of a Go peer', async () => {
      const opened: Array<{ readonly stop: () => Promise<void>, readonly remove: () => Promise<void> }> = []
      onTestFinished(async () => {
        for (const part of opened.toReversed()) {
          await part.stop()
          await part.remove()
        }
      })
      const open = async (kind: 'go' | 'ours'): Promise<Served> => {
        const kubo = await createKubo()
        opened.push(kubo)
        await kubo.start()
        const port = await freePort()
        const env = {
          CLUSTER_METRICS_ENABLESTATS: 'true',
          CLUSTER_METRICS_PROMETHEUSENDPOINT: `/ip4/127.0.0.1/tcp/${port}`
        }
        const settings = { name: kind, secret: newSecret(), env }
        const peer = kind === 'go'
          ? await createGoPeer({ ...settings, kuboApiPort: kubo.apiPort })
          : await createPeerProcess({ ...settings, ipfs: kubo.apiPort })
        opened.push(peer)
        await peer.start()
        return { host: peer.host, families: async () => await scrape(port) }
      }
      const [go, pinswarm] = [await open('go'), await open('ours')]

      const names = await go.families()
      const pinswarmFamilies = await pinswarm.families()
      const ofCluster = [...names].filter(([name]) => name.startsWith('ipfscluster_'))
      expect(ofCluster.length).toBeGreaterThanOrEqual(12)
      for (const [name, { type, help }] of ofCluster) {
        expect(pinswarmFamilies.get(name), name).toMatchObject({ type, help })
      }

      const comparable = [
        'pins',
        'pins_pin_add',
        'pins_pin_add_errors',
        'pins_pin_error',
        'pins_pin_queued',
        'pins_pinning',
        'pins_ipfs_pins',
        'blocks_put_errors'
      ]
      const work = async ({ host, families }: Served): Promise<Record<string, number | undefined>> => {
        await goCtl(host, 'add', '--quieter', import.meta.filename)
        await vi.waitFor(async () => {
          expect(clusterValues(await families())).toMatchObject({ pins: 1, pins_pin_add: 1, pins_pinning: 0 })
        }, { timeout: 45_000, interval: 200 })
        await goCtl(host, 'status') // `status` makes the peer list its IPFS pins, which updates the metrics.
        const values = clusterValues(await families())
        return Object.fromEntries(comparable.map((name) => [name, values[name]]))
      }
      expect(await work(pinswarm)).toEqual(await work(go))
    })
  }
)
