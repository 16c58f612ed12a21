/** Tests `client.names` on a tab that forwards its changes to in-memory servers. */
import { CID } from 'multiformats/cid'
import { expect, it, onTestFinished, vi } from 'vitest'
import { createLocalApi } from '../../../../src/api/api.ts'
import { ApiError, ClusterClient, localTransport, type Transport } from '../../../../src/api/client.ts'
import { nameClient } from '../../../../src/api/client/name-client/name-client.ts'
import { nameCalls } from '../../../../src/api/client/names.ts'
import { nameRoutesFor } from '../../../../src/api/routes/names.ts'
import { codeOfText } from '../../../../src/base/foreign-errors.ts'
import type { ClusterPeer } from '../../../../src/cluster/peer.ts'
import type { Names } from '../../../../src/content/versions/names.ts'
import { publishParts } from '../../../../src/features/publishing/publish-encoder.ts'
import { responseTimeout } from '../../../../src/network/rpc/rpc.ts'
import { tabNames } from '../../../../web/features/publishing/tab-names.ts'
import { each } from '../../../contract/ipfs-connector.ts'
import { collect, testPeer } from '../../../contract/values.ts'
import type { Member, MemberOptions } from '../../cluster/test-cluster.ts'
import { added } from '../../content/versions/versions.ts'
import { EditingCluster, factors } from '../editing/editing-cluster.ts'
import { hiding } from './encrypted-cluster.ts'

const withoutNames = { components: { pinEditor: undefined } }
const namesOf = ({ peer }: Member): Names => peer.names as Names
const byId = (one: Member, other: Member): number => one.id.toString() < other.id.toString() ? -1 : 1

async function setUp (serverOptions: readonly MemberOptions[] = [{}], tabOptions: MemberOptions = {}) {
  const cluster = new EditingCluster()
  const servers = serverOptions.map((options) => cluster.create(options)).sort(byId) as [Member, Member]
  const tab = cluster.create({
    ...withoutNames,
    lightPeer: { keepEverywhere: false },
    fetch: async (cid) => await servers[0].connector.blockGet(cid),
    ...tabOptions
  })
  await cluster.start()
  const peer = tab.peer as ClusterPeer
  const forwarded = tabNames(peer)
  const openApi = () => createLocalApi(peer, { routes: nameRoutesFor(() => forwarded) })
  let api = openApi()
  onTestFinished(() => api.close())
  const transport = vi.fn<Transport>(async (request) => await localTransport(api)(request))
  const names = nameClient(new ClusterClient({ transport }), { clock: cluster.clock })
  const restartApi = (): void => {
    api.close()
    api = openApi()
  }
  return { cluster, servers, tab, peer, names, transport, restartApi, run: cluster.run.bind(cluster) }
}

it('forwards the modes and times of a publish', async () => {
  const { names, servers: [{ peer }], run } = await setUp()
  const file = { kind: 'file', path: 'run', content: new Blob(['a']), mode: 0o750, mtimeNs: -1_500_000_000n } as const
  const { version } = await run(names.publish('folder', [file], { preserveMode: true, preserveMtime: true }))
  expect(await peer.content(`/ipfs/${version.content}/run`)).toMatchObject({ mode: 0o750, mtime: -1.5 })
})

it('publishes every form of content through the server with the lowest ID', async () => {
  const { names, servers, run } = await setUp([{}, {}])
  const large = 'x'.repeat(600_000)
  for (const [content, text] of [['', ''], [Uint8Array.of(97), 'a'], [new Blob([large]), large]] as const) {
    const { version } = await run(names.publish('a/file', content))
    expect(version.author).toBe(servers[0].id.toString())
    expect(await (await names.read(version)).text()).toBe(text)
  }
  const link = { kind: 'symlink', path: 'caf\udce9', target: 'b' } as const
  const file = { kind: 'file', path: 'sub/b', content: new Blob(['b']) } as const
  await run(names.publish('folder', [new File(['a'], 'a'), link], { keepFor: 5000 }))
  const { version } = await run(names.publish('folder', { kind: 'edit', entries: [file], remove: ['a'] }))
  expect(await (await names.read(version, { path: '/sub/b' })).text()).toBe('b')
  expect(await run(names.publish('folder', [link, file]))).toMatchObject({ changed: false, version: { keepFor: 5000 } })
  expect((await run(names.publish('copy', CID.parse(version.content)))).version.content).toBe(version.content)
  await expect(names.publish('folder', undefined as never)).rejects.toThrow('the content must be')
  await expect(run(names.remove('none'))).rejects.toMatchObject({ code: 404, errorCode: 'name_not_found' })
  await expect(run(names.publish('folder', large, { replaces: [] }))).rejects.toMatchObject({ heads: [version] })
})

