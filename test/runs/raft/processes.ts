/** A Raft cluster of real Go and pinswarm processes, each with a mock kubo. */
import { privateKeyToProtobuf } from '@libp2p/crypto/keys'
import { base64pad } from 'multiformats/bases/base64'
import { cp } from 'node:fs/promises'
import { setTimeout as sleep } from 'node:timers/promises'
import { createIdentity } from '../../../node/folder/identity.ts'
import type { RaftJson } from '../../../src/api/json/raft.ts'
import { Link } from '../../chaos/processes/link.ts'
import { output, type Side } from '../../interop/members.ts'
import { createGoPeer, type DaemonProcess, newSecret } from '../../interop/programs.ts'
import { type MockKuboProcess, startMockKuboProcess } from '../../kubo/mock-process.ts'
import { freePort } from '../../ports.ts'
import { createPeerProcess } from '../../processes.ts'
import { startGoVoter } from '../../src/pinset/consensus/raft/go-startup.ts'

export interface RaftProcess extends DaemonProcess, Endpoint {
  readonly side: Side
  readonly folder: string
  readonly base: string
  readonly host: string
  readonly address: string
  readonly ipfs: MockKuboProcess
  readonly get: (path: string) => Promise<string>
  /** Runs this peer's `ipfs-cluster-service` (Go or pinswarm) on its folder, and returns stdout. */
  readonly service: (...args: string[]) => Promise<string>
}

interface Endpoint {
  readonly id: string
  readonly key: string
  readonly port: number
}

async function newEndpoint (): Promise<Endpoint> {
  const { peerId, privateKey } = await createIdentity()
  return { id: peerId.toString(), key: base64pad.baseEncode(privateKeyToProtobuf(privateKey)), port: await freePort() }
}

const local = (port: number): string => `/ip4/127.0.0.1/tcp/${port}`

/** Polls `check` until it returns a value other than false or undefined, and returns that value. Errors are retried. */
export async function eventually<T> (
  check: () => Promise<T | false | undefined> | T | false | undefined,
  timeout = 120_000
): Promise<T> {
  let cause: unknown
  for (const end = performance.now() + timeout; performance.now() < end; await sleep(25)) {
    try {
      const value = await check()
      if (value !== false && value !== undefined) return value
    } catch (error) {
      cause = error
    }
  }
  throw new Error(`timed out waiting for the condition: ${check.toString()}`, { cause })
}

export const raftOf = async ({ base }: Pick<RaftProcess, 'base'>): Promise<RaftJson> =>
  await (await fetch(`${base}/raft`)).json() as RaftJson

/** Starts the peer and waits until it logs that it is ready. */
export async function startReady (peer: Pick<DaemonProcess, 'start' | 'log'>, args?: readonly string[]): Promise<void> {
  const from = peer.log().length
  await peer.start(args)
  await eventually(() => peer.log().includes('IPFS Cluster is READY', from))
}

export class RaftProcesses {
  readonly members: RaftProcess[] = []
  readonly secret = newSecret()
  readonly #env: NodeJS.ProcessEnv
  readonly #program: string | undefined
  readonly #links: Array<{ readonly link: Link, readonly ends: readonly [string, string] }> = []

  /** `program` is the path of the pinswarm daemon, if not the default. */
  constructor (env: NodeJS.ProcessEnv = {}, program?: string) {
    this.#program = program
    this.#env = env
  }

  /**
   * Starts a new cluster with one peer per entry of `sides`. With `canPart`, the peers connect only through proxy links
   * that `partition` can cut.
   */
  async found (sides: readonly Side[], { canPart = false } = {}): Promise<void> {
    const endpoints = await Promise.all(sides.map(async (side) => ({ side, ...await newEndpoint() })))
    for (const endpoint of endpoints) {
      const addresses = []
      for (const other of endpoints.filter((each) => each !== endpoint)) {
        const link = canPart ? await Link.open(() => other.port) : undefined
        if (link !== undefined) this.#links.push({ link, ends: [endpoint.id, other.id] })
        addresses.push(`${local(link?.port ?? other.port)}/p2p/${other.id}`)
      }
      await this.create(endpoint.side, {
        CLUSTER_RAFT_INITPEERSET: endpoints.map(({ id }) => id).join(),
        CLUSTER_PEERADDRESSES: addresses.join(),
        ...canPart ? { CLUSTER_ANNOUNCEMULTIADDRESS: local(await freePort()), CLUSTER_ENABLERELAYHOP: 'false' } : {}
      }, endpoint)
    }
    await Promise.all(this.members.map(async (member) => await startReady(member)))
  }

