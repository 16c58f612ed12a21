/** A server in this process that can be filled with pins, names, tokens, links and members. */
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, onTestFinished, vi } from 'vitest'
import { runClient } from '../../../node/commands/client.ts'
import { folderAt } from '../../../node/folder/folder.ts'
import { readLocalToken } from '../../../node/folder/local-tokens.ts'
import { createNodePeer } from '../../../node/peer.ts'
import { ClusterClient } from '../../../src/api/client.ts'
import { forEachConcurrently } from '../../../src/base/async/concurrently.ts'
import { collect, testPeer } from '../../contract/values.ts'
import { freePort } from '../../ports.ts'
import { runInProcess } from '../commands/run-in-process.ts'
import { temporaryFolder } from '../temporary-folder.ts'

const anyPort = '/ip4/127.0.0.1/tcp/0'
export const uploadGrant = { scopes: ['publish', 'share'], maxBytes: 1e9 } as const

/** Returns the entries of a folder whose only file `a` has this text. */
export const folderWith = (text: string) =>
  [{ kind: 'file', path: 'a', content: new TextEncoder().encode(text) }] as const

export interface Request {
  readonly json?: object
  readonly body?: BodyInit
  readonly authorization?: string
  /** The status of a request that this server refuses, because it cannot be put in the state that the route needs. */
  readonly refused?: number
}

export type Server = Awaited<ReturnType<typeof startServer>>

export async function startServer () {
  const [folder, local] = [join(await temporaryFolder(), 'peer'), await temporaryFolder()]
  const listeners = ['RESTAPI_HTTP', 'PINSVCAPI_HTTP', 'IPFSPROXY_', 'GATEWAY_']
    .map((name) => [`CLUSTER_${name}LISTENMULTIADDRESS`, anyPort] as const)
  const peer = await createNodePeer({
    folder,
    environment: {
      ...Object.fromEntries(listeners),
      CLUSTER_LISTENMULTIADDRESS: `/ip4/127.0.0.1/tcp/${await freePort()},/ip4/127.0.0.1/tcp/${await freePort()}/ws`,
      CLUSTER_MDNSINTERVAL: '0s',
      CLUSTER_RESTAPI_BASICAUTHCREDENTIALS: 'root:password'
    }
  })
  onTestFinished(async () => await peer.stop())
  await peer.start()
  await peer.ready()
  const url = `http://127.0.0.1:${peer.restAddresses()[0]?.split('/').at(-1)}`
  const token = await readLocalToken(folderAt(folder), 'admin') ?? ''
  const client = new ClusterClient({ url, credentials: { token } })
  await vi.waitFor(async () => expect(await client.metrics('freespace')).toHaveLength(1), 30_000)
  let serial = 0
  const unique = (): string => `item-${++serial}`

  /** Sends a request such as `GET /id`, and returns the text of the response. */
  async function send (line: string, { json, body, authorization = `Bearer ${token}`, refused }: Request = {}) {
    const [method = '', path = ''] = line.split(' ')
    const response = await fetch(url + path, { method, headers: { authorization }, body: body ?? JSON.stringify(json) })
    const text = await response.text()
    expect(response.ok ? undefined : response.status, `${line}: ${text}`).toBe(refused)
    return text
  }
  const pinned = async (cid: string): Promise<string> => {
    await vi.waitFor(async () => expect(await send(`GET /pins/${cid}`)).toContain('"pinned"'), { interval: 5 })
    return cid
  }
  /** Adds a folder with the one file `a`, and returns its CID. */
  async function file (name = unique()): Promise<string> {
    return await pinned(
      String((await collect(client.add(folderWith(name), { name, wrapWithDirectory: true }))).at(-1)?.cid)
    )
  }
  /** Publishes a folder with the one file `a` under a new name, and returns the name. */
  async function name (given = unique(), share = false): Promise<string> {
    await pinned((await client.names.publish(given, folderWith(given), { share })).version.cid)
    return given
  }
  const idOf = (text: string): string => (JSON.parse(text) as { readonly id: string }).id
  const link = async (): Promise<string> => idOf(await send('POST /sharing/links', { json: { cid: await file() } }))
  const member = (): string => testPeer(1000 + ++serial).toString()

  return {
    peer,
    url,
    client,
    local,
    unique,
    send,
    idOf,
    file,
    name,
    link,
    member,
    /** Adds `count` of each kind of record. */
    async fill (count: number): Promise<void> {
      await forEachConcurrently(Array(count).keys(), 8, async () => {
        await link()
        await name(`users/many/${unique()}`)
        await client.tokens.create({ ...uploadGrant, owner: unique() })
        await client.tokens.create({ scopes: ['read'], owner: unique() })
        await send(`POST /members/${member()}`, { json: { role: 'reader', force: true } })
      })
    },
    /** Creates a local folder with the one file `a`, and returns its path. */
    async folder (): Promise<string> {
      const path = join(local, unique())
      await mkdir(path)
      await writeFile(join(path, 'a'), path)
      return path
    },
    async run (...args: readonly string[]): Promise<void> {
      const { code, stderr } = await runInProcess(runClient, ['-c', folder, ...args], {
        env: { CLUSTER_CREDENTIALS: token },
        columns: 100
      })
      expect(code, `${args.join(' ')}: ${stderr}`).toBe(0)
    }
  }
}
