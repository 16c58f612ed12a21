/** A server and a tab, with helpers for the tests of encrypted names. */
import { base32 } from 'multiformats/bases/base32'
import type { CID } from 'multiformats/cid'
import { expect, vi } from 'vitest'
import { createApi } from '../../../../src/api/api.ts'
import { scopedCluster } from '../../../../src/api/auth/scoped-cluster.ts'
import type { Grant } from '../../../../src/api/auth/tokens.ts'
import { JsonClient, localTransport, type Transport } from '../../../../src/api/client.ts'
import { nameCalls } from '../../../../src/api/client/names.ts'
import { nameRoutes } from '../../../../src/api/routes/names.ts'
import type { RestRoute } from '../../../../src/api/routes/route.ts'
import type { ClusterPeer } from '../../../../src/cluster/peer.ts'
import { ageHeader, hashRecipients } from '../../../../src/content/encryption/cipher.ts'
import { paddedBytes, tagBytes } from '../../../../src/content/encryption/hidden-names.ts'
import type { Names, NameSource, NameVersion, PublishOptions } from '../../../../src/content/versions/names.ts'
import { versionBlocks } from '../../../../src/content/versions/record.ts'
import { recordKey } from '../../../../src/content/versions/syntax.ts'
import type { MemberOptions } from '../../cluster/test-cluster.ts'
import { added, type Files, folder, versionPin } from '../../content/versions/versions.ts'
import { EditingCluster, factors } from '../editing/editing-cluster.ts'

export const [ours, theirs] = [
  { recipientsHash: hashRecipients(['age1a']) },
  { recipientsHash: hashRecipients(['age1b']) }
]
export const change = { changeRecipients: true }
/** A server looks only at the first line of a file. */
export const sealed = (text: string): string => `${ageHeader}-> ${text}`
export const secret = 'the plaintext of a private file'
export const stored = ({ content }: Pick<NameVersion, 'content'>): NameSource => ({ kind: 'path', path: content })
export const encode = (text: string): Uint8Array => new TextEncoder().encode(text)

export const hiding = { ...ours, nameKey: { id: 'a'.repeat(32), sealed: 'first' } }
/** A server looks only at the length and the alphabet of a segment. */
export const hidden = (path: string): string =>
  path.split('/').map((segment) =>
    base32.baseEncode(encode(segment.padEnd(tagBytes + Math.ceil(segment.length / paddedBytes) * paddedBytes)))
  ).join('/')

/** Returns an upload of one file, and a mock that is called when its content is read. */
export function watched (kind: 'folder' | 'file' | 'edit', text = secret) {
  const onRead = vi.fn()
  async function* content (): AsyncGenerator<Uint8Array> {
    onRead()
    yield encode(text)
  }
  const file = { kind: 'file', path: 'new', content: content() } as const
  return { onRead, source: { kind, entries: [file] } }
}

export async function setUp (options?: MemberOptions) {
  const cluster = new EditingCluster()
  const server = cluster.create(options)
  const tab = cluster.create({ components: { pinEditor: undefined }, lightPeer: { keepEverywhere: false } })
  await cluster.start()
  const [names, run] = [server.peer.names as Names, cluster.run.bind(cluster)]
  const publish = async (source: NameSource, options?: PublishOptions, name = 'n') =>
    (await run(names.publish(name, source, options))).version
  const refusal = async (source: NameSource, options?: PublishOptions, name = 'n'): Promise<unknown> =>
    await publish(source, options, name).then(() => 'accepted', ({ errorCode }: { errorCode?: string }) => errorCode)
  const state = async () => await names.get('n') ?? expect.unreachable()
  /** Adds a version that replaces no other, as one does that arrives from the other side of a partition. */
  const conflict = async (files: Files, options: PublishOptions, isNewer: boolean): Promise<NameVersion> => {
    const version = await publish(folder(files), options, 'elsewhere')
    const pin = versionPin({ ...version, name: 'n', author: 'b', seen: {}, number: isNewer ? 4e12 : 0 })
    const { log } = (server.peer as ClusterPeer).context.consensus
    const { root, record } = versionBlocks(pin.metadata[recordKey] ?? '', version)
    for (const block of [record, root]) server.connector.addBlock(block)
    await run(log.put({ ...pin, ...factors(1), allocations: [server.id] }).then(async () => await log.settled()))
    await cluster.pinnedOn(1, pin.cid)
    return (await state()).versions.find(({ cid }) => cid === pin.cid.toString()) ?? expect.unreachable()
  }
  const hasPlaintext = async (): Promise<boolean> => {
    const [block] = (await added({ new: secret })).blocks
    return await server.connector.blockGetLocal(block?.cid as CID) !== undefined
  }
  const rest = (token?: Omit<Grant, 'owner'>) => {
    const grant = token && { owner: 'ann', ...token }
    const target = grant === undefined ? server.peer : scopedCluster(server.peer, grant)
    const routes = nameRoutes.map(([method, path, handler, operation]): RestRoute => [
      method,
      path,
      async (context, ...rest) => await handler({ ...context, grant }, ...rest),
      operation
    ])
    const transport = vi.fn<Transport>(localTransport(createApi(target, { routes })))
    return { transport, calls: nameCalls(new JsonClient({ transport })) }
  }
  return { cluster, server, tab, names, run, publish, refusal, state, conflict, hasPlaintext, rest }
}
