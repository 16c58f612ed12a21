/** Tests that an encrypted name stays encrypted on every path into it, and that clients check before they send. */
import { CID } from 'multiformats/cid'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { createLocalApi } from '../../../../src/api/api.ts'
import { JsonClient, localTransport } from '../../../../src/api/client.ts'
import { mergeHeads } from '../../../../src/api/client/merge-heads.ts'
import { nameCalls } from '../../../../src/api/client/names.ts'
import { nameRoutesFor } from '../../../../src/api/routes/names.ts'
import { RpcError } from '../../../../src/base/errors.ts'
import type { ClusterPeer } from '../../../../src/cluster/peer.ts'
import { ageHeader } from '../../../../src/content/encryption/cipher.ts'
import type { PublishOptions } from '../../../../src/content/versions/names.ts'
import { versionPrefix } from '../../../../src/content/versions/syntax.ts'
import { endPart, publishParts } from '../../../../src/features/publishing/publish-encoder.ts'
import { tabNames } from '../../../../web/features/publishing/tab-names.ts'
import { SimBackup } from '../../../chaos/content/workloads/backup.ts'
import { each } from '../../../contract/ipfs-connector.ts'
import { collect } from '../../../contract/values.ts'
import { added, edit, entriesOf, folder, move, versionPin } from '../../content/versions/versions.ts'
import { editorOf } from '../editing/editing-cluster.ts'
import { change, encode, ours, sealed, secret, setUp, stored, theirs, watched } from './encrypted-cluster.ts'

