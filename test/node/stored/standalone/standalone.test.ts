/** Opens the counters, pin records, unclaimed content and other records that a released version has written. */
import { CID } from 'multiformats/cid'
import { once } from 'node:events'
import { cp, readFile, rm, writeFile } from 'node:fs/promises'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { recordsFolder } from '../../../../node/ipfs/store/layout.ts'
import type { NodePeer } from '../../../../node/node-peer.ts'
import { openLevelStore } from '../../../../node/store/level-store.ts'
import { clientOf as routesOf } from '../../../../src/api/client/client-of.ts'
import { healthApi } from '../../../../src/api/definitions/health.ts'
import type { Store } from '../../../../src/base/store/store.ts'
import { PinRecords } from '../../../../src/content/ipfs/embedded/pins/pin-records.ts'
import { AnnouncedRoots, rootOf } from '../../../../src/features/sharing/announced-roots.ts'
import { collect } from '../../../contract/values.ts'
import { clientOf, pinswarm, run, startServer } from '../cluster/open.ts'
import { pinNames } from '../peers.ts'
import { announcedAddress, formats, heartbeat, laterText } from './manifest.ts'
import { openArchive, versions } from './open.ts'

async function openStore (folder: string): Promise<Store> {
  const store = await openLevelStore(folder)
  onTestFinished(() => store.close())
  return store
}

async function replace (target: string, source: string): Promise<void> {
  await rm(target, { recursive: true })
  await cp(source, target, { recursive: true })
}

const unclaimed = async (peer: NodePeer): Promise<readonly string[]> =>
  (await collect(peer.cluster.recovery?.unclaimed({}) ?? expect.unreachable())).map(({ cid }) => String(cid))

describe.for(versions)('a server of version %s', (version) => {
  describe.for(formats)('with %s', (format) => {
    it('has intact records of its recursive and its direct pin', async () => {
      const { at, cids } = await openArchive(version)
      // No peer runs, because it would write damaged records again.
      const store = await openStore(recordsFolder(at(format, 'older/helia'), format))
      const records = (await collect(new PinRecords(store).all())).map(({ cid, ...rest }) => [cid.toString(), rest])
      expect(Object.fromEntries(records)).toEqual({
        [cids.recursive]: { maxDepth: -1, isIncomplete: false },
        [cids.direct]: { maxDepth: 0, isIncomplete: false }
      })
    })

    it('detects a disk that is newer than its pin database', async () => {
      const { at, cids } = await openArchive(version)
      await replace(at(format, 'older/helia/blocks'), at(format, 'newer/helia/blocks'))
      const peer = await startServer(at(format, 'older'))
      await vi.waitFor(async () => expect(await unclaimed(peer)).toEqual([cids.later]))
    })

    it('lists its unclaimed content, and keeps it through gc', async () => {
      const { at, cids } = await openArchive(version)
      const folder = at(format, 'restored')
      const peer = await startServer(folder)
      await pinswarm(folder, 'ipfs', 'gc', '--local')
      expect([await pinNames(peer), await unclaimed(peer)]).toEqual([['direct', 'recursive'], [cids.later]])
      expect(await pinswarm(folder, 'cat', cids.later) === laterText).toBe(true)
    })
  })

  it.for([['is current', false], ['is an older copy', true]] as const)(
    'knows from leveldb.counter that its state %s',
    async ([, isOlder]) => {
      const { at } = await openArchive(version)
      if (isOlder) await replace(at('packs/newer/leveldb'), at('packs/older/leveldb'))
      const peer = await startServer(at('packs/newer'))
      const health = routesOf(healthApi, clientOf(peer).json)
      await vi.waitFor(async () => expect((await health.sync()).lostChanges === true).toBe(isOlder))
    }
  )

  it('has a backup that does not report a file as lost if it was never copied', async () => {
    const { at } = await openArchive(version)
    expect(await run(at('unused'), 'backup', '--verify', at('backup'))).toMatchObject({
      code: 0,
      stderr: expect.stringMatching(/^absent@\w+: listed in snapshot 1, but never copied completely/) as string
    })
  })

  it('continues its round of announcements without repeating an entry', async () => {
    const { at, began, ended, entries } = await openArchive(version)
    const list = new AnnouncedRoots(await openStore(at('announcer')), 'entry')
    const round = await list.round()
    expect(round?.addresses).toEqual([announcedAddress])
    expect((await collect(list.list(round, {}))).flat()).toEqual([])
    const due = (await collect(list.list(undefined, {}))).flat()
    expect(due.map(({ cid }) => cid.toV1().toString()).sort())
      .toEqual(entries.map((cid) => CID.parse(cid).toV1().toString()).sort())
    expect(await list.filter(due.map(({ cid }) => rootOf(cid)), false)).toEqual([])
    expect(await list.count(began, ended)).toEqual({ roots: entries.length, announced: entries.length })
  })

  it('keeps its heartbeat URL', async () => {
    const { at } = await openArchive(version)
    // The stored port is replaced, so that a heartbeat can reach only this test.
    const receiver = createServer((_, response) => response.end('OK')).listen(0, '127.0.0.1')
    onTestFinished(() => receiver.close().closeAllConnections())
    await once(receiver, 'listening')
    const origin = `http://127.0.0.1:${(receiver.address() as AddressInfo).port}`
    const path = at('monitored/service.json')
    await writeFile(path, (await readFile(path, 'utf8')).replace(`${heartbeat.origin}/`, `${origin}/`))
    const peer = await startServer(at('monitored'))
    expect(peer.config.cluster.heartbeatUrl).toBe(origin + heartbeat.path)
    expect(await pinswarm(at('monitored'), 'settings', 'show')).toMatch(new RegExp(`heartbeat +${origin}/…`))
  })
})
