/** Warnings about APIs that other machines can use without credentials. */
import type { Multiaddr } from '@multiformats/multiaddr'
import { isLoopback } from '../transport/addresses.ts'
import type { Config } from './config.ts'
import type { Findings } from './schema/diagnostics.ts'

const isExposed = (address: Multiaddr): boolean => address.getComponents()[0]?.name !== 'unix' && !isLoopback(address)

/** Adds a warning for each API that listens on a non-loopback address without requiring credentials. */
export function warnAboutOpenApis (api: Config['api'], findings: Findings): void {
  const check = (key: string, addresses: readonly Multiaddr[], remedy: string): void => {
    const exposed = addresses.filter(isExposed)
    if (exposed.length === 0) return
    findings.warn(
      key,
      ` opens the API to other machines without credentials: anyone who reaches ${
        exposed.join(' or ')
      } can pin and unpin. ${remedy}`
    )
  }
  for (const section of ['restapi', 'pinsvcapi'] as const) {
    const config = api[section]
    if (config?.basicAuthCredentials !== null) continue
    const remedy = `Set api.${section}.basic_auth_credentials, or listen on 127.0.0.1`
    check(`api.${section}.http_listen_multiaddress`, config.httpListenMultiaddress, remedy)
    check(`api.${section}.libp2p_listen_multiaddress`, config.libp2pListenMultiaddress, remedy)
  }
  check(
    'api.ipfsproxy.listen_multiaddress',
    api.ipfsproxy?.listenMultiaddress ?? [],
    'The IPFS proxy has no authentication: listen on 127.0.0.1, or restrict the port with a firewall'
  )
}
