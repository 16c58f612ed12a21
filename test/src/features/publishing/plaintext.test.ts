/** Tests that plaintext never becomes current in an encrypted name, and that ciphertext never passes for plaintext. */
import { CID } from 'multiformats/cid'
import { describe, expect, it } from 'vitest'
import { scopedCluster } from '../../../../src/api/auth/scoped-cluster.ts'
import type { ClusterPeer } from '../../../../src/cluster/peer.ts'
import { markInMetadata, markMetadata } from '../../../../src/content/versions/encryption-mark.ts'
import type { NameVersion } from '../../../../src/content/versions/names.ts'
import { versionPrefix } from '../../../../src/content/versions/syntax.ts'
import { localSources } from '../../../../src/features/alerts/local-problems.ts'
import type { Pin } from '../../../../src/model/pin/pin.ts'
import { SimBackup } from '../../../chaos/content/workloads/backup.ts'
import { collect } from '../../../contract/values.ts'
import { added, edit, folder, move } from '../../content/versions/versions.ts'
import { editorOf } from '../editing/editing-cluster.ts'
import { change, hidden, hiding, ours, sealed, secret, setUp, stored, theirs, watched } from './encrypted-cluster.ts'

const refused = { errorCode: 'name_encrypted' }
const cidOf = ({ cid }: NameVersion): CID => CID.parse(cid)

describe('a removal', () => {
  async function converted () {
    const tools = await setUp()
    const plain = await tools.publish(folder({ a: 'a' }))
    const first = await tools.publish(folder({ a: sealed('a') }), { ...ours, ...change })
    return { ...tools, plain, first }
  }

  it('of the last encrypted version is refused on every path while plaintext remains', async () => {
    const { server, tab, cluster, names, run, state, first } = await converted()
    await cluster.until(async () => expect(await tab.peer.pinGet(cidOf(first))).toBeDefined())
    const { rpc } = (tab.peer as ClusterPeer).context
    const request = { cid: cidOf(first), pin: [], expected: [], unlessExists: false, keepsMark: false }
    for (
      const remove of [
        async () => await names.remove('n', { version: first.cid }),
        async () => await server.peer.unpin(cidOf(first)),
        async () => await server.peer.unpinPath(`/ipfs/${first.cid}`),
        async () => await tab.peer.unpin(cidOf(first)),
        async () => await rpc.call(server.id, 'Pinset.Change', request)
      ]
    ) await expect(run<unknown>(remove())).rejects.toMatchObject(refused)
    expect((await state()).current).toEqual(first)
  })

  it('of all encrypted versions at once leaves one', async () => {
    const { server, publish, run, state, first, plain } = await converted()
    const versions = [first]
    for (const text of 'bcd') versions.push(await publish(folder({ a: sealed(text) }), ours))
    const results = await run(Promise.allSettled(versions.map(async (each) => await server.peer.unpin(cidOf(each)))))
    expect(results.filter(({ status }) => status === 'rejected')).toMatchObject([{ reason: refused }])
    await run((server.peer as ClusterPeer).context.consensus.log.settled())
    expect((await state()).versions).toMatchObject([ours, plain])
  })

  it('of the whole name works, and so does one that begins with the plaintext', async () => {
    const { server, names, run, conflict, publish, cluster } = await converted()
    await conflict({ b: 'b' }, {}, true)
    expect(await run(names.remove('n'))).toHaveLength(3)
    expect(await names.get('n')).toBeUndefined()
    const again = [await publish(folder({ a: 'a' })), await publish(folder({ a: sealed('a') }), { ...ours, ...change })]
    for (const version of again) await run(server.peer.unpin(cidOf(version)))
    await cluster.until(async () => expect(await names.get('n')).toBeUndefined())
  })
})