describe('a server', () => {
  it('stores no block of plaintext for an encrypted name, whatever the request declares', async () => {
    const { publish, refusal, hasPlaintext, state } = await setUp()
    const first = await publish(folder({ a: sealed('a') }), ours)
    for (const kind of ['folder', 'file', 'edit'] as const) {
      for (const options of [{}, ours, { ...theirs, ...change }]) {
        const isOtherKey = kind === 'edit' && 'changeRecipients' in options
        expect(await refusal(watched(kind).source, options)).toBe(isOtherKey ? 'recipients_differ' : 'name_encrypted')
      }
      expect(await refusal(watched(kind, sealed('b')).source)).toBe('name_encrypted')
      expect(await refusal(watched(kind, sealed('b')).source, theirs)).toBe('recipients_differ')
    }
    for (const text of ['', ageHeader, `x${sealed('b')}`, '-----BEGIN AGE ENCRYPTED FILE-----\n']) {
      expect(await refusal(folder({ a: sealed('a'), b: text }), ours)).toBe('name_encrypted')
    }
    expect(await refusal(folder({ b: secret }), change, 'other')).toBe('invalid_request')
    expect(await refusal(folder({ b: sealed('b') }), { recipientsHash: '' }, 'other')).toBe('invalid_request')
    expect([await hasPlaintext(), (await state()).versions]).toEqual([false, [first]])
    await publish(watched('folder').source, {}, 'other')
    expect(await hasPlaintext()).toBe(true)
  })

  it('accepts a header that arrives byte by byte', async () => {
    const { publish } = await setUp()
    const content = each(Array.from(encode(sealed('a')), (byte) => Uint8Array.of(byte)))
    const version = await publish({ kind: 'folder', entries: [{ kind: 'file', path: 'a', content }] }, ours)
    expect(version).toMatchObject({ ...ours, content: (await added({ a: sealed('a') })).cid.toString() })
  })

  it('moves, removes, creates folders and changes settings without a key', async () => {
    const { publish } = await setUp()
    const first = await publish(folder({ a: sealed('a'), b: sealed('b') }), ours)
    for (const source of [move('a', 'c'), edit({}, 'b'), edit({ empty: null }), stored(first)]) {
      expect(await publish(source)).toMatchObject(ours)
    }
    expect(await publish(stored(first), { keep: 3 })).toMatchObject({ ...ours, keep: 3 })
  })

  it('changes recipients only with a whole upload, and never rolls back across the change', async () => {
    const { publish, refusal, names, run } = await setUp()
    const plain = await publish(folder({ a: 'a' }))
    expect(await refusal(folder({ a: sealed('a') }), ours)).toBe('recipients_differ')
    expect(await refusal(edit({ b: sealed('b') }), { ...ours, ...change })).toBe('recipients_differ')
    const first = await publish(folder({ a: sealed('a') }), { ...ours, ...change })
    await expect(run(names.remove('n', { version: first.cid }))).rejects.toMatchObject({ errorCode: 'name_encrypted' })
    expect(await publish(folder({ a: sealed('b') }), { ...theirs, ...change })).toMatchObject(theirs)
    for (const options of [{}, theirs, { ...theirs, ...change }]) {
      expect(await refusal(stored(plain), options)).toBe('name_encrypted')
      expect(await refusal(stored(first), options)).toBe('recipients_differ')
    }
    await run(names.remove('n'))
    expect((await publish(folder({ a: 'a' }))).recipientsHash).toBeUndefined()
  })

  it('checks each file of a CID, and refuses an /ipns/ path without resolving it', async () => {
    const { publish, refusal, server } = await setUp()
    await publish(folder({ a: sealed('a') }), ours)
    const good = await publish(folder({ 'x/a': sealed('x'.repeat(600_000)) }), {}, 'good')
    const mixed = await publish(folder({ a: sealed('a'), 'x/y/b': secret }), {}, 'mixed')
    expect(await refusal(stored(mixed), ours)).toBe('name_encrypted')
    const single = await publish(watched('file').source, {}, 'single')
    expect(await refusal(stored(single), ours)).toBe('name_encrypted')
    expect(await refusal(stored(good))).toBe('name_encrypted')
    expect(await publish(stored(good), ours)).toMatchObject({ ...ours, content: good.content })
    const resolve = vi.spyOn(server.connector, 'resolve')
    for (const options of [{}, ours]) {
      expect(await refusal({ kind: 'path', path: '/ipns/example.com' }, { ...options, maxSize: 99 }))
        .toBe('name_encrypted')
    }
    expect(resolve).not.toHaveBeenCalled()
  })

  it('neither shares an encrypted name, nor encrypts a shared name or a site', async () => {
    const { publish, refusal, names, run } = await setUp()
    const [version, files] = [await publish(folder({ a: sealed('a') }), ours), { b: sealed('b') }]
    for (const source of [stored(version), move('a', 'b'), folder({ b: 'b' })]) {
      expect(await refusal(source, { share: true })).toBe('name_encrypted')
    }
    expect(await refusal(folder(files), { ...ours, share: true }, 'new')).toBe('name_encrypted')
    expect(await refusal(folder(files), ours, 'site:example.com')).toBe('name_encrypted')
    await publish(folder({ a: 'a' }), { share: true }, 'public')
    await expect(publish(folder(files), { ...ours, ...change }, 'public')).rejects.toThrow('Unshare it first')
    await run(names.unshare('public'))
    expect(await publish(folder(files), { ...ours, ...change }, 'public')).toMatchObject(ours)
  })

  it.for([[{}, 'name_encrypted'], [theirs, 'recipients_differ']] as const)(
    'refuses an upload with %o if the name is encrypted while it runs',
    async ([options, code]) => {
      const { publish, refusal, state, run } = await setUp()
      const [started, resumed] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
      async function* entries () {
        started.resolve()
        await resumed.promise
        yield* entriesOf({ a: sealed('late') })
      }
      const late = refusal({ kind: 'folder', entries: entries() }, options)
      await run(started.promise)
      const version = await publish(folder({ a: sealed('a') }), ours)
      resumed.resolve()
      expect([await late, (await state()).versions]).toEqual([code, [version]])
    }
  )

  it('lets nobody undo a concurrent change of recipients without choosing a version', async () => {
    const { publish, refusal, conflict } = await setUp()
    await publish(folder({ a: sealed('a') }), ours)
    const other = await conflict({ a: sealed('b') }, theirs, false)
    for (const options of [ours, theirs]) {
      expect(await refusal(folder({ a: sealed('c') }), options)).toBe('recipients_differ')
    }
    expect(await publish(stored(other))).toMatchObject(theirs)
  })

  it('restores or imports a plaintext version only as history', async () => {
    const { publish, names, run, server, state, cluster } = await setUp()
    const removed = await publish(folder({ a: 'removed' }))
    await cluster.pinnedOn(1, CID.parse(removed.cid))
    const pin = await server.peer.pinGet(CID.parse(removed.cid))
    await run(names.remove('n'))
    const replaced = versionPin({ ...removed, author: 'b', number: 1 })
    const current = versionPin({ ...removed, ...ours, author: 'c', number: 2, seen: { b: 1 } })
    await run(server.peer.pin(current.cid, current))
    await cluster.until(async () => expect(await names.get('n')).toBeDefined())

    const refused = { errorCode: 'name_encrypted' }
    await expect(run(server.peer.pin(pin.cid, pin))).rejects.toMatchObject(refused)
    const importing = server.peer.backup?.pinImport({ pin, size: 0, blocks: each([]) })
    await expect(run(importing ?? expect.unreachable())).rejects.toMatchObject(refused)
    expect(JSON.stringify(await run(collect(editorOf(server).pinRestore([pin.cid]))))).toContain('is encrypted')
    await run(server.peer.pin(replaced.cid, replaced))
    await cluster.until(async () => expect((await state()).versions).toHaveLength(2))
    expect(await state()).toMatchObject({ current: ours, conflicts: [] })
  })

  it('restores no erased plaintext version of an encrypted name from a backup', async () => {
    const { publish, names, run, server, state, cluster } = await setUp()
    const plain = await publish(folder({ a: 'a' }))
    const first = await publish(folder({ a: sealed('a') }), { ...ours, ...change })
    const second = await publish(folder({ a: sealed('b') }), ours)
    await cluster.pinnedOn(1, ...[plain, first, second].map(({ cid }) => CID.parse(cid)))
    const backup = new SimBackup()
    await run(backup.saveName(server.peer, `${versionPrefix}n`))
    for (const { cid } of [plain, first]) await run(names.remove('n', { version: cid }))
    await run(backup.restoreName(server.peer, () => {}))
    await cluster.until(async () => expect((await state()).versions).toEqual([second, first]))
  })

  it('applies the rules to a tab that skips its own check', async () => {
    const { publish, tab, server, run, hasPlaintext } = await setUp()
    await publish(folder({ a: sealed('a') }), ours)
    for (const options of [{}, ours]) {
      const parts = [...await collect(publishParts('n', watched('edit').source, options)), endPart]
      await expect(run(collect((tab.peer as ClusterPeer).context.rpc.stream(server.id, 'Names.Publish', each(parts)))))
        .rejects.toMatchObject({ errorCode: 'name_encrypted' })
    }
    expect(await hasPlaintext()).toBe(false)
  })
})

