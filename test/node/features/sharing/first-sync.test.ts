/** A server that has received only a part of the history. */
import { multiaddr } from '@multiformats/multiaddr'
import type { CID } from 'multiformats/cid'
import { expect, it, onTestFinished, vi } from 'vitest'
import { createNodePeer } from '../../../../node/peer.ts'
import type { ClusterPeer } from '../../../../src/cluster/peer.ts'
import type { NameVersion } from '../../../../src/content/versions/names.ts'
import { shareKey } from '../../../../src/model/pin/sharing.ts'
import { collect } from '../../../contract/values.ts'
import { freePort } from '../../../ports.ts'
import { environmentOf, startSlowSource } from '../../../slow-source.ts'
import { temporaryFolder } from '../../temporary-folder.ts'

it('serves no old version of a site, and removes nothing, until it has the whole history', async () => {
  const paths: string[] = []
  const source = await startSlowSource(await temporaryFolder(), async (peer) => {
    const cid = await peer.put('withdrawn')
    await peer.pin(cid, { metadata: { [shareKey]: cid.toString() } })
    await peer.pin(cid, { name: 'withdrawn' })
    const versions: NameVersion[] = []
    for (const text of ['old', 'new']) versions.push((await peer.names.publish('site', text, { share: true })).version)
    paths.push(cid.toString(), ...versions.map(({ content }) => content))
    // The newest block rewrites the old version, as a repair does.
    const pins = await collect(peer.pins())
    const old = pins.find((pin) => pin.cid.toString() === versions[0]?.cid) ?? expect.unreachable()
    await (peer.cluster as ClusterPeer).consensus.log.put(old)
  })
  onTestFinished(async () => await source.peer.stop())
  onTestFinished(source.release)
  const port = await freePort()
  const environment = {
    ...environmentOf(source.secret),
    CLUSTER_GATEWAY_LISTENMULTIADDRESS: `/ip4/127.0.0.1/tcp/${port}`
  }
  const peer = await createNodePeer({ folder: await temporaryFolder(), environment })
  onTestFinished(async () => await peer.stop())
  await peer.start()
  await peer.cluster.join(multiaddr(source.addresses[0]))
  const statuses = async (): Promise<readonly number[]> =>
    await Promise.all(paths.map(async (cid) => (await fetch(`http://127.0.0.1:${port}/ipfs/${cid}`)).status))

  await vi.waitFor(() => expect(peer.cluster.sync()).toMatchObject({ synced: 1, syncing: true }))
  expect(await statuses()).toEqual([503, 503, 503])
  const withdrawn = (await collect(source.peer.pins({ name: 'withdrawn' })))[0]?.cid ?? expect.unreachable()
  const removal = peer.unpin(withdrawn)
  source.release()
  await removal
  await peer.synced()
  await vi.waitFor(async () => expect(await statuses()).toEqual([404, 404, 200]))
  // A removal that had covered only the newest value would bring back the shared one.
  await vi.waitFor(async () =>
    expect(await (source.peer.cluster as ClusterPeer).consensus.log.pinset.has(withdrawn)).toBe(false)
  )
})

it('refuses to edit a saved pin if its source fails halfway', async () => {
  const pins: CID[] = []
  const source = await startSlowSource(await temporaryFolder(), async (peer) => void pins.push(await peer.put('file')))
  onTestFinished(source.release)
  const peer = await createNodePeer({ folder: await temporaryFolder(), environment: environmentOf(source.secret) })
  onTestFinished(async () => await peer.stop())
  await peer.start()
  await peer.cluster.join(multiaddr(source.addresses[0]))
  await vi.waitFor(async () => expect(await collect(peer.pins())).toHaveLength(1))
  await peer.stop()
  for (const text of ['withheld', 'removed']) await source.peer.put(text)
  await source.peer.unpin(pins[0] ?? expect.unreachable())
  source.withhold()
  await peer.start()
  await vi.waitFor(() => expect(peer.cluster.sync()).toMatchObject({ synced: 2, syncing: true }))
  const stopping = source.peer.stop()
  await expect(collect(peer.cluster.pinSet?.(pins, { name: 'edited' }) ?? expect.unreachable()))
    .rejects.toThrow('nothing was changed, because this machine has received only a part of the pinset')
  source.release()
  await stopping
}, 180_000)