describe('plaintext from a server that was apart', () => {
  it('is a conflict although it is newer, and the name stays writable', async () => {
    const { publish, refusal, conflict, state } = await setUp()
    const first = await publish(folder({ a: sealed('a') }), ours)
    const plain = await conflict({ b: 'b' }, {}, true)
    expect(await state()).toMatchObject({ current: first, conflicts: [plain] })
    for (const source of [folder({ c: 'c' }), edit({ c: 'c' }), stored(plain)]) {
      expect(await refusal(source)).toBe('name_encrypted')
    }
    const next = await publish(move('a', 'c'))
    expect(next).toMatchObject({ ...ours, content: (await added({ c: sealed('a') })).cid.toString() })
    expect(await state()).toMatchObject({ current: next, conflicts: [] })
  })

  it('raises an alert with the remedy until it is removed, unlike the history before encryption', async () => {
    const { publish, conflict, server, cluster, run } = await setUp({ replicationGracePeriod: 24_000 })
    const source = localSources(server.peer as ClusterPeer).find(({ name }) => name === 'plaintext')
    const problem = async () => await source?.find({})
    await publish(folder({ a: 'a' }))
    await publish(folder({ a: sealed('a') }), { ...ours, ...change })
    await run(cluster.clock.sleep(5000))
    expect(await problem()).toBeUndefined()
    const plain = await conflict({ b: 'b' }, {}, false)
    const advice = `run "pinswarm pin rm ${plain.cid}", and then "pinswarm pin erase ${plain.cid}"`
    await cluster.until(async () => expect(await problem()).toContain(advice))
    await publish(folder({ a: sealed('b') }), ours)
    expect(await problem()).toContain(advice)
    await run(server.peer.unpin(cidOf(plain)))
    await cluster.until(async () => expect(await problem()).toBeUndefined())
  })

  it('does not take the place of the encrypted version in a restore', async () => {
    const { publish, conflict, server, cluster, run, names, state } = await setUp()
    const first = await publish(folder({ a: sealed('a') }), ours)
    await conflict({ b: 'b' }, {}, true)
    await cluster.pinnedOn(1, cidOf(first))
    const backup = new SimBackup()
    await run(backup.saveName(server.peer, `${versionPrefix}n`))
    await run(names.remove('n'))
    await run(backup.restoreName(server.peer, () => {}))
    await cluster.until(async () => expect((await state()).versions).toEqual([first]))
  })
})

