import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, it, vi } from 'vitest'
import { createApi } from '../../../../src/api/api.ts'
import { scopedCluster } from '../../../../src/api/auth/scoped-cluster.ts'
import type { Grant } from '../../../../src/api/auth/tokens.ts'
import { ClusterClient, localTransport } from '../../../../src/api/client.ts'
import { editingRoutes } from '../../../../src/api/routes/editing.ts'
import { collect, testCid } from '../../../contract/values.ts'
import { createPeerProcess, run } from '../../../processes.ts'
import { EditingCluster, factors } from '../../../src/features/editing/editing-cluster.ts'
import { ctlFor, runCtlAt } from './peer.ts'

const [one, two] = [testCid(1), testCid(2)]

async function withPins () {
  const cluster = await EditingCluster.of({})
  const { peer } = cluster.at(0)
  await peer.pin(one, { name: 'a/1', metadata: { k: 'v' } })
  await peer.pin(two, { name: 'b/2' })
  return { cluster, peer, ...await ctlFor(peer, { routes: editingRoutes, clock: cluster.clock }) }
}

it('pin set reports each outcome, and exits with 1 if a pin fails or none matches', async () => {
  const { peer, ctl } = await withPins()
  const edit = ['pin', 'set', '--set-metadata', 'x=y', '--remove-metadata', 'k']
  expect((await ctl(...edit, '--all', '--dry-run')).out).toMatch(/\| a\/1 \|[^]*\n2 would be changed\n$/)
  expect(await ctl(...edit, '--name-prefix', 'a/', '--yes')).toEqual({ code: 0, out: '1 changed\n', error: '' })
  expect((await peer.pinGet(one)).metadata).toEqual({ x: 'y' })
  expect(await ctl(...edit, String(one), String(testCid(3)))).toEqual({
    code: 1,
    out: '0 changed, 1 already had the values, 1 failed\n',
    error: `${
      testCid(3).toString()
    }: pin is not part of the pinset\nerror : not everything was changed: 1 file failed\n`
  })
  expect(await ctl(...edit, '--name', 'c', '-y')).toMatchObject({
    code: 1,
    error: 'error : no file matches the filter\n'
  })
})

it('rejects ambiguous commands without changing anything', async () => {
  const { peer, ctl } = await withPins()
  const before = await collect(peer.pins())
  for (
    const [command, message] of [
      ['pin set -r 1', 'select the files'],
      ['pin set -r 1 --all', 'confirmation required'],
      ['pin set --all -y', 'nothing to change'],
      ['pin set --all -y --expire-in 0', 'at least 1s'],
      [`pin set --name b ${one.toString()}`, 'use --set-name'],
      ['pin restore', 'give a CID or --since'],
      ['get', 'get needs a name, CID or path']
    ] as const
  ) {
    expect(await ctl(...command.split(' '))).toMatchObject({
      code: 1,
      error: expect.stringContaining(message) as string
    })
  }
  const api = createApi(peer, { routes: editingRoutes })
  for (
    const [query, body] of [
      ['', { set: { name: 'x' } }],
      ['?all=true', { set: { name: 'x' }, cids: [String(one)] }],
      ['?all=true', { set: { name: 'x' }, dry_run: true }],
      ['?all=true', { set: { replication: 2 } }]
    ] as const
  ) {
    const request = new Request(`http://peer/pinset/edit${query}`, { method: 'POST', body: JSON.stringify(body) })
    expect((await api.fetch(request as never)).status).toBe(400)
  }
  expect(await collect(peer.pins())).toEqual(before)
  expect((await (await ctlFor(peer)).ctl('pin', 'restore', '--list')).error).toContain('Use --host')
})

it('pin restore lists removed pins, and exits with 1 if content is missing', async () => {
  const { peer, ctl } = await withPins()
  await peer.unpin(one)
  expect((await ctl('pin', 'restore', '--list')).out).toMatch(/^\w+ \| a\/1 \| Removed: \S+Z\n$/)
  expect(await ctl('pin', 'restore', '--since', '1h')).toEqual({
    code: 1,
    out: `${one.toString()} | a/1 | content missing\n1 restored\n`,
    error: expect.stringMatching(
      /is back in the pinset.*Add the original files again.*\n.*content of 1 file is missing\n$/
    ) as string
  })
  expect(await ctl('pin', 'restore', String(one))).toMatchObject({ code: 0, out: '0 restored, 1 already pinned\n' })
})