describe('a merge', () => {
  async function merged (options: PublishOptions, isNewer: boolean) {
    const { publish, conflict, state, rest, server, run } = await setUp()
    await publish(folder({ a: sealed('a') }), ours)
    await conflict({ b: sealed('b') }, options, isNewer)
    const access: Parameters<typeof mergeHeads>[0] = {
      blocksOf: () => async (cid) => await server.connector.blockGet(cid),
      publish: async (open, given) => await rest().calls.publish('n', open(), given),
      canStream: true
    }
    return await run(mergeHeads(access, await state()))
  }

  it('combines encrypted heads without a key', async () => {
    const content = (await added({ a: sealed('a'), b: sealed('b') })).cid.toString()
    expect((await merged(ours, true)).version).toMatchObject({ ...ours, content })
  })

  it.for([true, false])('refuses a head that is encrypted differently (current: %s)', async (isNewer) => {
    await expect(merged({}, isNewer)).rejects.toThrow('is not encrypted')
    await expect(merged(theirs, isNewer)).rejects.toThrow('has other recipients')
  })
})

describe('a client', () => {
  const tokens = {
    'no token': undefined,
    'a token without read': { scopes: ['pin'] },
    'an upload token': { scopes: ['publish'], maxBytes: 1e7 }
  } as const

  it.for([...Object.keys(tokens), 'a tab'])('with %s reads no content that the name would refuse', async (caller) => {
    const { rest, tab, run, publish } = await setUp()
    const forwarded = tabNames(tab.peer as ClusterPeer)
    const api = createLocalApi(tab.peer as ClusterPeer, { routes: nameRoutesFor(() => forwarded) })
    onTestFinished(() => api.close())
    const calls = caller === 'a tab' ? forwarded : rest(tokens[caller as keyof typeof tokens]).calls
    const name = 'users/ann/n'
    await publish(folder({ a: sealed('a') }), ours, name)
    for (const kind of ['folder', 'file', 'edit'] as const) {
      for (const [options, errorCode] of [[{}, 'name_encrypted'], [theirs, 'recipients_differ']] as const) {
        const { source, onRead } = watched(kind)
        await expect(run(calls.publish(name, source, options))).rejects.toMatchObject({ errorCode })
        expect(onRead).not.toHaveBeenCalled()
      }
    }
    const writer = caller === 'a tab' ? nameCalls(new JsonClient({ transport: localTransport(api) })) : calls
    await expect(run(writer.publish(name, watched('folder').source, ours))).rejects.toThrow('binary age format')
    expect((await run(writer.publish(name, folder({ b: sealed('b') }), ours))).version).toMatchObject(ours)
    expect((await run(writer.publish('users/ann/plain', folder({ b: 'b' })))).changed).toBe(true)
    if (caller !== 'no token' && caller !== 'a tab') return
    const folders = { kind: 'edit', entries: each(entriesOf({ empty: null })) } as const
    expect((await run(writer.publish(name, folders))).version).toMatchObject(ours)
  })

  it('in a tab encrypts nothing through a server without Names.Heads, but still publishes plaintext', async () => {
    const { tab, run, publish, cluster } = await setUp()
    const { rpc } = (tab.peer as ClusterPeer).context
    const call = rpc.call.bind(rpc)
    vi.spyOn(rpc, 'call').mockImplementation(async (peer, method, ...others) => {
      if (method === 'Names.Heads') throw new RpcError('no such method', 'server', { errorCode: 'unknown_method' })
      return await call(peer, method, ...others)
    })
    const names = tabNames(tab.peer as ClusterPeer)
    await publish(folder({ a: sealed('a') }), ours)
    await cluster.until(async () => expect(await names.get('n')).toBeDefined())
    const { source, onRead } = watched('folder')
    await expect(run(names.publish('n', source, ours))).rejects.toMatchObject({ errorCode: 'encryption_unsupported' })
    await expect(run(names.publish('n', source))).rejects.toMatchObject({ errorCode: 'name_encrypted' })
    expect(onRead).not.toHaveBeenCalled()
    expect((await run(names.publish('plain', source))).changed).toBe(true)
  })
})
