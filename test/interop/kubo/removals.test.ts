/** Removes and erases pins on real daemons, with the embedded store and with kubo. */
import { randomBytes } from 'node:crypto'
import { describe, expect, it } from 'vitest'
import { forEachConcurrently } from '../../../src/base/async/concurrently.ts'
import { untilCandidates } from '../../candidates.ts'
import { collect } from '../../contract/values.ts'
import { runCtlAt } from '../../node/commands/ctl/peer.ts'
import { has, needs } from '../../prerequisites.ts'
import { createKubo } from '../programs.ts'
import { eventually, started, startPeer } from './daemons.ts'

describe.runIf(has('kubo'))(`removals${needs('kubo')}`, { timeout: 240_000 }, () => {
  it.each(
    [
      ['helia', 'crdt', 'SIGTERM'],
      ['helia', 'raft', 'SIGKILL'],
      ['kubo', 'crdt', 'SIGKILL'],
      ['kubo', 'raft', 'SIGTERM']
    ] as const
  )('%s with %s finishes 600 unpins after %s', async (ipfs, consensus, signal) => {
    const kubo = ipfs === 'kubo' ? await started(await createKubo()) : undefined
    // Large commits leave the tracker with a backlog.
    const env = { CLUSTER_CRDT_BATCHING_MAXBATCHSIZE: '600', CLUSTER_CRDT_BATCHING_MAXBATCHAGE: '3s' }
    const { client, ...peer } = await startPeer({ name: 'one', ipfs: kubo?.apiPort ?? 'helia', consensus, env })
    const files = Array.from(
      { length: 601 },
      (_, at) => ({ kind: 'file', path: `${at}`, content: new Blob([`${at}`]) } as const)
    )
    const cids = (await collect(client.add(files, { noPin: true }))).map(({ cid }) => String(cid))
    await forEachConcurrently(cids, 32, async (cid) => void await client.pin(cid))
    const pinned = async (): Promise<number> =>
      (await collect(client.statusAll())).filter(({ peerMap }) => [...peerMap.values()][0]?.status === 'pinned').length
    await expect.poll(pinned, eventually).toBe(601)

    await forEachConcurrently(cids.slice(1), 200, async (cid) => void await client.unpin(cid))
    await expect.poll(() => client.sync(), { ...eventually, interval: 1 }).toMatchObject({ pins: 1 })
    await peer.stop(signal)
    await peer.start()

    await expect.poll(async () => {
      await client.repoGc({ force: true })
      const removed = await collect(client.pinRestore({}, { dryRun: true }))
      return removed.filter(({ content }) => content === 'missing').length
    }, eventually).toBe(600)
    expect(await pinned()).toBe(1)
  })

  it('pin erase names the peer with kubo until its garbage is collected', async () => {
    const kubo = await started(await createKubo())
    const { client, host } = await startPeer({ name: 'one', ipfs: 'helia' })
    const bootstrap = ['--bootstrap', String((await client.id()).addresses[0])]
    await startPeer({ name: 'two', ipfs: 'helia' }, bootstrap)
    const third = await startPeer({ name: 'three', ipfs: kubo.apiPort }, bootstrap)
    await untilCandidates(client, 3)
    const added = await collect(client.add([{ kind: 'file', path: 'key', content: new Blob([randomBytes(900_000)]) }]))
    const cid = String(added.at(-1)?.cid)
    await client.waitFor(cid, 'pinned')
    const erase = async () => await runCtlAt(host, ['pin', 'erase', cid])
    expect(await erase()).toMatchObject({ code: 1, out: '0 erased, 1 failed\n' })

    await client.unpin(cid)
    const { code, error } = await erase()
    expect([code, error.match(/may remain on \w+|"ipfs gc --local"/g)]).toEqual([1, [
      'may remain on three',
      '"ipfs gc --local"'
    ]])
    await third.client.repoGc({ local: true })
    expect(await erase()).toMatchObject({ code: 0, error: '' })
    expect([...(await client.repoGc({ force: true })).values()].flatMap(({ keys }) => keys)).toEqual([])
    expect(await collect(third.client.removedPins())).toEqual([])
  })
})