it('enforces the limits of a scoped token', async () => {
  const { cluster, peer } = await withPins()
  const clientOf = (limits: Partial<Grant>): ClusterClient => {
    const scoped = scopedCluster(peer, { owner: 'ana', scopes: ['read', 'pin'], ...limits })
    return new ClusterClient({
      transport: localTransport(createApi(scoped, { routes: editingRoutes, clock: cluster.clock }))
    })
  }
  const client = clientOf({ namePrefix: 'a/' })
  const withUnpin = clientOf({ namePrefix: 'a/', scopes: ['read', 'pin', 'unpin'] })
  expect(await collect(withUnpin.pinSet([one, two], { name: 'a/3' }))).toMatchObject([
    { outcome: 'changed', pin: { name: 'a/3' } },
    { outcome: 'failed' }
  ])
  for (const edit of [{ name: 'b/3' }, { metadata: { owner: null } }, { expireAt: cluster.clock.now() + 5000 }]) {
    await expect(collect(client.pinSet([one], edit))).rejects.toMatchObject({ code: 403 })
  }
  for (const cid of [one, two]) await peer.unpin(cid)
  await expect(collect(clientOf({ maxPins: 1 }).pinRestore([one]))).rejects.toMatchObject({ code: 403 })
  expect(await collect(client.pinRestore([one, two]))).toMatchObject([{ outcome: 'restored' }, { outcome: 'failed' }])
  expect(await collect(client.removedPins({ since: '1h' }))).toMatchObject([{ pin: { ...factors(-1), name: 'b/2' } }])
})

it(
  'a daemon edits sharded content, restores it after a restart, and imports its own listing',
  { timeout: 240_000 },
  async ({ onTestFinished }) => {
    const peer = await createPeerProcess({ name: 'editing', secret: '7d'.repeat(32), ipfs: 'helia' })
    onTestFinished(async () => {
      await peer.stop('SIGKILL')
      await peer.remove()
    })
    const ctl = async (...args: string[]): Promise<string> => {
      const { code, out, error } = await runCtlAt(peer.host, args)
      expect(code, out + error).toBe(0)
      return out
    }
    await peer.start()
    const text = Array.from({ length: 1000 }, (_, at) => at).join()
    const body = new FormData()
    body.append('file', new Blob([text]), 'file')
    const query = 'shard=true&shard-size=2500&chunker=size-1000&name=big&meta-k=v&expire-in=24h&stream-channels=false'
    const root = await vi.waitFor(async () => {
      const response = await fetch(`${peer.base}/add?${query}`, { method: 'POST', body })
      return (await response.json() as Array<{ name: string, cid: string }>).find(({ name }) => name === 'file')?.cid
        ?? ''
    }, { timeout: 60_000 })
    await vi.waitFor(async () => await ctl('pin', 'set', '-r', '1', root), { timeout: 60_000 })
    const backup = await ctl('--enc', 'json', 'pin', 'ls')
    expect(backup.match(/"replication_factor_max": 1,/g)).toHaveLength(3)

    await ctl('pin', 'rm', '--no-status', root)
    await peer.stop()
    await peer.start()
    expect(await ctl('pin', 'restore', '--since', '1h')).toBe(`${root} | big | content present\n1 restored\n`)
    expect(await ctl('--enc', 'json', 'pin', 'ls')).toBe(backup)

    await ctl('pin', 'rm', '--no-status', root)
    await peer.stop()
    const file = join(peer.folder, 'backup.json')
    await writeFile(file, backup)
    expect(await run('ipfs-cluster-service', ['state', 'import', '--force', file], peer)).toMatchObject({ code: 0 })
    await peer.start()
    expect([await ctl('--enc', 'json', 'pin', 'ls'), await ctl('cat', root)]).toEqual([backup, text])
  }
)
