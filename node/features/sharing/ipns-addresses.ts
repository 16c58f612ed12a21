/** Creates the services and routes for the IPNS addresses of published names. */
import type { PrivateKey } from '@libp2p/interface'
import { type IpnsAddress, ipnsApi } from '../../../src/api/definitions/ipns.ts'
import { ApiError, badRequest } from '../../../src/api/errors.ts'
import type { RouterComponents } from '../../../src/api/gateway/router.ts'
import { handle } from '../../../src/api/routes/handle.ts'
import { TaskGroup } from '../../../src/base/async/task-group.ts'
import type { AbortOptions, ComponentLogger, Startable } from '../../../src/base/component.ts'
import { errorText } from '../../../src/base/component.ts'
import { canonicalKey } from '../../../src/base/encoding/ipns-key.ts'
import type { Store } from '../../../src/base/store/store.ts'
import { machineName } from '../../../src/cluster/members/machine-name.ts'
import type { ClusterPeer } from '../../../src/cluster/peer.ts'
import type { Config } from '../../../src/config/config.ts'
import { parseName } from '../../../src/content/versions/syntax.ts'
import { OtherSigners } from '../../../src/features/sharing/other-signers.ts'
import type { PublicContent } from '../../../src/features/sharing/public-content.ts'
import type { KeyRing } from '../../ipfs/ipns/key-ring.ts'
import { decodePrivateKey } from '../../ipfs/ipns/private-key.ts'
import type { PublicNode } from '../../ipfs/public/public-node.ts'
import type { Feature } from '../feature.ts'

export interface IpnsAddressesComponents {
  readonly peer: ClusterPeer
  readonly ring: KeyRing
  readonly content: PublicContent
  readonly publicNode: PublicNode | undefined
  readonly store: Store
  readonly logger: ComponentLogger
  readonly config: () => Config
}

export interface IpnsAddresses extends Required<Feature> {
  /** Lists the addresses of this server and of the others. */
  readonly list: (options: AbortOptions) => Promise<readonly IpnsAddress[]>
  /** Returns false if a key of this server is known not to follow its name. */
  readonly follows: (address: string) => boolean
  readonly resolveOwn: RouterComponents['resolveOwn']
}

/** The maximum number of problems that the alert describes. */
const maxListed = 3
const notPublic =
  'IPNS needs the embedded store on the public IPFS network. Set ipfs_connector.helia.network to "public" and its key serve to "shared", and restart'

const signerLeft = ({ signer }: IpnsAddress): string =>
  `${signer}, which has its key, has left the cluster. Attach the key on another server with "pinswarm share NAME --ipns-key FILE", or give the address up with "pinswarm unshare --ipns ADDRESS"`

/** Loads the code that signs and keeps records, which only a server on the public network needs. */
async function openRecords ({ peer, ring, content, store, logger, config }: IpnsAddressesComponents, node: PublicNode) {
  const [{ IpnsSigner }, { IpnsKeeper }, { DhtClient }] = await Promise.all([
    import('../../ipfs/ipns/signer.ts'),
    import('../../ipfs/ipns/keeper.ts'),
    import('../../ipfs/dht/dht-client.ts')
  ])
  const { consensus, freshness, clock } = peer.context
  const isCurrent = (): boolean => freshness.permits('vouch')
  const common = {
    dht: new DhtClient(node.libp2p),
    content,
    isCurrent,
    clock,
    log: logger.forComponent('ipfs-network')
  }
  const signer = new IpnsSigner({ ...common, ring, pinset: consensus.log.pinset })
  const isOwn = (address: string): boolean => ring.bindings.get(address)?.attached === true && signer.follows(address)
  const listed = (): readonly string[] =>
    (config().gateway?.ipns ?? []).flatMap((name) => canonicalKey(name) ?? []).filter((address) => !isOwn(address))
  return { signer, keeper: new IpnsKeeper({ ...common, listed, store }) }
}