it('removes, moves and adds in one edit, and checks the new paths of a shared version', async () => {
  const { names, run } = await setUp()
  const file = (path: string, text: string) => ({ kind: 'file', path, content: new Blob([text]) } as const)
  await run(names.publish('n', { kind: 'folder', entries: [file('caf\udce9', 'new'), file('sub/b', 'old')] }))
  const move = [{ from: 'caf\udce9', to: 'sub/b' }]
  await expect(run(names.publish('n', { kind: 'edit', move }))).rejects.toMatchObject({ errorCode: 'edit_refused' })
  const { version } = await run(
    names.publish('n', { kind: 'edit', remove: ['sub/b'], move, entries: [file('c', 'c')] })
  )
  expect(version.content).toBe((await added({ 'sub/b': 'new', 'c': 'c' })).cid.toString())
  const hiding = { kind: 'edit', remove: ['sub/b'], move: [{ from: 'sub', to: '.empty' }] } as const
  await expect(run(names.publish('n', hiding, { share: true }))).rejects.toMatchObject({ errorCode: 'hidden_file' })
})

it('asks for an upgrade if the server refuses a move as 0.5.0 does', async () => {
  const { names, transport, servers: [server], run } = await setUp()
  const edit = { kind: 'edit', move: [{ from: 'a', to: 'b' }] } as const
  vi.spyOn(namesOf(server), 'publish').mockRejectedValue(new Error('move: unknown field. Use kind, path, remove'))
  await expect(run(names.publish('n', edit))).rejects.toThrow('cannot move paths. Upgrade it')
  const body = each([new TextEncoder().encode('{"code":400,"message":"upload: must be one of folder, file, edit"}')])
  // The first request is the check for encrypted names.
  transport.mockImplementationOnce(transport.getMockImplementation() ?? expect.unreachable())
  transport.mockResolvedValueOnce({ status: 400, header: () => null, body })
  await expect(run(names.publish('n', edit))).rejects.toThrow('cannot move paths. Upgrade it')
  expect(JSON.stringify(transport.mock.lastCall)).toContain('upload=move')
})

it('declares hidden file names with a hash that 0.7.0 refuses, and then asks for an upgrade', async () => {
  const { transport, run } = await setUp()
  const message = 'recipients-hash: must be a SHA-256 hash in lowercase hex. change-recipients requires it'
  const body = each([new TextEncoder().encode(JSON.stringify({ code: 400, message }))])
  transport.mockImplementationOnce(transport.getMockImplementation() ?? expect.unreachable())
  transport.mockResolvedValueOnce({ status: 400, header: () => null, body })
  const calls = nameCalls(new ClusterClient({ url: 'http://peer.invalid', transport }).json)
  await expect(run(calls.publish('n', { kind: 'folder', entries: [] }, hiding))).rejects.toThrow('cannot hide')
  expect(JSON.stringify(transport.mock.lastCall)).toContain(`recipients-hash=hidden-${hiding.recipientsHash}`)
})

it('publishes nothing if the upload ends early', async () => {
  const { peer, servers: [server], run } = await setUp()
  const parts = publishParts('n', { kind: 'folder', entries: [{ kind: 'directory', path: 'a' }] }, {})
  await expect(run(collect(peer.context.rpc.stream(server.id, 'Names.Publish', parts)))).rejects.toThrow('interrupted')
  expect(await namesOf(server).get('n')).toBeUndefined()
})

it('reads its own changes, and wastes no attempt, while its pinset lags', async () => {
  // With another cluster name, the tab never receives the pinset.
  const { names, peer, run } = await setUp([{}], { crdt: { clusterName: 'other' } })
  const updater = vi.fn(() => `${updater.mock.calls.length}`) as ReturnType<typeof vi.fn<() => string>>
  await run(Promise.all([1, 2, 3].map(async () => await names.update('n', updater, { share: true }))))
  expect(updater).toHaveBeenCalledTimes(3)
  expect(await collect(peer.pins())).toEqual([])
  expect(await collect(names.list())).toMatchObject([{ name: 'n', versionCount: 3, current: { shared: true } }])
  await run(names.unshare('n'))
  expect((await names.get('n'))?.current.shared).toBe(false)
  expect(await run(names.remove('n'))).toHaveLength(3)
  expect(await names.get('n')).toBeUndefined()
})

it.each<[string, MemberOptions, MemberOptions]>([
  ['untrusted_peer', { crdt: { trustedPeers: [testPeer(1)] } }, {}],
  ['follower_mode', {}, { followerMode: true }],
  ['unknown_method', withoutNames, {}]
])('refuses a change with the code %s', async (errorCode, server, tab) => {
  const { names, run } = await setUp([server], tab)
  await expect(run(names.publish('n', 'a'))).rejects.toMatchObject({ errorCode })
  await expect(run(names.remove('n'))).rejects.toMatchObject({ errorCode })
})

it('recognizes the reply of Go peers and earlier releases', () => {
  expect(codeOfText("rpc: can't find service Names")).toBe('unknown_method')
})

it('moves to the next server, and still reads when none is left', async () => {
  const { cluster, names, servers, tab, run } = await setUp([{}, {}])
  cluster.network.partition([servers[0].id])
  const { version } = await run(names.publish('n', 'a'))
  expect(version.author).toBe(servers[1].id.toString())
  cluster.network.partition([tab.id])
  await expect(run(names.update('n', () => 'b'))).rejects.toMatchObject({ code: 503, errorCode: 'peer_unreachable' })
  expect((await names.get('n'))?.current).toEqual(version)
})

