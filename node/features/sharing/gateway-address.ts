/**
 * Decides whether announcements include the HTTPS address of the gateway. kubo prefers that address, and does not fall
 * back to libp2p after a 404. DHT servers store addresses per peer, so the gateway must serve every block that the
 * public IPFS node serves.
 */
import { type Multiaddr, multiaddr } from '@multiformats/multiaddr'
import type { CID } from 'multiformats/cid'
import { isIP } from 'node:net'
import type { AbortOptions, Logger } from '../../../src/base/component.ts'
import type { GatewayConfig } from '../../../src/config/sections/gateway.ts'
import type { Serve } from '../../../src/features/sharing/public-content.ts'
import type { PinJson } from '../../../src/model/pin/pin-json.ts'
import type { Pin } from '../../../src/model/pin/pin.ts'
import { pinTypeFlag } from '../../../src/model/pin/pin.ts'
import { isShared } from '../../../src/model/pin/sharing.ts'
import type { PinsetReader } from '../../../src/pinset/reader/pinset.ts'
import { mayBePublic } from '../../ipfs/dht/address-guard.ts'

export interface GatewayAddressComponents {
  /** Returns the settings of the gateway while it listens. */
  readonly gateway: () => GatewayConfig | undefined
  readonly pinset: Pick<PinsetReader, 'listed'>
  /** Called when the address starts or ceases to be announced. */
  readonly onChange: () => void
  readonly log: Logger
}

/** The address to announce, or a message with the reason for its omission and the remedy. */
export type GatewayDecision =
  | { readonly address: Multiaddr, readonly omission?: undefined }
  | { readonly address?: undefined, readonly omission: string }

/** Returns the address under which IPFS nodes and browsers fetch from a gateway. They accept only HTTPS. */
export function httpsAddress (gatewayUrl: string): Multiaddr | undefined {
  const url = URL.parse(gatewayUrl)
  if (url?.protocol !== 'https:') return undefined
  const host = url.hostname.replace(/^\[|[\].]$/g, '')
  const address = multiaddr(`/${isIP(host) === 0 ? 'dns' : `ip${isIP(host)}`}/${host}/tcp/${url.port || 443}/tls/http`)
  return mayBePublic(address) ? address : undefined
}

/** Returns true if the host of `url` is a website, on which `/ipfs/CID` is a path inside that site. */
function isWebsite ({ url, sites, subdomainHost }: GatewayConfig): boolean {
  const host = new URL(url).hostname.replace(/\.$/, '')
  return Object.hasOwn(sites, host)
    || (subdomainHost !== '' && ['ipfs', 'ipns'].some((namespace) => host.endsWith(`.${namespace}.${subdomainHost}`)))
}

const omitted = (reason: string, remedy: string): GatewayDecision => ({
  omission: `The address of the gateway is not announced, because ${reason}. To announce it, ${remedy}.`
})

export class GatewayAddress {
  readonly #components: GatewayAddressComponents
  readonly #serve: Serve
  /**
   * The CIDs of the sharded files that the public IPFS node serves. It indexes their blocks as it sends them. The
   * gateway does not, so it serves these blocks only under their root.
   */
  readonly #sharded = new Set<string>()
  /** The CIDs of the pins that changed before `load` finished. Undefined once it has. */
  #changedEarly: Set<string> | undefined = new Set()
  #logged = ''

  /** `serve` selects the pins that the public IPFS node serves. */
  constructor (components: GatewayAddressComponents, serve: Serve) {
    this.#components = components
    this.#serve = serve
  }

  /** Finds the sharded files in the pinset. The address is omitted until this has finished. */
  async load ({ signal }: AbortOptions = {}): Promise<void> {
    for await (const pins of this.#components.pinset.listed({ types: pinTypeFlag('meta-pin'), signal })) {
      for (const pin of pins) {
        if (this.#changedEarly?.has(pin.cid) !== true && this.#isServedSharded(pin)) this.#sharded.add(pin.cid)
      }
    }
    this.#changedEarly = undefined
    this.report()
  }

  /** Call it with each added or changed pin before announcing that pin, and without `pin` after a removal. */
  changed (cid: CID, pin?: Pin): void {
    const key = cid.toString()
    const count = this.#sharded.size
    this.#changedEarly?.add(key)
    if (pin !== undefined && this.#isServedSharded(pin)) this.#sharded.add(key)
    else this.#sharded.delete(key)
    if (this.#sharded.size !== count) this.report()
  }

  /** Logs the decision if it has changed. Call it when the gateway or its settings may have changed. */
  report (): void {
    if (this.#changedEarly !== undefined) return
    const { log, onChange } = this.#components
    const { address, omission } = this.decide()
    const text = omission ?? `The address of the gateway is announced: ${address.toString()}`
    if (text === this.#logged) return
    this.#logged = text
    log[address === undefined ? 'warn' : 'info'](text)
    onChange()
  }

  decide (): GatewayDecision {
    const gateway = this.#components.gateway()
    if (gateway === undefined) {
      return omitted('no gateway runs on this machine', 'set gateway.listen_multiaddress to a free address')
    }
    const address = httpsAddress(gateway.url)
    if (address === undefined) {
      return omitted('IPFS nodes accept only a public HTTPS address', 'set gateway.url to such an address')
    }
    if (isWebsite(gateway)) {
      return omitted(
        'the host in gateway.url serves a website instead of blocks',
        'use a host that is neither in gateway.sites nor a subdomain for a CID or an IPNS name'
      )
    }
    if (this.#serve === 'all' && gateway.serve !== 'all') {
      return omitted(
        'this machine serves all files over libp2p, but its gateway serves only shared files',
        'set ipfs_connector.helia.serve and gateway.serve to the same value, and restart'
      )
    }
    const [sharded] = this.#sharded
    if (sharded !== undefined) {
      return omitted(
        `the gateway does not serve the blocks of sharded files, such as ${sharded}`,
        `${this.#serve === 'all' ? 'unpin' : 'unshare'} all sharded files. You can add them again without sharding`
      )
    }
    return this.#changedEarly === undefined ? { address } : omitted('the server is still starting', 'wait')
  }

  #isServedSharded (pin: Pin | PinJson): boolean {
    return pin.type === 'meta-pin' && (this.#serve === 'all' || isShared(pin))
  }
}
