/** Tests uploads that name the leaves of a predecessor or of an unfinished upload, instead of sending them. */
import * as fc from 'fast-check'
import { equals } from 'multiformats/bytes'
import { CID } from 'multiformats/cid'
import * as raw from 'multiformats/codecs/raw'
import { describe, expect, it } from 'vitest'
import { decryptionWith, encryptionTo, generateKey } from '../../../../src/age.ts'
import { createApi, createLocalApi } from '../../../../src/api/api.ts'
import { scopedCluster } from '../../../../src/api/auth/scoped-cluster.ts'
import type { Grant } from '../../../../src/api/auth/tokens.ts'
import { ClusterClient, localTransport, type Transport } from '../../../../src/api/client.ts'
import { nameClient } from '../../../../src/api/client/name-client/name-client.ts'
import { hashPart } from '../../../../src/api/client/sparse/sparse-content.ts'
import { nameRoutes, nameRoutesFor } from '../../../../src/api/routes/names.ts'
import { concat } from '../../../../src/base/encoding/bytes.ts'
import { MemoryStore } from '../../../../src/base/store/memory.ts'
import type { ClusterPeer } from '../../../../src/cluster/peer.ts'
import { denialTarget } from '../../../../src/cluster/withdrawals/denials.ts'
import { blockOf } from '../../../../src/content/versions/record.ts'
import { unfinishedPrefix, UploadRecords } from '../../../../src/features/publishing/unfinished/upload-records.ts'
import { denialHashOf } from '../../../../src/model/blocks/denial.ts'
import { tabNames } from '../../../../web/features/publishing/tab-names.ts'
import { collect } from '../../../contract/values.ts'
import { setUp as setUpCluster } from './encrypted-cluster.ts'
import { mib, noise, Wire } from './wire.ts'

const [size, leaf] = [4 * mib, 256 * 1024]
const original = noise(size)
const changed = original.with(2 * mib, (original[2 * mib] ?? 0) ^ 1)
const fileAt = (path: string, content: Uint8Array) => ({ kind: 'file', path, content }) as const
const leafOf = (bytes: Uint8Array, index = 0): CID =>
  blockOf(raw.code, bytes.subarray(index * leaf, (index + 1) * leaf)).cid
const user: Partial<Grant> = { scopes: ['publish'], maxBytes: 6 * mib }

async function setUp () {
  const store = new MemoryStore()
  const { cluster, server, tab, run } = await setUpCluster({ store })
  const { context } = server.peer as ClusterPeer
  function connect (next: Transport, needsBlobs = false) {
    const wire = new Wire(next)
    const names = nameClient(new ClusterClient({ transport: wire.transport }), { clock: cluster.clock, needsBlobs })
    const publish = async (...args: Parameters<typeof names.publish>) => {
      wire.take()
      const { version } = await run(names.publish(...args))
      await cluster.pinnedOn(1, CID.parse(version.cid))
      return { ...version, sent: wire.take() }
    }
    /** Sends an upload that is cut after `bytes`. */
    const cut = async (bytes: number, ...args: Parameters<typeof names.publish>): Promise<void> => {
      wire.cutAt = bytes
      await expect(run(names.publish(...args))).rejects.toThrow()
    }
    /** Sends a file that names one block. */
    const naming = async (
      name: string,
      kind: 'earlier' | 'kept',
      cid: CID,
      as: 'file' | 'folder' | 'edit' = 'file'
    ) => {
      const entries = [{ ...fileAt('a', hashPart(kind, cid.multihash.digest)), isSparse: true }]
      return await run(names.publish(name, { kind: as as 'edit', entries })).then(
        () => 'accepted',
        (error) => error.errorCode
      )
    }
    return { wire, names, publish, cut, naming }
  }
  const as = (token?: Partial<Grant>) =>
    connect(localTransport(createApi(
      token ? scopedCluster(server.peer, { owner: 'ann', scopes: ['pin', 'read'], ...token }) : server.peer,
      { routes: nameRoutes }
    )))
  const asTab = () => {
    const forwarded = tabNames(tab.peer as ClusterPeer)
    return connect(
      localTransport(createLocalApi(tab.peer as ClusterPeer, { routes: nameRoutesFor(() => forwarded) })),
      true
    )
  }
  const deny = async (cid: CID) => await run(context.withdrawals.withdraw([denialTarget([denialHashOf(cid)], '')]))
  const keptBytes = async (): Promise<number> =>
    (await new UploadRecords({ ...context, store }).load(unfinishedPrefix))
      .reduce((sum, { bytes }) => sum + bytes, 0)
  return { cluster, server, run, as, asTab, connect, deny, keptBytes, admin: as() }
}

