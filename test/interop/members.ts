/**
 * Starts mixed clusters of Go and pinswarm peers behind a common interface. Each peer has its own IPFS and can be
 * queried with either ctl.
 */
import { privateKeyToProtobuf } from '@libp2p/crypto/keys'
import { peerIdFromString } from '@libp2p/peer-id'
import { base64pad } from 'multiformats/bases/base64'
import { CID } from 'multiformats/cid'
import { createIdentity } from '../../node/folder/identity.ts'
import { closestAmong } from '../../src/model/pin/distance.ts'
import { sleep } from '../contract/waiting.ts'
import { startMockKuboProcess } from '../kubo/mock-process.ts'
import { createPeerProcess, run } from '../processes.ts'
import type { Kubo } from './programs.ts'
import { createGoPeer, createKubo, goCtl, newSecret } from './programs.ts'

/** The implementation: `go` is the Go implementation and `ours` is pinswarm. */
export type Side = 'go' | 'ours'
export const sides: readonly Side[] = ['go', 'ours']

/** Polling options for waiting until the peers of a cluster agree. */
export const wait = { timeout: 120_000, interval: 500 }

export interface MemberSettings {
  readonly name: string
  readonly side: Side
  /** `stand-in` is an in-memory mock of the kubo API. */
  readonly ipfs: 'kubo' | 'helia' | 'stand-in'
  /** The storage limit of the peer's IPFS. */
  readonly storageMax?: string
  /** The datastore engine. Go peers only. @default 'pebble' */
  readonly datastore?: string
  /** Returns additional `CLUSTER_*` settings, given the IDs of all peers by name. */
  readonly env?: (ids: Readonly<Record<string, string>>) => NodeJS.ProcessEnv
  /** Runs before this peer starts, with the peers that are already running. */
  readonly beforeStart?: (running: readonly Member[]) => Promise<void>
}

export interface Member {
  readonly name: string
  readonly side: Side
  readonly id: string
  readonly base: string
  readonly host: string
  readonly folder: string
  readonly kubo: Kubo | undefined
  readonly pid: () => number
  readonly log: () => string
  readonly start: (args?: readonly string[]) => Promise<void>
  readonly stop: (signal?: NodeJS.Signals) => Promise<void>
  /** Sends a GET to the peer's REST API and returns the body. Throws on failure. */
  readonly get: (path: string) => Promise<string>
  /**
   * Runs ipfs-cluster-ctl against this peer, using the same implementation as the peer. Returns stdout, or throws on
   * failure.
   */
  readonly ctl: (...args: string[]) => Promise<string>
  /**
   * Runs ipfs-cluster-service on this peer's folder, using the same implementation as the peer. Returns stdout, or
   * throws on failure.
   */
  readonly service: (...args: string[]) => Promise<string>
}

export interface MixedCluster {
  readonly members: readonly Member[]
  readonly member: (name: string) => Member
  /** Runs the ctl of the given implementation against a peer and returns stdout. */
  readonly ctl: (side: Side, member: Member, ...args: string[]) => Promise<string>
  readonly close: () => Promise<void>
}

export const output = async (
  program: 'ipfs-cluster-ctl' | 'ipfs-cluster-service',
  args: readonly string[],
  env: NodeJS.ProcessEnv = {}
): Promise<string> => {
  const { code, stdout, stderr } = await run(program, args, { env })
  if (code !== 0) {
    throw new Error(`pinswarm's ${program} ${args.join(' ')} exited with ${code}: ${stdout.toString()}${stderr}`)
  }
  return stdout.toString()
}

/** Shorter intervals than the defaults, so that a pin expires and a metric changes within seconds. */
const common: NodeJS.ProcessEnv = {
  CLUSTER_STATESYNCINTERVAL: '2s',
  CLUSTER_CRDT_REBROADCASTINTERVAL: '5s',
  CLUSTER_DISK_METRICTTL: '10s',
  CLUSTER_TAGS_METRICTTL: '10s',
  CLUSTER_IPFSHTTP_CONNECTSWARMSDELAY: '1s'
}

/**
 * Creates and starts the peers, each bootstrapping from all earlier ones. Resolves once every peer sees all the others.
 */
export async function startMixed (
  settings: readonly MemberSettings[],
  { transport = 'tcp', trust = true, consensus = 'crdt' }: Partial<Pick<CreateOptions, 'transport' | 'consensus'>> & {
    readonly trust?: boolean
  } = {}
): Promise<MixedCluster> {
  const secret = newSecret()
  const identities = await Promise.all(settings.map(() => createIdentity()))
  const ids = Object.fromEntries(settings.map(({ name }, i) => [name, identities[i]?.peerId.toString() ?? '']))
  const cleanups: Array<() => Promise<void>> = []
  const members: Member[] = []
  const close = async (): Promise<void> => {
    for (const step of cleanups.splice(0).toReversed()) await step()
  }
  try {
    const known: string[] = []
    for (const [i, each] of settings.entries()) {
      const identity = identities[i]
      if (identity === undefined) throw new Error('no identity')
      const env = {
        ...common,
        CLUSTER_ID: identity.peerId.toString(),
        CLUSTER_PRIVATEKEY: base64pad.baseEncode(privateKeyToProtobuf(identity.privateKey)),
        ...each.env?.(ids)
      }
      await each.beforeStart?.(members)
      const { member, address } = await createMember(each, { secret, env, transport, consensus, cleanups })
      members.push(member)
      await member.start(known.length === 0 ? [] : ['--bootstrap', known.join(','), ...trust ? [] : ['--no-trust']])
      known.push(await address())
    }
    for (const { name, get } of members) {
      for (
        const begin = performance.now();
        (JSON.parse(await get('/monitor/metrics/ping')) as unknown[]).length !== members.length;
        await sleep(wait.interval)
      ) {
        if (performance.now() - begin > wait.timeout) throw new Error(`${name} did not discover all peers`)
      }
    }
  } catch (error) {
    for (const { name, log } of members) process.stderr.write(`--- ${name}\n${log().slice(-3000)}\n`)
    await close()
    throw error
  }
  return {
    members,
    close,
    member: (name) => {
      const found = members.find((each) => each.name === name)
      if (found === undefined) throw new Error(`no member ${name}`)
      return found
    },
    ctl: async (side, { host }, ...args) => await ctlOf[side](host, ...args)
  }
}

