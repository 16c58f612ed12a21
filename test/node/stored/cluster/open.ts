/** Opens the archives of `make.ts` with the current code. */
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, onTestFinished, vi } from 'vitest'
import { runService } from '../../../../node/commands/service/program.ts'
import type { NodePeer } from '../../../../node/node-peer.ts'
import { ClusterClient } from '../../../../src/api/client.ts'
import type { Environment } from '../../../../src/config/config.ts'
import { runInProcess, type RunResult } from '../../commands/run-in-process.ts'
import { runPinswarm } from '../../commands/run-pinswarm.ts'
import { temporaryFolder } from '../../temporary-folder.ts'
import { unpack } from '../archives.ts'
import { anyPort, apiPorts, restUrl } from '../content.ts'
import { start } from '../peers.ts'
import { editions, login, type Manifest } from './manifest.ts'

/** The releases that have an archive. */
export const versions = ['0.4.0', '0.5.0', '0.6.0']
/** The releases whose archive has checksums in the access files, disk locks and the first pings of members. */
export const versionsSince050 = versions.slice(1)
/** The releases whose invitation names the inviting machine. */
export const versionsSince060 = versions.slice(2)

export interface Archive extends Manifest {
  /** Returns the path of an entry of the extracted archive. */
  readonly at: (...path: string[]) => string
}

/**
 * Extracts an archive, and sets the clock to the time at which it was written. Otherwise, its links, tokens, invitation
 * and records of removed pins would have expired.
 */
export async function openArchive (version: string): Promise<Archive> {
  const folder = await unpack(`cluster-${version}`, await temporaryFolder())
  const manifest = JSON.parse(await readFile(join(folder, 'manifest.json'), 'utf8')) as Manifest
  vi.useFakeTimers({ toFake: ['Date'], now: manifest.time, shouldAdvanceTime: true })
  onTestFinished(() => void vi.useRealTimers())
  return { ...manifest, at: (...path) => join(folder, ...path) }
}

const local = { ...apiPorts, CLUSTER_LISTENMULTIADDRESS: anyPort, CLUSTER_MDNSINTERVAL: '0s' }

/** Starts a peer with its HTTP APIs and its gateway. */
export const startServer = async (folder: string, environment: Environment = {}): Promise<NodePeer> =>
  await start(folder, {
    restApi: true,
    environment: { ...local, CLUSTER_GATEWAY_LISTENMULTIADDRESS: anyPort, ...environment }
  })

/** Returns a client that sends this token, or else the password of the administrator. */
export const clientOf = (peer: NodePeer, token?: string): ClusterClient =>
  new ClusterClient({ url: restUrl(peer), credentials: token === undefined ? login : { token } })

/** Runs `pinswarm` or `pinswarm service` for the peer in `folder`. */
export async function run (folder: string, ...args: string[]): Promise<RunResult> {
  const env = { ...local, IPFS_CLUSTER_PATH: folder }
  return await (args[0] === 'service'
    ? runInProcess(runService, args.slice(1), { env })
    : runInProcess(runPinswarm, args, { env }))
}

/** Like `run`, but checks that the command succeeds, and returns its output. */
export async function pinswarm (folder: string, ...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await run(folder, ...args)
  expect(code, stdout + stderr).toBe(0)
  return stdout
}

/** Checks that the peer has the records and the content of all versions of `handbook`. */
export async function expectHandbook ({ names }: NodePeer, { handbook }: Manifest): Promise<void> {
  expect(await names.get('handbook')).toMatchObject(handbook)
  const texts = handbook.versions.map(async (version) => await (await names.read(version, { path: 'page.txt' })).text())
  expect(await Promise.all(texts)).toEqual(editions.toReversed())
}

/** Connects `peer` to `other`. The addresses that they have stored are out of date, because each start picks a port. */
export async function connect (peer: NodePeer, other: NodePeer): Promise<void> {
  const [address] = other.addresses()
  if (address === undefined) throw new Error(`${other.name} has no address`)
  await peer.cluster.join(address)
}