describe('a changed file', () => {
  it.each(['size-262144', 'buzhash'] as const)('gets the CID of a full upload with %s', async (chunker) => {
    const { admin: { publish } } = await setUp()
    const edits = fc.record({
      at: fc.nat(mib),
      removed: fc.nat(2 * leaf),
      added: fc.nat(2 * leaf),
      isDated: fc.boolean()
    })
    await fc.assert(
      fc.asyncProperty(edits, async ({ at, removed, added, isDated }) => {
        const before = original.subarray(0, mib)
        const after = concat([before.subarray(0, at), noise(added, 1), before.subarray(at + removed)])
        const [entry, options] = [{ ...fileAt('a', after), mtimeNs: 5n }, { chunker, preserveMtime: isDated }]
        await publish('n', [fileAt('a', before)], { chunker })
        const { content } = await publish('n', { kind: 'edit', entries: [entry] }, options)
        expect((await publish('other', [entry], options)).content).toBe(content)
      }),
      { seed: 131, numRuns: 8, examples: [[{ at: leaf, removed: mib, added: 0, isDated: true }]] }
    )
  })

  it.each(['admin', 'upload token', 'tab'])(
    'costs a client of the kind %s one leaf, unless it asks for all',
    async (kind) => {
      const { as, asTab } = await setUp()
      const { publish } = kind === 'tab' ? asTab() : as(kind === 'admin' ? undefined : { ...user, maxBytes: 20 * mib })
      await publish('users/ann/n', original)
      const { sent, content } = await publish('users/ann/n', new Blob([changed]))
      expect(sent).toBeLessThan(leaf + 4096)
      const full = await publish('users/ann/n', changed, { full: true })
      expect([full.content, full.sent > size]).toEqual([content, true])
    }
  )

  it('keeps the chunker of its name, and finds its predecessor in a moved folder', async () => {
    const { admin: { publish } } = await setUp()
    await publish('n', [fileAt('old/a', original)], { chunker: 'buzhash' })
    const entries = [fileAt('new/a', concat([noise(7), original]))]
    const edit = { kind: 'edit', remove: ['old/a'], move: [{ from: 'old', to: 'new' }], entries } as const
    const { sent, chunker } = await publish('n', edit)
    expect([chunker, sent < 2 * leaf + 4096]).toEqual(['buzhash', true])
  })

  it('is sent in full by a token that cannot read, and to an earlier release', async () => {
    const { as, admin, connect, server } = await setUp()
    await admin.publish('n', original)
    const writer = as({ scopes: ['pin'] })
    expect(await writer.naming('n', 'earlier', leafOf(original))).toBe('forbidden')
    expect((await writer.publish('n', changed)).sent).toBeGreaterThan(size)
    const routes = nameRoutes.filter(([, path]) => !path.endsWith('/leaves'))
    const older = connect(localTransport(createApi(server.peer, { routes })))
    expect((await older.publish('n', original)).sent).toBeGreaterThan(size)
  })

  it('can name no block of another file, another name or an earlier version', async () => {
    const { admin: { publish, naming } } = await setUp()
    const [old, sibling, foreign] = [1, 2, 3].map((seed) => noise(mib, seed)) as [Uint8Array, Uint8Array, Uint8Array]
    await publish('other', [fileAt('a', foreign)])
    await publish('n', [fileAt('a', old)])
    await publish('n', [fileAt('a', original), fileAt('b', sibling)])
    for (const bytes of [old, sibling, foreign, noise(mib, 4)]) {
      for (const kind of ['earlier', 'kept'] as const) {
        expect(await naming('n', kind, leafOf(bytes), 'edit')).toBe('leaves_missing')
      }
    }
    expect(await naming('n', 'earlier', leafOf(original), 'folder')).toBe('leaves_missing')
    expect(await naming('n', 'earlier', leafOf(original), 'edit')).toBe('accepted')
  })

  it('can name no leaf that is denied, or that belongs to a denied file', async () => {
    const { admin: { publish, naming }, deny } = await setUp()
    const { content } = await publish('n', original)
    await deny(leafOf(original, 1))
    expect(await naming('n', 'earlier', leafOf(original, 1))).toBe('content_denied')
    await deny(CID.parse(content))
    expect(await naming('n', 'earlier', leafOf(original))).toBe('leaves_missing')
  })
})