export async function openIpnsAddresses (components: IpnsAddressesComponents): Promise<IpnsAddresses> {
  const { peer, ring, publicNode, store, config } = components
  const { self, options, consensus, monitor, clock, log } = peer.context
  const { signer, keeper } = publicNode === undefined ? {} : await openRecords(components, publicNode)
  const others = new OtherSigners({
    servers: () =>
      peer.members().filter(({ id, kind }) => kind === 'server' && !id.equals(self) && consensus.trust.isTrusted(id)),
    monitor,
    store
  })
  const tasks = new TaskGroup({ clock, log }, 'warn')
  const remembering: Startable = {
    start: async () =>
      tasks.repeat('storing the IPNS addresses of other servers', options.monitorPingInterval, async () => {
        await others.refresh()
      }),
    stop: async () => await tasks.stop()
  }

  async function own (abort: AbortOptions): Promise<readonly IpnsAddress[]> {
    const addresses = await signer?.addresses(abort) ?? Array.from(
      ring.bindings,
      ([address, { name, attached }]) =>
        attached
          ? { name, address, state: 'failed', problem: notPublic } as const
          : { name, address, state: 'detached' } as const
    )
    return addresses.map((each) => ({
      ...each,
      signer: machineName(self, options.peername),
      signer_id: self.toString()
    }))
  }

  async function list (abort: AbortOptions): Promise<readonly IpnsAddress[]> {
    const all: readonly IpnsAddress[] = [...await own(abort), ...await others.refresh()]
    const hasSigner = (address: string): boolean =>
      all.some((each) => each.address === address && each.signer_left !== true && each.state !== 'detached')
    return all.flatMap((each) =>
      each.signer_left !== true ? each : hasSigner(each.address) ? [] : { ...each, problem: signerLeft(each) }
    )
  }

  async function keyOf (key: string | undefined, given: string | undefined): Promise<PrivateKey | undefined> {
    if (key !== undefined && given !== undefined) throw badRequest('give either key or address')
    if (key !== undefined) {
      return await decodePrivateKey(Buffer.from(key, 'base64')).catch((error: unknown) => {
        throw badRequest(errorText(error))
      })
    }
    if (given === undefined) return undefined
    const address = canonicalKey(given)
    const stored = address === undefined ? undefined : await ring.readKey(address)
    if (stored === undefined) {
      throw new ApiError(404, 'this server does not have the key of that address. Give the key file')
    }
    return stored
  }

  async function problem (abort: AbortOptions): Promise<string | undefined> {
    const failing = (await own(abort)).flatMap(({ name, address, problem }) =>
      problem === undefined ? [] : `/ipns/${address} does not follow ${JSON.stringify(name)}: ${problem}`
    )
    return [...ring.problems, ...failing, ...await keeper?.problems(abort) ?? []].slice(0, maxListed).join('. ')
      || undefined
  }

  return {
    list,
    follows: (address) => signer?.follows(address) ?? true,
    resolveOwn: signer && (async (address, abort) => await signer.resolve(address, abort)),
    services: [remembering, signer, keeper].filter((each) => each !== undefined),
    problems: [{ name: 'ipns', find: problem }],
    routes: [
      handle(ipnsApi.ipnsAttach, async ({ request: { signal } }, { body }) => {
        if (signer === undefined) {
          const withKubo = 'this server uses kubo, which keeps its own IPNS keys. Use "ipfs name publish" there'
          throw new ApiError(409, config().ipfsConnector.kind === 'ipfshttp' ? withKubo : notPublic)
        }
        const [name, key] = [parseName(body.name), await keyOf(body.key, body.address)]
        const other = (await others.refresh()).find((each) => each.name === name && each.signer_left !== true)
        if (key === undefined && other !== undefined) {
          const remedy = 'To sign on this server, give its key with --ipns-key'
          throw new ApiError(
            409,
            `the name already has the address /ipns/${other.address}, whose key is on ${other.signer}. ${remedy}`
          )
        }
        const address = await signer.attach(name, key, { signal })
        return { address, key_file: ring.keyPath(address) }
      }),
      handle(ipnsApi.ipnsDetach, async (_, { address: given }) => {
        const address = canonicalKey(given) ?? ''
        if (await others.forget(address) && !ring.bindings.has(address)) return
        if (!ring.bindings.has(address)) throw new ApiError(404, 'this server does not have the key of that address')
        await ring.update(address, (binding) => binding && { ...binding, attached: false })
      })
    ]
  }
}
