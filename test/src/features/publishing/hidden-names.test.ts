/** Tests the rules that a server applies to a name whose file names are hidden. */
import { describe, expect, it } from 'vitest'
import { replacing } from '../../../../src/base/collections/override-methods.ts'
import type { ClusterPeer } from '../../../../src/cluster/peer.ts'
import type { NameSource, PublishOptions } from '../../../../src/content/versions/names.ts'
import { tabNames } from '../../../../web/features/publishing/tab-names.ts'
import { added, edit, entriesOf, folder, move } from '../../content/versions/versions.ts'
import { EditingCluster } from '../editing/editing-cluster.ts'
import { change, hidden, hiding, ours, sealed, setUp, stored, theirs, watched } from './encrypted-cluster.ts'

const [a, b, plain] = [hidden('a'), hidden('b'), 'oncology']
const files = (text = 'a') => folder({ [a]: sealed(text) })
const otherKey = { ...ours, nameKey: { id: 'b'.repeat(32), sealed: 'second' } }
const rekey = { replacesNameKey: true }
const restore = (path: string, version: string): NameSource => ({
  kind: 'edit',
  entries: [],
  restore: [{ path, version }]
})

describe('a server', () => {
  it('refuses a plain path in every kind of request, and neither repeats nor logs it', async () => {
    const lines: unknown[] = []
    const write = (...values: unknown[]): void => void lines.push(...values)
    const logger = { forComponent: () => ({ debug: write, info: write, warn: write, error: write }) }
    const { publish, state } = await setUp({ components: { logger } })
    const first = await publish(files(), hiding)
    const correction = (list: object): NameSource => ({
      kind: 'folder',
      entries: entriesOf({ '': JSON.stringify(list) })
    })
    const link = (target: string): NameSource => ({ kind: 'edit', entries: [{ kind: 'symlink', path: b, target }] })
    const sources = (): readonly NameSource[] => [
      folder({ [plain]: sealed('a') }),
      folder({ [`${a}/${plain}`]: 'not encrypted' }),
      edit({ [plain]: null }),
      edit({}, plain),
      edit({}, `../${plain}`),
      move(plain, b),
      move(a, plain),
      restore(plain, first.cid),
      correction({ remove: [plain] }),
      correction({ keep: [`${a}/../${plain}`] }),
      link(plain),
      link(`${a}/${b}`)
    ]
    // The last two are the options of a client up to 0.7.0.
    for (const options of [hiding, ours, { ...ours, ...change }]) {
      for (const source of sources()) {
        const error: unknown = await publish(source, options).catch((cause: unknown) => cause)
        expect(error).toMatchObject({ errorCode: 'names_hidden', message: expect.not.stringContaining(plain) })
      }
    }
    const single: NameSource = { kind: 'file', entries: entriesOf({ [plain]: 'not encrypted' }) }
    await expect(publish(single, hiding)).rejects.toThrow(/^the file is not in the binary age format/)
    const visible = await publish(folder({ [plain]: sealed('a') }), {}, 'visible')
    await expect(publish(stored(visible), hiding)).rejects.toMatchObject({ errorCode: 'names_hidden' })
    expect((await state()).versions).toEqual([first])
    expect(lines.length).toBeGreaterThan(0)
    expect(lines.map(String).join()).not.toContain(plain)
  })

  it('edits, restores and rolls back with the key, and keeps its sealed form', async () => {
    const { publish } = await setUp()
    const first = await publish(files(), hiding)
    const forged = { ...ours, nameKey: { ...hiding.nameKey, sealed: 'forged' } }
    for (const source of [move(a, b), restore(a, first.cid), edit({}, `./${b}`), files('b')]) {
      expect(await publish(source, forged)).toMatchObject(hiding)
    }
    expect(await publish(stored(first))).toMatchObject({ ...hiding, content: first.content })
    expect(await publish(stored(first), { keep: 3 })).toMatchObject({ ...hiding, keep: 3 })
  })

  it('takes another key only with a whole upload that says so, and never goes back across it', async () => {
    const { publish, refusal } = await setUp()
    const first = await publish(files(), hiding)
    expect(await refusal(files('b'), otherKey)).toBe('recipients_differ')
    expect(await refusal(move(a, b), { ...otherKey, ...rekey, ...change })).toBe('recipients_differ')
    expect(await refusal(files('b'), { ...otherKey, ...theirs, ...rekey })).toBe('recipients_differ')
    expect(await refusal(files('b'), { ...hiding, ...theirs, ...change })).toBe('recipients_differ')
    expect(await refusal(files('b'), { ...ours, nameKey: { id: 'b', sealed: '' } })).toBe('invalid_request')
    expect(await refusal(files('b'), { nameKey: otherKey.nameKey }, 'new')).toBe('invalid_request')
    expect(await publish(files('b'), { ...otherKey, ...rekey })).toMatchObject(otherKey)
    expect(await refusal(stored(first))).toBe('recipients_differ')
    expect(await refusal(restore(a, first.cid), otherKey)).toBe('recipients_differ')
  })

  it('converts between hidden and visible names only on request', async () => {
    const { publish, refusal } = await setUp()
    const visible = () => folder({ a: sealed('a') })
    const first = await publish(visible(), ours)
    expect(await refusal(files(), { ...hiding, ...rekey })).toBe('recipients_differ')
    expect(await publish(files(), { ...hiding, ...change })).toMatchObject(hiding)
    expect(await refusal(stored(first))).toBe('recipients_differ')
    expect(await refusal(visible(), { ...ours, ...rekey })).toBe('names_hidden')
    expect((await publish(visible(), { ...ours, ...rekey, ...change })).nameKey).toBeUndefined()
  })

  it('lets nobody edit across a concurrent change of the key', async () => {
    const { publish, refusal, conflict } = await setUp()
    await publish(files(), hiding)
    const other = await conflict({ [b]: sealed('b') }, otherKey, false)
    for (const options of [hiding, otherKey]) expect(await refusal(move(a, b), options)).toBe('recipients_differ')
    expect(await publish(stored(other))).toMatchObject(otherKey)
  })

  it('limits the paths of an upload token by their plain length', async () => {
    const { rest, run } = await setUp()
    const { calls } = rest({ scopes: ['publish'], maxBytes: 1e7 })
    const deep = (depth: number) => ({ [hidden(Array(depth).fill('x'.repeat(255)).join('/'))]: sealed('a') })
    const { version } = await run(calls.publish('users/ann/n', folder(deep(4)), hiding))
    expect(version).toMatchObject({ ...hiding, content: (await added(deep(4))).cid.toString() })
    await expect(run(calls.publish('users/ann/n', folder(deep(5)), hiding))).rejects.toThrow('1,024 characters')
  })
})