describe('an interrupted upload', () => {
  it.each(['admin', 'upload token', 'tab'])(
    'continues for a client of the kind %s, also after a second cut',
    async (kind) => {
      const { as, asTab, admin, keptBytes } = await setUp()
      const { publish, cut } = kind === 'tab' ? asTab() : as(kind === 'admin' ? undefined : user)
      await cut(2 * mib, 'users/ann/n', original)
      await cut(1.5 * mib, 'users/ann/n', original)
      const { sent, content } = await publish('users/ann/n', new Blob([original]))
      expect(sent).toBeLessThan(kind === 'tab' ? 2 * mib : mib + 4096)
      expect([content, await keptBytes()]).toEqual([(await admin.publish('other', original)).content, 0])
    }
  )

  it('offers its blocks only to its own caller, for the same name and the same checks', async () => {
    const { as } = await setUp()
    const ann = as({ scopes: ['pin', 'read', 'share'] })
    await ann.cut(3 * mib, 'n', original)
    for (const other of [as(), as({ owner: 'ben' }), as({ scopes: ['pin'] })]) {
      expect(await other.naming('n', 'kept', leafOf(original))).toBe('leaves_missing')
    }
    expect(await ann.naming('other', 'kept', leafOf(original))).toBe('leaves_missing')
    expect((await ann.publish('n', original, { share: true })).sent).toBeGreaterThan(size)
  })

  it('sends the blocks again that the holder has lost', async () => {
    const { admin: { publish, cut, names }, server, run } = await setUp()
    await cut(3 * mib, 'n', original)
    await run(collect(server.connector.repoGc()))
    expect(await server.connector.blockGetLocal(leafOf(original))).toBeUndefined()
    const version = await publish('n', original)
    expect(version.sent).toBeLessThan(size + mib)
    expect(equals(await (await names.read(version)).bytes(), original)).toBe(true)
  })

  it.each(['a day', 'a cancellation', 'a refusal', 'a denial', 'an erasure', 'the removal of the name'])(
    'is dropped after %s',
    async (event) => {
      const { admin: { cut, wire, publish, names }, cluster, server, run, deny, keptBytes } = await setUp()
      const other = await publish('other', 'text')
      await cut(2 * mib, 'n', original)
      expect(await keptBytes()).toBeGreaterThan(mib)
      const stop = new AbortController()
      if (event === 'a day') await cluster.clock.advance(25 * 3_600_000)
      else if (event === 'a denial') await deny(leafOf(noise(1)))
      else if (event === 'the removal of the name') await run(names.remove('n')).catch(() => {})
      else if (event === 'an erasure') {
        await run(names.remove('other'))
        await run(collect(server.peer.pinErase?.([CID.parse(other.cid)]) ?? expect.unreachable()))
      } else if (event === 'a refusal') {
        await expect(publish('n', [fileAt('a', changed), fileAt('a/b', noise(1))])).rejects.toThrow('not a folder')
      } else {
        wire.onCut = () => stop.abort()
        await cut(mib, 'n', original, { signal: stop.signal })
      }
      expect(await keptBytes()).toBe(0)
    }
  )

  it('gives its share of the quota to any other upload', async () => {
    const { as, keptBytes } = await setUp()
    const { publish, cut } = as(user)
    await cut(3 * mib, 'users/ann/cut', original)
    await publish('users/ann/small', noise(mib, 1))
    expect(await keptBytes()).toBeGreaterThan(2 * mib)
    await publish('users/ann/large', noise(4 * mib, 2))
    expect(await keptBytes()).toBe(0)
  })

  it.each(['library', 'tab'])(
    'keeps finished encrypted files for the same plaintext and keys, in a %s',
    async (kind) => {
      const { admin, asTab } = await setUp()
      const { publish, cut } = kind === 'tab' ? asTab() : admin
      const [key, other] = [await generateKey(), await generateKey()]
      const encryption = await encryptionTo([key.recipient])
      const files = (first: number) => [first, 2, 3].map((seed, at) => fileAt(`${at}`, noise(mib, seed)))
      await cut(2.9 * mib, 'n', files(1), { encryption })
      const version = await publish('n', files(4), { encryption })
      expect(Math.round(version.sent / mib)).toBe(2)
      const decryption = await decryptionWith([key.identity])
      for (const { path, content } of files(4)) {
        expect(equals(await (await admin.names.read(version, { path, decryption })).bytes(), content)).toBe(
          true
        )
      }
      await cut(2.9 * mib, 'again', files(1), { encryption })
      const { sent } = await publish('again', files(1), { encryption: await encryptionTo([other.recipient]) })
      expect(sent).toBeGreaterThan(3 * mib)
    }
  )
})
