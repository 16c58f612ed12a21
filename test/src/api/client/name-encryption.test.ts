/** Tests `encryption`, `decryption` and `nameCipher` of the names calls, with an upload token and in a tab. */
import { CID } from 'multiformats/cid'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import {
  createNameCipher,
  DecryptionError,
  decryptionWith,
  encryptionTo,
  generateKey,
  openNameCipher
} from '../../../../src/age.ts'
import { createApi, createLocalApi } from '../../../../src/api/api.ts'
import { loginWith } from '../../../../src/api/auth/auth.ts'
import { tokenGate } from '../../../../src/api/auth/token-gate.ts'
import { newToken } from '../../../../src/api/auth/tokens.ts'
import { ClusterClient, localTransport, type Transport } from '../../../../src/api/client.ts'
import { blobOf } from '../../../../src/api/client/media/blobs.ts'
import { nameClient } from '../../../../src/api/client/name-client/name-client.ts'
import { nameRoutes, nameRoutesFor } from '../../../../src/api/routes/names.ts'
import { toArray } from '../../../../src/base/async/to-array.ts'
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

  it('writes, lists and reads hidden file names by their plain paths, and sends none of them', async () => {
    const { names, sent, server, run } = await setUp(caller)
    const files = [file('medical/referral.pdf', secret), file('medical/診断.txt', 'two'), file('divorce', '')]
    const first = await run(names.publish(name, files, { encryption, nameCipher: await createNameCipher(encryption) }))
    const nameCipher = await openNameCipher(first.version.nameKey ?? expect.unreachable(), decryption)
    const move = [{ from: 'divorce', to: 'medical/custody' }]
    await run(names.publish(name, { kind: 'edit', move }, { nameCipher }))
    const entries = [new File(['three'], 'biopsy')]
    const { version } = await run(names.update(name, () => ({ kind: 'edit', entries }), { encryption, nameCipher }))
    const read = async (path: string) => await names.read(version, { path, decryption, nameCipher })
    const ls = async (path = '') =>
      (await toArray(names.ls(version, { path, nameCipher }))).map((entry) => entry.name).toSorted()
    const referral = await read('medical/referral.pdf')
    expect([await referral.text(), referral.type]).toEqual([secret, 'application/pdf'])
    const { length } = sent
    expect(await (await read('medical/診断.txt')).text()).toBe('two')
    expect(sent, 'a folder is listed once').toHaveLength(length + 1)
    expect([await ls(), await ls('medical')]).toEqual([['biopsy', 'medical'], ['custody', 'referral.pdf', '診断.txt']])
    await expect(ls('biopsy')).rejects.toThrow('biopsy is a file')
    await expect(read('medical/biopsy')).rejects.toThrow('biopsy')
    await expect(read('medical/relapse')).rejects.toMatchObject({
      errorCode: 'path_not_found',
      message: expect.stringContaining('medical/relapse')
    })

    const keyless = [
      () => names.publish(name, files, { encryption }),
      () => names.publish(name, { kind: 'edit', remove: ['biopsy'] }),
      () => names.update(name, () => ({ kind: 'edit', move })),
      () => names.update(name, () => ({ kind: 'edit', entries }), { encryption }),
      () => names.read(version, { path: 'biopsy', decryption }),
      () => names.read({ cid: version.cid, name }, { path: 'biopsy', ciphertext: true }),
      () => toArray(names.ls(version))
    ]
    const onServer = vi.spyOn(server.peer.names as Names, 'publish')
    const beforeKeyless = sent.length
    for (const call of keyless) await expect(run<unknown>(call())).rejects.toMatchObject({ errorCode: 'names_hidden' })
    expect(onServer).not.toHaveBeenCalled()
    // The API of a tab is inside the browser, and refuses a change before it contacts a server.
    const traffic = sent.slice(0, caller === 'tab' ? beforeKeyless : undefined).map(({ text }) => text).join()
    expect(traffic).not.toMatch(/medical|referral|divorce|custody|biopsy|relapse|診|%E8%A8%BA/)
    // A writer may have chosen the key, so a missing path is not sent in any form.
    expect(traffic).not.toContain(nameCipher.encrypt('relapse'))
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

it('refuses a cipher that does not fit the version, and a file name that leaves its folder', async () => {
  const { names, sent, run } = await setUp('token')
  const [nameCipher, other] = [await createNameCipher(encryption), await createNameCipher(encryption)]
  await expect(names.publish(name, secret, { nameCipher })).rejects.toThrow('Pass `encryption` too')
  await expect(names.publish(name, secret, { encryption, nameCipher: Promise.resolve(nameCipher) as never }))
    .rejects.toThrow('awaited result')
  expect(sent).toEqual([])

  const visible = (await run(names.publish(name, [file('a', ''), file('b', '')], { encryption }))).version
  expect(await toArray(names.ls(visible))).toMatchObject([{ name: 'a' }, { name: 'b' }])
  const escaping = { ...nameCipher, encrypt: (text: string) => nameCipher.encrypt(`../${text}`) }
  const options = { encryption, nameCipher: escaping, changeRecipients: true }
  const hidden = (await run(names.publish(name, [file('a', ''), file('b', '')], options))).version
  await expect(toArray(names.ls(hidden, { nameCipher }))).rejects.toThrow('invalid directory entry name')
  for (const version of [visible, hidden]) {
    await expect(names.read(version, { path: 'a', decryption, nameCipher: other }))
      .rejects.toMatchObject({ errorCode: 'recipients_differ' })
  }
})

it('neither reveals hidden file names nor keeps their key when the recipients change', async () => {
  const { names, sent, run } = await setUp('token')
  const [nameCipher, files] = [await createNameCipher(encryption), [file('biopsy', ''), file('custody', '')]]
  await run(names.publish(name, files, { encryption, nameCipher }))
  const change = { encryption: await encryptionTo([otherKey.recipient]), changeRecipients: true }
  await expect(run(names.publish(name, files, change))).rejects.toMatchObject({ errorCode: 'names_hidden' })
  await expect(run(names.publish(name, files, { ...change, nameCipher }))).rejects.toThrow('needs a new key')
  expect(sent.map(({ text }) => text).join()).not.toContain('biopsy')
  expect((await run(names.publish(name, files, { ...change, replacesNameKey: true }))).version.nameKey).toBeUndefined()
})
