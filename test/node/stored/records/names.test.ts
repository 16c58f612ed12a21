/** Opens the IPNS keys and records, and the pause of retention, that a released version has written. */
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { newestSigned } from '../../../../node/ipfs/ipns/ipns.ts'
import { IpnsKeeper } from '../../../../node/ipfs/ipns/keeper.ts'
import { KeyRing } from '../../../../node/ipfs/ipns/key-ring.ts'
import { IpnsSigner } from '../../../../node/ipfs/ipns/signer.ts'
import { clientOf as routesOf } from '../../../../src/api/client/client-of.ts'
import { sharingApi } from '../../../../src/api/definitions/sharing.ts'
import { silentLogger } from '../../../../src/base/component.ts'
import { MemoryStore } from '../../../../src/base/store/memory.ts'
import { timingFor } from '../../../../src/cluster/holders/timing.ts'
import type { ClusterPeer } from '../../../../src/cluster/peer.ts'
import { ClockJumps } from '../../../../src/features/publishing/clock-jumps.ts'
import { PublicContent } from '../../../../src/features/sharing/public-content.ts'
import { ManualClock } from '../../../contract/values.ts'
import { day, FakeDht } from '../../ipfs/ipns/fake-dht.ts'
import { clientOf, startServer } from '../cluster/open.ts'
import { gracePeriod } from './manifest.ts'
import { openArchive, versions } from './open.ts'

const log = silentLogger.forComponent('test')

async function clockAt (time: number): Promise<ManualClock> {
  const clock = new ManualClock()
  await clock.advance(time - clock.now())
  return clock
}

/** Starts the signer without its public node, and returns what its IPNS services need besides their records. */
async function startSigner (folder: string, time: number) {
  const peer = await startServer(folder)
  const { self, connector, consensus: { log: { pinset } } } = (peer.cluster as ClusterPeer).context
  const clock = await clockAt(time)
  const content = new PublicContent({ self, pinset, connector, store: new MemoryStore(), clock, log }, 'shared')
  onTestFinished(async () => await content.stop())
  await content.start()
  return { peer, pinset, content, clock, log, dht: new FakeDht(), isCurrent: () => true }
}

describe.for(versions)('a server of version %s', (version) => {
  it('repeats its last IPNS record, and signs the next version of the name with its key', async () => {
    const { at, ipns: { address, path, keptAt } } = await openArchive(version)
    const { peer, dht, ...components } = await startSigner(at('signer'), keptAt + day)
    const signer = new IpnsSigner({ ...components, dht, ring: await KeyRing.open(at('signer/ipns')) })
    onTestFinished(async () => await signer.stop())
    await signer.check()
    const stored = await newestSigned(address, dht.records) ?? expect.unreachable()
    // A record that was signed now would have the present time as its sequence number.
    expect([stored.path, Number(stored.sequence) * 1000 <= keptAt]).toEqual([path, true])

    const { version: { content } } = await peer.names.publish('site', 'another page', { share: true })
    await signer.check()
    const next = await newestSigned(address, dht.records) ?? expect.unreachable()
    expect([next.path, next.sequence > stored.sequence]).toEqual([`/ipfs/${content}`, true])
  })

  it('puts a kept IPNS record into a DHT that has lost it, and warns when half of its time is over', async () => {
    const { at, load, ipns: { address, path, keptAt } } = await openArchive(version)
    const components = await startSigner(at('signer'), keptAt + 89 * day)
    const keeper = new IpnsKeeper({ ...components, listed: () => [address], store: await load('keeper/leveldb') })
    await keeper.check()
    expect([(await newestSigned(address, components.dht.records))?.path, await keeper.problems()]).toEqual([path, []])
    await components.clock.advance(2 * day)
    expect(await keeper.problems()).toEqual([expect.stringContaining(`/ipns/${address} expires`)])
  })

  it('lists the IPNS address of a signer that is offline', async () => {
    const { at, ipns: { address, keptAt } } = await openArchive(version)
    // A member that was online only briefly is forgotten after a week.
    vi.useFakeTimers({ toFake: ['Date'], now: keptAt + day, shouldAdvanceTime: true })
    onTestFinished(() => void vi.useRealTimers())
    const sharing = routesOf(sharingApi, clientOf(await startServer(at('keeper'))).json)
    await vi.waitFor(async () =>
      expect((await sharing.sharing()).ipns).toMatchObject([{
        name: 'site',
        address,
        signer: 'signer',
        state: 'offline'
      }])
    )
  })

  it('ignores the dates of versions for the rest of the pause after a jump of the clock', async () => {
    const { load, jumpedTo } = await openArchive(version)
    const { day: pause } = timingFor(gracePeriod)
    const clock = await clockAt(jumpedTo + 0.9 * pause)
    const jumps = new ClockJumps({ clock, log, store: await load('jumped') }, pause)
    await jumps.check()
    expect(jumps.isSteady).toBe(false)
    await clock.advance(0.11 * pause)
    expect(jumps.isSteady).toBe(true)
  })
})
