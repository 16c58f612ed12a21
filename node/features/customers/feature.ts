/** Attaches the accounts of customers: their routes, their pin requests, and the daily samples of their usage. */
import type { OutsideNetwork } from '../../../src/api/pinsvc/customers/fetch-request.ts'
import { PinRequests } from '../../../src/api/pinsvc/customers/pin-requests.ts'
import { customerRoutes } from '../../../src/api/routes/customers.ts'
import type { PeerContext } from '../../../src/cluster/components.ts'
import type { Names } from '../../../src/content/versions/names.ts'
import type { Downloads } from '../../../src/features/customers/downloads.ts'
import { EraseRequests, type EraseRequestsComponents } from '../../../src/features/customers/erase-requests.ts'
import { UsageSampler } from '../../../src/features/customers/sampler.ts'
import { Samples } from '../../../src/features/customers/samples.ts'
import type { Server } from '../../assembly/server.ts'
import { readTokens, removeToken } from '../../folder/tokens.ts'
import type { Feature } from '../feature.ts'

export interface CustomersComponents extends Pick<Server, 'store' | 'folder'> {
  readonly names: Names | undefined
  readonly editor: EraseRequestsComponents['editor']
  readonly downloads: Downloads
  readonly outside: OutsideNetwork | undefined
}

export interface CustomersFeature extends Feature {
  /** Undefined if the server takes no uploads. */
  readonly requests: PinRequests | undefined
}

/** Returns undefined unless the embedded store is on the public network. */
export async function outsideOf ({ ipfs, peer, limits }: Server): Promise<OutsideNetwork | undefined> {
  const { publicNode: node, publicNetwork: network } = ipfs
  if (node === undefined || network === undefined) return undefined
  const { outsideNetwork } = await import('../../ipfs/public/outside-network.ts')
  return outsideNetwork({ node, network, limits, monitor: peer.context.monitor })
}

export function attachCustomers (
  context: PeerContext,
  { store, folder, names, editor, downloads, outside }: CustomersComponents
): CustomersFeature {
  const components = { ...context, store, downloads, samples: new Samples(store) }
  // A follower cannot accept uploads, so it bills nobody.
  const { followerMode } = context.options
  const requests = followerMode ? undefined : names && new PinRequests({ ...components, names, outside })
  const eraseRequests = new EraseRequests({ ...components, editor })
  return {
    requests,
    services: [...followerMode ? [] : [new UsageSampler(components), eraseRequests], ...requests ? [requests] : []],
    routes: customerRoutes({
      ...components,
      eraseRequests,
      tokens: async () => await readTokens(folder),
      revokeToken: async (id) => await removeToken(folder, id),
      cancelRequests: async (owner) => await requests?.cancelAll(owner)
    })
  }
}