describe('content from an encrypted version', () => {
  const files = { [hidden('top/a')]: sealed('a') }
  const markOf = ({ metadata }: Pin) => markInMetadata(metadata)

  it('keeps its keys under another name', async () => {
    const { publish, refusal, server, run } = await setUp()
    const { cid, content } = await publish(folder(files), hiding)
    const inner = `/ipfs/${cid}/content/${hidden('top')}`
    const pin = await run(server.peer.pinPath(inner))
    const paths = [content, `/ipfs/${cid}/content`, inner, `${content}/${hidden('top/a')}`, pin.cid.toString()]
    for (const [at, path] of paths.entries()) {
      expect(await publish({ kind: 'path', path }, {}, `copy ${at}`)).toMatchObject(hiding)
    }
    await publish(folder({ a: 'a' }), {}, 'plain')
    const source = stored({ content })
    expect(await refusal(source, {}, 'plain')).toBe('recipients_differ')
    expect(await refusal(source, theirs, 'new')).toBe('recipients_differ')
    expect(await refusal(source, { share: true }, 'new')).toBe('name_encrypted')
    expect(await refusal(stored({ content: cid }), {}, 'new')).toBe('names_hidden')
  })

  it('is not taken on trust from a marked pin', async () => {
    const { publish, refusal, server, run } = await setUp()
    const { content } = await publish(folder({ a: secret }))
    await run(server.peer.pin(CID.parse(content), { metadata: markMetadata(ours) }))
    expect(await refusal(stored({ content }), {}, 'new')).toBe('name_encrypted')
  })

  it('is marked as a pin, whatever options change later', async () => {
    const { publish, server: { peer }, server, run, names } = await setUp()
    const version = await publish(folder(files), hiding)
    const content = CID.parse(version.content)
    expect(markOf(await run(peer.pin(content)))).toEqual(hiding)
    const inner = await run(peer.pinPath(`/ipfs/${version.cid}/content/${hidden('top')}`))
    expect(markOf(inner)).toEqual(hiding)
    expect(markOf(await run(peer.pinPath(`/ipfs/${version.cid}/record.json`)))).toBeUndefined()
    await run(names.remove('n'))
    expect(markOf(await run(peer.pin(inner.cid, { name: 'other', metadata: { a: 'b' } })))).toEqual(hiding)
    const [edited] = await run(collect(editorOf(server).pinSet([inner.cid], { metadata: { a: null } })))
    expect(edited?.pin?.metadata).toEqual(markMetadata(hiding))
    expect(markOf(await run(peer.pinPath(`/ipfs/${inner.cid}/${hidden('a')}`)))).toEqual(hiding)
  })

  it('gives its mark to the new pin of an update, and not to other content', async () => {
    const { publish, server: { peer }, run } = await setUp()
    const contents = [await publish(folder(files), hiding), await publish(folder({ a: 'a' }), {}, 'plain')]
    const [encrypted, plain] = contents.map(({ content }) => CID.parse(content)) as [CID, CID]
    await run(peer.pin(plain))
    expect(markOf(await run(peer.pin(encrypted, { pinUpdate: plain })))).toEqual(hiding)
    for (const caller of [peer, scopedCluster(peer, { owner: 'ann', scopes: ['pin', 'read'] })]) {
      expect(markOf(await run(caller.pin(plain, { pinUpdate: encrypted })))).toBeUndefined()
    }
  })

  it('does not include the empty folder', async () => {
    const { publish, server, run } = await setUp()
    const empty = await publish(folder({}), ours)
    expect(markOf(await run(server.peer.pin(CID.parse(empty.content))))).toBeUndefined()
    expect((await publish(stored(empty), {}, 'plain')).recipientsHash).toBeUndefined()
  })

  it('is marked when a restore makes it a separate pin, and is otherwise restored with its keys', async () => {
    const { publish, server, cluster, run, names, state } = await setUp()
    const version = await publish(folder(files), hiding)
    await cluster.pinnedOn(1, cidOf(version))
    const backup = new SimBackup()
    await run(backup.saveName(server.peer, `${versionPrefix}n`))
    await run(names.remove('n'))
    await run(backup.restoreName(server.peer, () => {}))
    await cluster.until(async () => expect((await state()).current).toEqual(version))
    await run(names.remove('n'))
    const plain = await publish(folder({ a: 'a' }))
    await run(backup.restoreName(server.peer, () => {}, true))
    await cluster.until(async () =>
      expect(markOf(await server.peer.pinGet(CID.parse(version.content)))).toEqual(hiding)
    )
    expect((await state()).versions).toEqual([plain])
  })
})

describe('an upload token that requires encryption', () => {
  const grant = { scopes: ['publish'], maxBytes: 1e7, requiresEncryption: true } as const

  it('is refused before it sends plaintext, and also if it skips that check', async () => {
    const { rest, run, server, hasPlaintext } = await setUp()
    const { names } = scopedCluster(server.peer, { owner: 'ann', ...grant })
    for (const caller of [rest(grant).calls, names ?? expect.unreachable()]) {
      for (const kind of ['folder', 'file', 'edit'] as const) {
        const { source, onRead } = watched(kind)
        await expect(run(caller.publish('users/ann/n', source))).rejects.toThrow('this token accepts no plaintext')
        expect(onRead).not.toHaveBeenCalled()
      }
      await expect(run(caller.publish('users/ann/n', watched('folder').source, ours))).rejects.toMatchObject(refused)
    }
    expect(await hasPlaintext()).toBe(false)
  })

  it('can only encrypt or remove its plaintext names, and edits encrypted ones without a key', async () => {
    const { rest, run, publish } = await setUp()
    const [{ calls }, name] = [rest(grant), 'users/ann/n']
    await publish(folder({ a: 'a' }), {}, name)
    await expect(run(calls.publish(name, move('a', 'b')))).rejects.toThrow('--change-recipients')
    await run(calls.publish(name, folder({ a: sealed('a') }), { ...ours, ...change }))
    expect((await run(calls.publish(name, move('a', 'b')))).version).toMatchObject(ours)
    expect(await run(calls.remove(name))).toHaveLength(3)
  })
})