  /** Creates a peer without starting it. */
  async create (side: Side, more: NodeJS.ProcessEnv = {}, endpoint?: Endpoint): Promise<RaftProcess> {
    const { id, key, port } = endpoint ?? await newEndpoint()
    const ipfs = await startMockKuboProcess()
    const env = {
      ...this.#env,
      ...more,
      CLUSTER_ID: id,
      CLUSTER_PRIVATEKEY: key,
      CLUSTER_LISTENMULTIADDRESS: local(port)
    }
    const settings = { name: `${side}-${this.members.length}`, secret: this.secret, consensus: 'raft', env } as const
    const peer = side === 'go'
      ? await createGoPeer({ ...settings, kuboApiPort: ipfs.port })
      : await createPeerProcess({ ...settings, ipfs: ipfs.port, program: this.#program })
    const get = async (path: string): Promise<string> => await (await fetch(peer.base + path)).text()
    const service = async (...args: string[]): Promise<string> =>
      'service' in peer ? peer.service(...args) : await output('ipfs-cluster-service', args, peer.env)
    const start: DaemonProcess['start'] = side === 'go'
      ? async (args) => await startGoVoter(peer, async () => await this.#pinswarmLeads(), args)
      : peer.start
    const member = { ...peer, start, side, id, key, port, ipfs, get, service, address: `${local(port)}/p2p/${id}` }
    this.members.push(member)
    return member
  }

  /** Creates a peer of the given implementation on a copy of a stopped member's folder. */
  async migrate (member: RaftProcess, side: Side): Promise<RaftProcess> {
    const next = await this.create(side, {}, member)
    await cp(member.folder, next.folder, { recursive: true })
    return next
  }

  /** Returns the leader as seen by the first pinswarm member. */
  async leader (): Promise<RaftProcess> {
    const pinswarm = this.members.find(({ side }) => side === 'ours') as RaftProcess
    return await eventually(async () => {
      const { leader } = await raftOf(pinswarm)
      return this.members.find(({ id }) => id === leader)
    })
  }

  /** Returns true if a running pinswarm member considers itself the leader. */
  async #pinswarmLeads (): Promise<boolean> {
    const leads = async (member: RaftProcess): Promise<boolean> =>
      await raftOf(member).then(({ leader }) => leader === member.id, () => false)
    return (await Promise.all(this.members.filter(({ side }) => side === 'ours').map(leads))).includes(true)
  }

  /** Blocks all traffic between these members and the others. */
  partition (side: readonly RaftProcess[], how: 'cut' | 'silent' = 'silent'): void {
    const isInside = (id: string): boolean => side.some((member) => member.id === id)
    for (const { link, ends } of this.#links) link.state = isInside(ends[0]) === isInside(ends[1]) ? 'open' : how
  }

  /** Injects the fault into the member for `ms` milliseconds. */
  async injectFault (member: RaftProcess, fault: Fault, ms: number): Promise<void> {
    if (fault === 'kill') await member.stop('SIGKILL')
    else if (fault === 'pause') process.kill(member.pid(), 'SIGSTOP')
    else this.partition([member], fault)
    await sleep(ms)
    if (fault === 'kill') await member.start()
    else if (fault === 'pause') process.kill(member.pid(), 'SIGCONT')
    else this.partition([])
  }

  logs (): string {
    return this.members.map(({ side, id, log }) => `--- ${side} ${id}\n${log().slice(-2500)}`).join('\n')
  }

  async close (): Promise<void> {
    await Promise.all(this.#links.map(async ({ link }) => await link.close()))
    await Promise.all(this.members.map(async (member) => {
      await Promise.all([member.stop('SIGKILL'), member.ipfs.stop()])
      await member.remove()
    }))
  }
}

export const faults = ['kill', 'silent', 'pause', 'cut'] as const
export type Fault = typeof faults[number]
