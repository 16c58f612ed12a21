/** Tests `encryption` and `decryption` of the names calls, with an upload token and in a tab. */
import { CID } from 'multiformats/cid'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { DecryptionError, decryptionWith, encryptionTo, generateKey } from '../../../../src/age.ts'
import { createApi, createLocalApi } from '../../../../src/api/api.ts'
import { loginWith } from '../../../../src/api/auth/auth.ts'
import { tokenGate } from '../../../../src/api/auth/token-gate.ts'
import { newToken } from '../../../../src/api/auth/tokens.ts'
import { ClusterClient, localTransport, type Transport } from '../../../../src/api/client.ts'
import { blobOf } from '../../../../src/api/client/media/blobs.ts'
import { nameClient } from '../../../../src/api/client/name-client/name-client.ts'
import { nameRoutes, nameRoutesFor } from '../../../../src/api/routes/names.ts'
import type { ClusterPeer } from '../../../../src/cluster/peer.ts'
import { ageHeader } from '../../../../src/content/encryption/cipher.ts'
import type { Names } from '../../../../src/content/versions/names.ts'
import { tabNames } from '../../../../web/features/publishing/tab-names.ts'
import { each } from '../../../contract/ipfs-connector.ts'
import { EditingCluster } from '../../features/editing/editing-cluster.ts'

const name = 'users/ana/notes'
const secret = 'the combination of the safe'
const bytesOf = (text: string): Uint8Array => new TextEncoder().encode(text)
const file = (path: string, text: string) => ({ kind: 'file', path, content: new Blob([text]) } as const)

const [key, otherKey] = [await generateKey(), await generateKey()]
const [encryption, decryption] = [await encryptionTo([key.recipient]), await decryptionWith([key.identity])]

type Caller = 'token' | 'token in a browser' | 'tab'

async function setUp (caller: Caller) {
  const cluster = new EditingCluster()
  const server = cluster.create()
  const tab = caller !== 'tab' ? undefined : cluster.create({
    components: { pinEditor: undefined },
    lightPeer: { keepEverywhere: false },
    fetch: async (cid) => await server.connector.blockGet(cid)
  }).peer as ClusterPeer
  await cluster.start()
  const { token, record } = await newToken({ owner: 'ana', scopes: ['publish'], maxBytes: 3_000_000 }, 0)
  const forwarded = tab && tabNames(tab)
  const api = tab === undefined || forwarded === undefined
    ? createApi(server.peer, {
      login: loginWith({ root: 'password' }),
      tokens: tokenGate({ find: async () => record }),
      routes: nameRoutes
    })
    : createLocalApi(tab, { routes: nameRoutesFor(() => forwarded) })
  onTestFinished(() => api.close())

  /** Everything that has left the client, with one entry for each request. */
  const sent: Array<{ readonly text: string, readonly body?: Blob | undefined, readonly isStream: boolean }> = []
  const transport: Transport = async (request) => {
    const given = request.body
    const isStream = typeof given === 'object' && !(given instanceof Blob)
    const body = isStream ? await blobOf(given) : given === undefined ? undefined : new Blob([given])
    sent.push({ text: `${request.url} ${JSON.stringify(request.headers)} ${await body?.text()}`, body, isStream })
    return await localTransport(api)({ ...request, body })
  }
  const names = nameClient(new ClusterClient({ transport, ...tab === undefined && { credentials: { token } } }), {
    clock: cluster.clock,
    readsByName: tab === undefined,
    needsBlobs: caller === 'token in a browser'
  })
  return { names, sent, server, run: cluster.run.bind(cluster) }
}

