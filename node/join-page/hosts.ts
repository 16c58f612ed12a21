/** Selects the hosts under which other devices may reach the join page. */
import type { Multiaddr } from '@multiformats/multiaddr'
import { multiaddr } from '@multiformats/multiaddr'
import { X509Certificate } from 'node:crypto'
import type { NetworkInterfaceInfo } from 'node:os'
import { isLoopback } from '../../src/network/transport/addresses.ts'

export interface HostSources {
  /** The addresses that the listener is bound to. */
  readonly bound: readonly string[]
  /** `cluster.announce_multiaddress` */
  readonly announced: readonly Multiaddr[]
  /** The configured certificate in PEM format, if there is one. */
  readonly cert: string | undefined
  readonly interfaces: NodeJS.Dict<readonly Pick<NetworkInterfaceInfo, 'address' | 'family'>[]>
}

/** Interfaces that lead only to containers and virtual machines on this machine. */
const virtualInterface = /^(?:docker|br-|veth|virbr|vmnet|vboxnet|cni|flannel|podman|lx[cd]br|vEthernet)/
const linkLocal = /^(?:169\.254\.|fe80:)/

/** Returns the names that a certificate is valid for, except for wildcards. */
const namesIn = (cert: string): readonly string[] =>
  [...(new X509Certificate(cert).subjectAltName ?? '').matchAll(/(?:^|, )DNS:([\w.-]+)(?=,|$)/g)].map(([, name]) =>
    `/dns/${name}`
  )

/**
 * Returns TCP multiaddrs, best first: the names in the certificate, the announced hosts, and the addresses of this
 * machine. Those that only this machine can reach are omitted.
 */
export function reachableHosts ({ bound, announced, cert, interfaces }: HostSources): readonly Multiaddr[] {
  const own = Object.entries(interfaces).flatMap(([name, list = []]) => virtualInterface.test(name) ? [] : list)
    .filter(({ address }) => !linkLocal.test(address))
  const named = [
    ...cert === undefined ? [] : namesIn(cert),
    ...announced.flatMap((address) =>
      address.toString().includes('/p2p-circuit') ? [] : /^\/(?:ip[46]|dns[46]?)\/[^/]+/.exec(address.toString()) ?? []
    )
  ]
  const found = bound.filter((address) => !isLoopback(multiaddr(address))).flatMap((address) => {
    const [, protocol, ip, , port] = address.split('/')
    // A listener on `::` also accepts IPv4.
    const families = ip === '::' ? ['IPv4', 'IPv6'] : ip === '0.0.0.0' ? ['IPv4'] : undefined
    const hosts =
      families?.flatMap((family) =>
        own.filter((each) => each.family === family).map((each) => `/ip${family.slice(-1)}/${each.address}`)
      ) ?? [`/${protocol}/${ip}`]
    return [...named, ...hosts].map((host) => `${host}/tcp/${port}`)
  })
  return [...new Set(found)].map((address) => multiaddr(address)).filter((address) => !isLoopback(address))
}