it.each([true, false])('applies an update once if its response is lost (the version arrives: %s)', async (arrives) => {
  const { cluster, names, servers: [first, second], tab, run } = await setUp([{}, {}])
  const { log } = first.peer.consensus
  const put = log.put.bind(log)
  vi.spyOn(log, 'put').mockImplementationOnce(async (pin) => {
    cluster.network.partition(arrives ? [tab.id] : [first.id])
    if (arrives) cluster.network.heal()
    return await put(pin)
  })
  const updater = vi.fn(() => 'a')
  expect(await run(names.update('n', updater)).catch((error: unknown) => error))
    .toMatchObject(arrives ? { changed: true } : { errorCode: 'outcome_unknown' })
  cluster.network.heal()
  await cluster.until(async () =>
    expect((await namesOf(second).get('n'))?.versions).toMatchObject([{ author: first.id.toString() }])
  )
  expect(updater).toHaveBeenCalledOnce()
})

it('watches a name through changes and reconnections, until access is refused', async () => {
  const { names, servers: [server], transport, restartApi, run } = await setUp()
  const states = names.watch('n')[Symbol.asyncIterator]()
  const next = async (): Promise<unknown> => (await run(states.next())).value
  expect(await states.next()).toEqual({ done: false, value: undefined })
  await run(names.publish('other', 'a'))
  const { version } = await run(names.publish('n', 'a', { share: true }))
  expect(await next()).toMatchObject({ current: version })
  await run(namesOf(server).unshare('n'))
  expect(await next()).toMatchObject({ current: { shared: false } })

  transport.mockRejectedValueOnce(new Error('connection refused'))
  restartApi()
  expect(await next()).toMatchObject({ current: { cid: version.cid } })
  await run(namesOf(server).remove('n'))
  expect(await run(states.next())).toEqual({ done: false, value: undefined })

  transport.mockResolvedValueOnce({ status: 401, header: () => null, body: new Blob([]).stream() })
  restartApi()
  await expect(next()).rejects.toBeInstanceOf(ApiError)
})

/** Makes a server stay connected, but respond to no further call. */
function freeze (cluster: EditingCluster, frozen: Member): void {
  for (const { transport } of cluster.members) {
    const open = transport.openStream.bind(transport)
    vi.spyOn(transport, 'openStream').mockImplementation(async (peer, protocol, options) =>
      peer.equals(frozen.id)
        ? await cluster.clock.sleep(36_000, options).then(failToOpen)
        : await open(peer, protocol, options)
    )
  }
}
const failToOpen = (): never => expect.unreachable('the connection timed out')

it.each([[0, -1], [1, -1], [1, 2]] as const)(
  'updates a name once, and waits for no call to time out, while server %i is frozen (copies: %i)',
  async (index, copies) => {
    const { cluster, names, servers, run } = await setUp([factors(copies), factors(copies)])
    await run(names.update('n', () => 'a'))
    freeze(cluster, servers[index])
    const updater = vi.fn(() => 'b')
    const deadline = cluster.clock.now() + responseTimeout
    expect(await run(names.update('n', updater))).toMatchObject({ changed: true, missingCopies: 1 })
    expect([updater.mock.calls.length, cluster.clock.now() < deadline]).toEqual([1, true])
    expect((await names.get('n'))?.versions).toHaveLength(2)
    await expect(run(names.publish('n', 'c'))).rejects.toMatchObject({ errorCode: 'fewer_copies' })
  }
)

it.each([true, false])(
  'resolves an update that 0.6.0 fails with fewer_copies only if a server has it (%s)',
  async (isStored) => {
    const { names, servers: [first, second], run } = await setUp([{}, {}])
    const publish = namesOf(first).publish
    vi.spyOn(namesOf(first), 'publish').mockImplementation(async (name, source, options) =>
      await publish(name, source, { ...options, allowFewerCopies: false })
    )
    vi.spyOn(second.connector, 'blockPutStream').mockImplementation(() => expect.unreachable('the disk has failed'))
    for (const { connector } of isStored ? [second] : [first, second]) {
      vi.spyOn(connector, 'pin').mockRejectedValue(new Error('the disk has failed'))
    }
    expect(await run(names.update('n', () => 'a')).catch((error: unknown) => error))
      .toMatchObject(isStored ? { changed: true, missingCopies: 1 } : { errorCode: 'fewer_copies' })
    expect((await names.get('n'))?.versions).toHaveLength(1)
  }
)

it('tells whether a server is connected, while another tab keeps the state at connected', async () => {
  const { cluster, peer, servers: [server] } = await setUp()
  cluster.create({ ...withoutNames, lightPeer: { keepEverywhere: false } })
  await cluster.start(cluster.members.slice(-1))
  const seen = [peer.serverWatch.hasServer]
  peer.serverWatch.onServerChange(() => seen.push(peer.serverWatch.hasServer))
  cluster.network.partition([server.id])
  await cluster.until(() => expect([seen, peer.connection()]).toEqual([[true, false], 'connected']))
  cluster.network.heal()
  await cluster.until(() => expect(seen).toEqual([true, false, true]))
})
