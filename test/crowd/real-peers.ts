/** Starts the real daemons among the members. Their timers and limits keep the default values. */
import { readdir, rename, rm } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { ClusterClient } from '../../src/api/client.ts'
import { cpuTime, residentMemory } from '../bench/process/proc.ts'
import { profiling } from '../bench/process/profile.ts'
import { createGoPeer } from '../interop/programs.ts'
import { startMockKuboProcess } from '../kubo/mock-process.ts'
import { createPeerProcess, idOf, type PeerProcess } from '../processes.ts'

/** A real peer, as the measurements see it. */
export interface RealPeer {
  readonly name: string
  readonly id: string
  /** The URL of the REST API. A tab has none. */
  readonly api: string | undefined
  readonly pids: () => Promise<readonly number[]>
  /** The ports of the sockets that are not part of the cluster's network. */
  readonly otherPorts: readonly number[]
  /** Returns the resident memory in MB. */
  readonly memory: () => Promise<number>
  /** Returns the IDs of the peers whose pings are valid. */
  readonly listed: (signal: AbortSignal) => Promise<readonly string[]>
}

export interface Daemon extends RealPeer {
  /** The libp2p address on TCP. */
  readonly address: string
  readonly client: ClusterClient
}

export interface PinswarmDaemon extends Daemon {
  readonly process: PeerProcess
  readonly webSocket: string
  /** The folder with the programs of this daemon's build, unless it is the current build. */
  readonly programs: string | undefined
}

export interface DaemonSettings {
  readonly name: string
  readonly secret: string
  readonly env: NodeJS.ProcessEnv
  /** Another build of ipfs-cluster-service. */
  readonly program?: string | undefined
  /** The folder for a CPU profile. */
  readonly profile?: string | undefined
  readonly beforeStart?: ((folder: string) => Promise<void>) | undefined
}

/** Registers a step that runs when the cluster closes. The steps run in reverse order. */
export type Defer = (step: () => Promise<void>) => void

export const portOf = (url: string): number => Number(new URL(url).port)

export const cpuTimeOf = async (peer: RealPeer): Promise<number> =>
  (await peer.pids()).reduce((sum, pid) => sum + (cpuTime(pid) || 0), 0)

function daemonAt (name: string, address: string, api: string, pid: () => number): Daemon {
  const client = new ClusterClient({ url: api })
  return {
    name,
    id: address.split('/').at(-1) ?? '',
    address,
    api,
    client,
    otherPorts: [portOf(api)],
    pids: async () => [pid()],
    memory: async () => residentMemory(pid()) ?? Number.NaN,
    listed: async (signal) => (await client.metrics('ping', { signal })).map(({ peer }) => peer.toString())
  }
}

/** Moves the profiles of a daemon's main thread out of its subfolder. Each run of the daemon has written one. */
async function collectProfiles (folder: string, name: string): Promise<void> {
  const own = join(folder, name)
  const files = (await readdir(own)).filter((file) => /\.0\.\d+\.cpuprofile$/.test(file)).toSorted()
  for (const [index, file] of files.entries()) {
    await rename(join(own, file), join(folder, `${name}${index === 0 ? '' : `-${index + 1}`}.cpuprofile`))
  }
  await rm(own, { recursive: true })
}

export async function startPinswarm (settings: DaemonSettings, defer: Defer): Promise<PinswarmDaemon> {
  const { name, secret, program, profile, beforeStart } = settings
  const env = { CLUSTER_HOSTID: name, ...profile === undefined ? {} : profiling(join(profile, name)), ...settings.env }
  const process = await createPeerProcess({ name, secret, program, env, ipfs: 'helia' })
  defer(process.remove)
  defer(async () => {
    await process.stop()
    if (profile !== undefined) await collectProfiles(profile, name)
  })
  await beforeStart?.(process.folder)
  await process.start()
  const { addresses } = await idOf(process)
  const address = addresses.find((each) => /^\/ip4\/127\.0\.0\.1\/tcp\/\d+\/p2p\/\w+$/.test(each)) ?? ''
  return {
    ...daemonAt(name, address, process.base, process.pid),
    process,
    webSocket: addresses.find((each) => each.includes('/ws/')) ?? '',
    programs: program === undefined ? undefined : dirname(program)
  }
}

/** Starts a Go peer with a mock kubo. */
export async function startGo ({ name, secret, env }: DaemonSettings, defer: Defer): Promise<Daemon> {
  const kubo = await startMockKuboProcess()
  defer(kubo.stop)
  // Restore the default ping interval, which `createGoPeer` shortens.
  const go = await createGoPeer({
    name,
    secret,
    kuboApiPort: kubo.port,
    env: { CLUSTER_MONITORPINGINTERVAL: '15s', ...env }
  })
  defer(go.remove)
  defer(async () => await go.stop())
  await go.start()
  return { ...daemonAt(name, go.addresses.tcp, go.base, go.pid), otherPorts: [portOf(go.base), kubo.port] }
}