describe('a tab', () => {
  /** Starts two servers, of which `older` report no support for hidden names. Returns the author of a version. */
  async function start (older: readonly number[]) {
    const cluster = new EditingCluster()
    const servers = [cluster.create(), cluster.create()].map(({ id }) => id.toString()).sort()
    const tab = cluster.create({ components: { pinEditor: undefined }, lightPeer: { keepEverywhere: false } })
    await cluster.start()
    const { monitor } = (tab.peer as ClusterPeer).context
    await cluster.until(() => expect(monitor.latestValid('ping')).toHaveLength(3))
    const latestPing = monitor.latestPing.bind(monitor)
    const seen: ClusterPeer['context']['monitor'] = replacing(monitor, {
      latestPing: (peer) => {
        const ping = latestPing(peer)
        return ping && older.includes(servers.indexOf(peer.toString())) ? { ...ping, traits: [] } : ping
      }
    })
    const names = tabNames(
      replacing(tab.peer as ClusterPeer, { context: { ...(tab.peer as ClusterPeer).context, monitor: seen } })
    )
    return async (name: string, source: NameSource, options: PublishOptions): Promise<number> =>
      servers.indexOf((await cluster.run(names.publish(name, source, options))).version.author)
  }

  it('hides names through a server that supports them', async () => {
    const publish = await start([0])
    expect([await publish('hidden', files(), hiding), await publish('visible', files(), ours)]).toEqual([1, 0])
  })

  it('sends nothing if no server does', async () => {
    const [publish, { source, onRead }] = [await start([0, 1]), watched('file')]
    await expect(publish('n', source, hiding)).rejects.toThrow('cannot hide file names')
    expect(onRead).not.toHaveBeenCalled()
  })
})
