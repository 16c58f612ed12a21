/** Tells the operator whom the public IPFS node asks, and what others can fetch from it. */
import type { HeliaConfig } from '../../../src/config/sections/helia.ts'

const hostsOf = (hosts: ReadonlyArray<string | undefined>): string => [...new Set(hosts)].join(', ')

function announceNotice ({ announce, announceEntries, bootstrap }: HeliaConfig): string {
  if (!announce) return 'Nothing is announced, so other nodes cannot find these files by CID alone.'
  return bootstrap.length === 0
    ? 'To announce these files, this server must join the DHT, but ipfs_connector.helia.bootstrap is empty.'
    : `These files${announceEntries ? ', and the files and folders in them,' : ''} are announced in the DHT. `
      + '`pinswarm share --status` shows the progress.'
}

export function publicNetworkNotice (settings: HeliaConfig): readonly string[] {
  const { serve, fetch, bootstrap, delegatedRouters, fallbackGateways, dhtServer, relayServer } = settings
  const asked = [
    ['the DHT, joined through', bootstrap.map((address) => address.getComponents()[0]?.value)],
    ['the routers', delegatedRouters.map((url) => new URL(url).host)],
    ['the gateways', fallbackGateways.map((url) => new URL(url).host)]
  ] as const
  const roles = [...dhtServer ? ['a DHT server'] : [], ...relayServer ? ['a relay'] : []]
  return [
    `embedded store, public: anyone can fetch ${serve === 'all' ? 'all' : 'shared'} files from this server.`,
    announceNotice(settings),
    ...roles.length > 0 ? [`This machine is ${roles.join(' and ')} for other nodes.`] : [],
    fetch === 'all'
      ? 'The CIDs of all missing blocks, also those of added content, are sent to:'
      : 'Added content is never requested from outside. When a CID is pinned or read, missing CIDs are sent to:',
    ...asked.flatMap(([kind, hosts]) => hosts.length === 0 ? [] : [`- ${kind} ${hostsOf(hosts)}`]),
    '- connected IPFS nodes and providers'
  ]
}