describe.each<Caller>(['token', 'token in a browser', 'tab'])('%s', (caller) => {
  it('encrypts every form of content, and sends neither plaintext nor a key', async () => {
    const { names, sent, run } = await setUp(caller)
    const large = secret.repeat(10_000)
    const contents = [
      ['', ''],
      [secret, secret],
      [bytesOf(large), large],
      [new Blob([large]).stream(), large],
      [[{ kind: 'file', path: 'a', content: bytesOf(secret), source: `https://files.invalid/${secret}` }], secret, 'a'],
      [[{ kind: 'file', path: 'a/b', content: each([secret, secret]) }], secret + secret, 'a/b'],
      [each([{ kind: 'directory', path: 'empty' } as const, file('z', secret)]), secret, 'z']
    ] as const
    for (const [content, text, path] of contents) {
      const { version } = await run(names.publish(name, content, { encryption }))
      expect(version.recipientsHash).toBe(encryption.recipientsHash)
      expect(await (await names.read(version, { path, decryption })).text()).toBe(text)
    }
    const traffic = sent.map(({ text }) => text).join()
    expect(traffic.split(ageHeader)).toHaveLength(contents.length + 1)
    for (const hidden of ['combination', key.identity]) expect(traffic).not.toContain(hidden)
  })

  it('encrypts each attempt of an update, and only the files that an edit adds', async () => {
    const { names, sent, run } = await setUp(caller)
    await run(names.publish(name, [file('count', '1'), file('kept', secret), file('old', '')], { encryption }))
    let attempts = 0
    const { version } = await run(names.update(name, async ([head]) => {
      if (++attempts === 1) await names.publish(name, { kind: 'edit', remove: ['old'] })
      const count = Number(head && await (await names.read(head, { path: 'count', decryption })).text())
      return { kind: 'edit', entries: [file('count', String(count + 1))] }
    }, { encryption }))
    const read = async (path: string) => await (await names.read(version, { path, decryption })).text()
    expect([attempts, await read('count'), await read('kept')]).toEqual([2, '2', secret])
    expect(sent.findLast(({ body }) => body !== undefined)?.text.split(ageHeader)).toHaveLength(2)
  })

  it('sends nothing to an encrypted name without its recipients, until they are changed', async () => {
    const { names, server, run } = await setUp(caller)
    await run(names.publish(name, 'first', { encryption }))
    const other = await encryptionTo([otherKey.recipient])
    const onServer = vi.spyOn(server.peer.names as Names, 'publish')
    await expect(run(names.publish(name, secret))).rejects.toMatchObject({ errorCode: 'name_encrypted' })
    await expect(run(names.update(name, () => secret))).rejects.toMatchObject({ errorCode: 'name_encrypted' })
    await expect(run(names.update(name, () => secret, { encryption: other })))
      .rejects.toMatchObject({ errorCode: 'recipients_differ' })
    expect(onServer).not.toHaveBeenCalled()
    const { version } = await run(names.publish(name, secret, { encryption: other, changeRecipients: true }))
    await expect(names.read(version, { decryption })).rejects.toMatchObject({ reason: 'other_key' })
    expect(onServer).toHaveBeenCalledOnce()
  })

  it('reports progress up to the exact size of the request', async () => {
    const { names, sent, run } = await setUp(caller)
    const onUpload = vi.fn<(bytes: number, total?: number) => void>()
    const files = [0, 1, 65_535, 65_536, 65_537, 131_072].map((size) => file(String(size), 'x'.repeat(size)))
    await run(names.publish(name, files, { encryption, onUpload }))
    const size = sent.findLast(({ body }) => body !== undefined)?.body?.size
    expect(new Set(onUpload.mock.calls.map(([, total]) => total))).toEqual(new Set([size]))
    expect([onUpload.mock.calls.length > 5, onUpload.mock.lastCall?.[0]]).toEqual([true, size])
  })

  it('publishes nothing if a stream or a file fails', async () => {
    const { names, run } = await setUp(caller)
    const failure = new Error('the camera was unplugged')
    async function* failing (): AsyncGenerator<Uint8Array> {
      yield new Uint8Array(100_000)
      throw failure
    }
    await expect(run(names.update(name, failing, { encryption }))).rejects.toBe(failure)
    const removed = new File(['text'], 'removed.txt')
    removed.stream = removed.slice = () => expect.unreachable('the file was not found')
    await expect(run(names.update(name, () => removed, { encryption }))).rejects.toThrow('could not read removed.txt')
    expect(await names.get(name)).toBeUndefined()
  })
})

it.each([['token', true], ['token in a browser', false]] as const)('%s streams: %s', async (caller, isStream) => {
  const { names, sent, run } = await setUp(caller)
  await run(names.publish(name, secret, { encryption }))
  expect(sent.filter(({ body }) => body !== undefined)).toMatchObject([{ isStream }])
})

it('declares the size, so that an upload beyond the quota uses none of the daily bytes', async () => {
  const { names, run } = await setUp('token')
  for (let attempt = 0; attempt < 3; attempt++) {
    await expect(run(names.publish(name, new Uint8Array(3_000_000), { encryption })))
      .rejects.toMatchObject({ errorCode: 'quota_exceeded' })
  }
  expect(await run(names.publish(name, secret, { encryption }))).toMatchObject({ changed: true })
})

it('returns ciphertext only on request, and never plaintext in place of an encrypted file', async () => {
  const { names, run } = await setUp('token')
  const { version } = await run(names.publish(`${name}.png`, secret, { encryption }))
  for (const given of [version, { cid: version.cid, name: version.name }]) {
    await expect(names.read(given)).rejects.toMatchObject({ errorCode: 'name_encrypted' })
  }
  const ciphertext = await names.read(version, { ciphertext: true })
  expect([ciphertext.type, (await names.read(version, { decryption })).type])
    .toEqual(['application/octet-stream', 'image/png'])

  // An application can still store age files of its own under a name that is not encrypted.
  const stored = async (content: Blob | string) => (await run(names.publish(name, content))).version
  expect((await names.read(await stored(ciphertext))).size).toBe(ciphertext.size)
  await expect(names.read(await stored(ciphertext.slice(0, -1)), { decryption })).rejects.toThrow(DecryptionError)
  await expect(names.read(await stored(secret), { decryption })).rejects.toMatchObject({ reason: 'not_age' })
})

it('refuses options that cannot have their effect, before any request', async () => {
  const { names, sent } = await setUp('token')
  const version = { cid: 'bafkqaaa', name }
  for (const wrong of [null, key.recipient, [key.recipient], encryptionTo([key.recipient])] as never[]) {
    await expect(names.publish(name, secret, { encryption: wrong })).rejects.toThrow('await encryptionTo')
    await expect(names.read(version, { decryption: wrong })).rejects.toThrow('await decryptionWith')
  }
  await expect(names.publish(name, CID.parse(version.cid), { encryption })).rejects.toThrow('cannot be encrypted')
  await expect(names.read(version, { decryption, ciphertext: true })).rejects.toThrow('not both')
  expect(sent).toEqual([])
})
