/** Real daemons with the embedded store, and checks that read their disks instead of trusting their status. */
import { CID } from 'multiformats/cid'
import { randomBytes } from 'node:crypto'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, type TestContext, vi } from 'vitest'
import { untilCandidates } from '../../candidates.ts'
import { outputOf } from '../../in-process.ts'
import { createPeerProcess, type PeerProcess } from '../../processes.ts'
import { type Content, copiesOf } from './stored-bytes.ts'

export interface Server extends PeerProcess {
  readonly id: string
}

export type { Content }

export const eventually = async <T>(check: () => Promise<T>): Promise<T> =>
  await vi.waitFor(check, { timeout: 240_000, interval: 500 })

/** Settings that outlast the stalls of a busy machine. A killed peer is noticed earlier, by its closed connection. */
const patient = {
  CLUSTER_MONITORPINGINTERVAL: '10s',
  CLUSTER_DIALPEERTIMEOUT: '1m',
  CLUSTER_PUBSUB_FLOODPUBLISH: 'true',
  CLUSTER_HELIA_SYNC: 'false'
}

/** Creates the folders of one cluster, with the defaults of `init --ipfs helia` apart from these variables. */
export async function createServers<const Name extends string> (
  { onTestFinished, onTestFailed }: TestContext,
  shared: NodeJS.ProcessEnv,
  own: Readonly<Record<Name, NodeJS.ProcessEnv>>
): Promise<Record<Name, Server>> {
  const secret = randomBytes(32).toString('hex')
  const servers = await Promise.all(
    Object.entries<NodeJS.ProcessEnv>(own).map(async ([name, variables]) => {
      const env = { ...patient, ...shared, ...variables }
      const peer = await createPeerProcess({ name, secret, ipfs: 'helia', env })
      onTestFailed(() =>
        void process.stderr.write(`--- ${name}\n${peer.log().replaceAll(/^.*restapilog.*\n/gm, '').slice(-4000)}`)
      )
      onTestFinished(async () => {
        await peer.stop('SIGKILL')
        await peer.remove()
      })
      const { id } = JSON.parse(await readFile(join(peer.folder, 'identity.json'), 'utf8')) as { id: string }
      return [name, { ...peer, id }] as const
    })
  )
  return Object.fromEntries(servers) as Record<Name, Server>
}

/** Sends a request, and returns the JSON values of the response. */
export async function request<T> ({ base }: Server, path: string, init?: RequestInit): Promise<T[]> {
  const response = await fetch(base + path, init)
  const text = await response.text()
  if (!response.ok) throw new Error(`${path}: ${text}`)
  return text.split('\n').filter((line) => line !== '').flatMap((line) => JSON.parse(line) as T | T[])
}

export const peersWith = async (server: Server, metric: string): Promise<string[]> =>
  (await request<{ peer: string }>(server, `/monitor/metrics/${metric}`)).map(({ peer }) => peer)

/** Starts servers, and waits until the running server `first` can allocate pins to them. */
export async function startServers (first: Server, others: readonly Server[]): Promise<void> {
  const address = `${first.env['CLUSTER_LISTENMULTIADDRESS']?.split(',')[0]}/p2p/${first.id}`
  await Promise.all(others.map(async (server) => await server.start(['--bootstrap', address])))
  await untilCandidates(first, others.map(({ id }) => id))
}

/** Adds random content. `query` has further options of `/add`. */
export async function add (server: Server, size: number, query: string): Promise<Content> {
  const bytes = randomBytes(size)
  const body = new FormData()
  body.append('file', new Blob([bytes]), 'file')
  // A streamed response would report an error only in a trailer, which `fetch` does not expose.
  const path = `/add?stream-channels=false&cid-version=1&raw-leaves=true&${query}`
  const [added] = await request<{ cid: string }>(server, path, { method: 'POST', body })
  return { cid: CID.parse(added?.cid ?? '').toString(), bytes }
}

export const factor = (count: number, on: readonly Server[] = []): string =>
  `replication=${count}&user-allocations=${on.map(({ id }) => id).join()}`

/** Returns the holders of each pin, by CID. */
export const allocations = async (server: Server): Promise<ReadonlyMap<string, readonly string[]>> =>
  new Map(
    (await request<{ cid: string, allocations: string[] }>(server, '/allocations')).map((
      pin
    ) => [pin.cid, pin.allocations])
  )

export const stores = async (server: Server, content: Content): Promise<boolean> =>
  (await copiesOf(server.folder, content)).length > 0

/**
 * Waits until every pin is allocated to exactly `count` of the `running` servers and to no other peer, and each holder
 * has the right bytes on its disk. Returns the allocations.
 */
export const replicated = async (
  running: readonly [Server, ...Server[]],
  contents: readonly Content[],
  count: number
): Promise<ReadonlyMap<string, readonly string[]>> =>
  await eventually(async () => {
    const all = await allocations(running[0])
    for (const content of contents) {
      const holders = all.get(content.cid) ?? []
      const intact = await Promise.all(
        running.filter(({ id }) => holders.includes(id)).map(async (server) => await stores(server, content))
      )
      expect([holders.length, intact.filter(Boolean).length], `holders and copies of ${content.cid}`)
        .toEqual([count, count])
    }
    return all
  })

/** Runs a step, and records its duration in the test report. Durations depend on the load, so they are not asserted. */
export async function measured<T> ({ annotate }: TestContext, what: string, step: () => Promise<T>): Promise<T> {
  const start = performance.now()
  const result = await step()
  await annotate(`${what}: ${((performance.now() - start) / 1000).toFixed(1)} s`)
  return result
}

/** Returns the active alerts as JSON text. */
export const problems = async (server: Server): Promise<string> =>
  await outputOf('ipfs-cluster-ctl', ['--host', server.host, '--enc', 'json', 'health', 'problems'], { codes: [0, 4] })