const ctlOf: Readonly<Record<Side, (host: string, ...args: string[]) => Promise<string>>> = {
  go: goCtl,
  ours: async (host, ...args) => await output('ipfs-cluster-ctl', ['--host', host, ...args])
}

/** Returns the status of a CID by peer name, as reported by this peer. */
export async function statusOf (member: Pick<Member, 'get'>, cid: string): Promise<Record<string, string>> {
  const { peer_map: peers } = JSON.parse(await member.get(`/pins/${cid}`)) as {
    peer_map: Record<string, { peername: string, status: string }>
  }
  return Object.fromEntries(Object.values(peers).map(({ peername, status }) => [peername, status]))
}

/** Returns the sorted CIDs of this peer's pinset. */
export async function pinnedAt (member: Pick<Member, 'get'>): Promise<string[]> {
  return (await member.get('/allocations?filter=all')).split('\n').flatMap((line) =>
    line === '' ? [] : (JSON.parse(line) as { cid: string }).cid
  ).toSorted()
}

/** Returns the peer whose ID is closest to the CID. That peer is responsible for expiring the pin. */
export function closestOf (cid: string, members: readonly Member[]): Member {
  const closest = members.find((one) =>
    closestAmong(peerIdFromString(one.id), members.flatMap(({ id }) => id === one.id ? [] : [peerIdFromString(id)]))(
      CID.parse(cid)
    )
  )
  if (closest === undefined) throw new Error('no members')
  return closest
}

const getAt = (base: string, credentials?: string) => async (path: string): Promise<string> => {
  const headers = credentials === undefined ? {} : { Authorization: `Basic ${btoa(credentials)}` }
  const response = await fetch(`${base}${path}`, { headers })
  const text = await response.text()
  if (!response.ok) throw new Error(`GET ${path}: ${response.status} ${text}`)
  return text
}

async function ipfsOf (
  { ipfs, storageMax = '10GB' }: MemberSettings,
  cleanups: Array<() => Promise<void>>
): Promise<{ readonly kubo?: Kubo, readonly port: number }> {
  if (ipfs === 'helia') return { port: 0 }
  if (ipfs === 'stand-in') {
    const { port, stop } = await startMockKuboProcess()
    cleanups.push(stop)
    return { port }
  }
  const kubo = await createKubo({ storageMax })
  cleanups.push(kubo.remove, async () => {
    await kubo.stop()
  })
  await kubo.start()
  return { kubo, port: kubo.apiPort }
}

interface CreateOptions {
  readonly secret: string
  readonly env: NodeJS.ProcessEnv
  readonly transport: 'tcp' | 'ws'
  readonly consensus: 'crdt' | 'raft'
  readonly cleanups: Array<() => Promise<void>>
}

async function createMember (
  settings: MemberSettings,
  { secret, env, transport, consensus, cleanups }: CreateOptions
): Promise<{ readonly member: Member, readonly address: () => Promise<string> }> {
  const { name, side, ipfs, storageMax } = settings
  const { kubo, port } = await ipfsOf(settings, cleanups)
  const shared = { name, side, kubo, id: env['CLUSTER_ID'] ?? '' }
  if (side === 'go') {
    const go = await createGoPeer({ name, secret, consensus, kuboApiPort: port, datastore: settings.datastore, env })
    cleanups.push(go.remove, async () => {
      await go.stop()
    })
    return {
      member: {
        ...go,
        ...shared,
        get: getAt(go.base),
        ctl: async (...args) => await ctlOf.go(go.host, ...args),
        service: async (...args) => go.service(...args)
      },
      address: async () => go.addresses[transport]
    }
  }
  const peer = await createPeerProcess({
    name,
    secret,
    consensus,
    ipfs: ipfs === 'helia' ? 'helia' : port,
    env: { ...ipfs === 'helia' && storageMax !== undefined ? { CLUSTER_HELIA_STORAGEMAX: storageMax } : {}, ...env }
  })
  cleanups.push(peer.remove, async () => {
    await peer.stop()
  })
  const get = getAt(peer.base, env['CLUSTER_RESTAPI_BASICAUTHCREDENTIALS'])
  const address = async (): Promise<string> => {
    const { addresses } = JSON.parse(await get('/id')) as { addresses: string[] }
    return addresses.find((one) => one.includes('/ws/') === (transport === 'ws') && one.includes('/127.0.0.1/')) ?? ''
  }
  return {
    member: {
      ...peer,
      ...shared,
      get,
      ctl: async (...args) => await ctlOf.ours(peer.host, ...args),
      service: async (...args) => await output('ipfs-cluster-service', args, peer.env)
    },
    address
  }
}
