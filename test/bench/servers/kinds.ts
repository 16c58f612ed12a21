/** The kinds of server that the benchmark can start or connect to. */
import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { createGoPeer, newSecret } from '../../interop/programs.ts'
import type { MockKuboProcess } from '../../kubo/mock-process.ts'
import { startMockKuboProcess } from '../../kubo/mock-process.ts'
import { createPeerProcess, programPath } from '../../processes.ts'
import { nodeFor } from '../../releases.ts'
import { fillStore } from '../components/sync.ts'
import { call } from '../load/load.ts'
import { profiling } from '../process/profile.ts'
import { importOnce } from './imported.ts'
import type { OpenOptions, Server, ServerKind } from './server.ts'

/** Uses the default ping interval and log level, so that the peers do the same work as in production. */
export const peerEnv = { CLUSTER_MONITORPINGINTERVAL: '15s', IPFS_CLUSTER_LOG_LEVEL: 'info' }

const labelOf = (kind: string, { role }: OpenOptions): string => role === undefined ? kind : `${kind}, ${role}`
const joining = ({ join: address }: OpenOptions): NodeJS.ProcessEnv =>
  address === undefined ? {} : { CLUSTER_PEERADDRESSES: address }

/** Returns a peer's first TCP multiaddr, including its peer ID. */
export async function addressOf (base: string): Promise<string> {
  const { addresses } = JSON.parse((await call(base, 'GET', '/id')).body) as { addresses: readonly string[] }
  const address = addresses.find((each) => /^\/ip4\/127\.0\.0\.1\/tcp\/\d+\/p2p\//.test(each))
  if (address === undefined) throw new Error(`${base} has no TCP address`)
  return address
}

/** The close functions of all currently open servers. */
const open = new Set<() => Promise<void>>()

/** Adds a function for `closeAll` to call. Returns a function that removes it. */
export function onInterrupt (close: () => Promise<void>): () => void {
  open.add(close)
  return () => {
    open.delete(close)
  }
}

/** Stops every process that the benchmark started. Called when it is interrupted, and when a row takes too long. */
export async function closeAll (): Promise<void> {
  await Promise.all([...open].map(async (close) => {
    await close()
  }))
}

/**
 * Starts a peer and returns it as a `Server`. The peer and its mock kubo are stopped on `close`, or if the start fails.
 */
async function startServer (
  label: string,
  standIn: MockKuboProcess | undefined,
  peer: {
    readonly base: string,
    readonly pid: () => number,
    readonly start: () => Promise<void>,
    readonly stop: () => Promise<void>,
    readonly remove: () => Promise<void>,
    readonly log: () => string
  }
): Promise<Server> {
  const start = async (): Promise<number> => {
    const begin = performance.now()
    await peer.start()
    return performance.now() - begin
  }
  const close = async (): Promise<void> => {
    open.delete(close)
    await peer.stop()
    await standIn?.stop()
    await peer.remove()
  }
  open.add(close)
  try {
    await start()
  } catch (error) {
    await close()
    throw error
  }
  return {
    label,
    base: peer.base,
    pid: peer.pid,
    log: peer.log,
    close,
    control: { start, stop: peer.stop, address: async () => await addressOf(peer.base), mock: standIn }
  }
}

/** The daemon as built by `npm run build`. Users run this version, and it starts faster than the TypeScript sources. */
export const builtProgram = programPath('ipfs-cluster-service')
const sourceProgram = join(import.meta.dirname, '../../../node/bin/ipfs-cluster-service.ts')

const importPinswarm = importOnce()
const importGo = importOnce()

/** A pinswarm server, run from the sources or from the given program. */
export const pinswarmKind = (program?: string): ServerKind => ({
  name: 'pinswarm',
  controlled: true,
  isPinswarm: true,
  program,
  open: async (opening = {}) => {
    const standIn = opening.helia === true ? undefined : await startMockKuboProcess()
    const peer = await createPeerProcess({
      name: 'bench',
      secret: opening.secret ?? newSecret(),
      ipfs: standIn?.port ?? 'helia',
      program: program ?? sourceProgram,
      env: { ...peerEnv, ...joining(opening), ...opening.profile === undefined ? {} : profiling(opening.profile) }
    })
    if (opening.unbatched !== undefined) await fillStore(join(peer.folder, 'leveldb'), opening.unbatched, 1)
    if (opening.imported !== undefined && standIn !== undefined) {
      const run = (...args: string[]): unknown =>
        execFileSync(nodeFor(program ?? sourceProgram), [program ?? sourceProgram, ...args], {
          env: { ...process.env, ...peer.env },
          stdio: 'pipe'
        })
      await importPinswarm(opening.imported, { datastore: join(peer.folder, 'leveldb'), mock: standIn, run })
    }
    return await startServer(labelOf('pinswarm', opening), standIn, peer)
  }
})

export const go: ServerKind = {
  name: 'Go',
  controlled: true,
  isPinswarm: false,
  open: async (opening = {}) => {
    const standIn = await startMockKuboProcess()
    const peer = await createGoPeer({
      name: 'bench',
      secret: opening.secret ?? newSecret(),
      kuboApiPort: standIn.port,
      env: { ...peerEnv, ...joining(opening) }
    })
    if (opening.imported !== undefined) {
      await importGo(opening.imported, { datastore: join(peer.folder, 'pebble'), mock: standIn, run: peer.service })
    }
    return await startServer(labelOf('Go', opening), standIn, peer)
  }
}

/** Describes a server that is already running (`--url`). It is never restarted, so its pinset grows with each round. */
export const externalKind = (name: string, base: string, pid: number | undefined): ServerKind => ({
  name,
  controlled: false,
  isPinswarm: false,
  open: async () => ({ label: name, base, pid: pid === undefined ? undefined : () => pid, close: async () => {} })
})
