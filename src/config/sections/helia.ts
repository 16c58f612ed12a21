/** The `ipfs_connector.helia` section: the embedded IPFS store. The Go implementation has no such section. */
import type { Multiaddr } from '@multiformats/multiaddr'
import { multiaddr } from '@multiformats/multiaddr'
import { amount, duration, field, flag, minute, optionalDuration, text } from '../schema/fields.ts'
import type { SchemaValues } from '../schema/schema.ts'
import { schema } from '../schema/schema.ts'
import { multiaddrList, oneOf, sizeKind, stringsOfMultiaddrs, textList } from '../schema/value-types.ts'

const extension = true
/** Defaults are not written to the file, so that a later release can replace a service that has shut down. */
const publicSetting = { extension, hide: 'at default' } as const

/** Not 4001, which a kubo on the same host needs. */
export const defaultPublicPort = 4011
export const defaultPublicListen: readonly Multiaddr[] = ['/ip4/0.0.0.0', '/ip6/::'].map((host) =>
  multiaddr(`${host}/tcp/${defaultPublicPort}`)
)

export const defaultStoreFormat: 'files' | 'packs' = 'packs'

const defaultBootstrap: readonly Multiaddr[] = [
  '/dnsaddr/bootstrap.libp2p.io/p2p/QmNnooDu7bfjPFoTZYxMNLWUQJyrVwtbZg5gBMjTezGAJN',
  '/dnsaddr/bootstrap.libp2p.io/p2p/QmbLHAnMoJPWSCR5Zhtx6BHJX9KiKNN6tpvbUcqanj75Nb',
  '/dnsaddr/bootstrap.libp2p.io/p2p/QmcZf59bWwK5XFi76CZX8cbJ4BhTzzA3gU1ZjYZcYW3dwt',
  '/dnsaddr/va1.bootstrap.libp2p.io/p2p/12D3KooWKnDdG3iXw9eTFijk3EWSunZcFi54Zka4wmtqtt6rPxc8',
  '/ip4/104.131.131.82/tcp/4001/p2p/QmaCpDMGvV2BGHeYERUEnRQAwe3N8SzbUtfsmvsqQLuvuJ'
].map((address) => multiaddr(address))

/** Returns a check that names the first item that does not match `pattern`. */
const each = (pattern: RegExp, expected: string) => (items: ReadonlyArray<Multiaddr | string>): string | undefined => {
  const wrong = items.find((item) => !pattern.test(item.toString()))
  return wrong === undefined ? undefined : `${wrong.toString()} must be ${expected}`
}

const checkListen = each(
  /^\/ip[46]\/[^/]+\/tcp\/\d+(?:\/ws)?$|\/p2p\/[^/]+\/p2p-circuit$/,
  'a TCP address, a WebSocket address without TLS, or the address of a relay followed by /p2p-circuit'
)
const checkUrls = (urls: readonly string[]): string | undefined =>
  urls.every((url) => /^https?:\/\/[^/?#@\s]+\/?$/.test(url) && URL.canParse(url))
    ? undefined
    : 'must be http or https addresses without a path or credentials, such as https://example.com'

/**
 * The [embedded IPFS store](../storage.md), which `init --ipfs helia` selects. It cannot be combined with `ipfshttp`.
 */
export const heliaSchema = schema({
  /**
   * `private` exchanges content only with cluster peers and their IPFS nodes. `public` also uses the public IPFS
   * network.
   */
  network: field(oneOf('private', 'public'), 'private', { extension }),
  /**
   * With `network: "public"`, the pins that anyone can fetch: the [shared](../sharing.md) ones, or `all`.
   * @default `"all"`
   */
  serve: field(oneOf('shared', 'all'), 'shared', { extension }),
  /**
   * Which content is [requested from the public IPFS network](../sharing.md#what-is-requested) if the cluster lacks it.
   * `external` requests only the content of external pins. `all` also requests content that was added to the cluster.
   * Applies only with `network: "public"`.
   */
  fetch: field(oneOf('external', 'all'), 'external', publicSetting),
  /**
   * The addresses on which the [public IPFS node](../sharing.md#the-public-ipfs-network) listens. If the default port is in use, the node
   * takes the next free one.
   */
  listenMultiaddress: field<readonly Multiaddr[]>(stringsOfMultiaddrs, defaultPublicListen, {
    ...publicSetting,
    check: checkListen
  }),
  /** The addresses that the public IPFS node gives to other nodes. If empty, those on which it listens. */
  announceMultiaddress: field(stringsOfMultiaddrs, [], publicSetting),
  /** Whether to [announce](../sharing.md#announcements) the roots of shared pins in the public DHT. */
  announce: flag(false, publicSetting),
  /**
   * With `announce`, whether to also announce [the files and folders inside](../sharing.md#files-inside-folders) those
   * roots, so that other nodes find them by their own CIDs.
   */
  announceEntries: flag(false, publicSetting),
  /**
   * With `announce`, whether to add the HTTPS address in `gateway.url` to the announcements, so that
   * [browsers can fetch](../sharing.md#let-browsers-fetch-from-the-cluster) from this peer's gateway. The address is
   * omitted while the gateway serves less than the public IPFS node.
   */
  announceGateway: flag(false, publicSetting),
  /** The peers through which the node joins the public DHT. */
  bootstrap: field<readonly Multiaddr[]>(multiaddrList, defaultBootstrap, {
    ...publicSetting,
    check: each(/\/p2p\/[^/]+$/, 'an address that ends in /p2p/<peer ID>')
  }),
  /**
   * The private addresses that the node dials if a [customer's pin](../customers.md#accept-pins-from-ipfs-pin-remote) names them in `origins`: exact
   * addresses, or ranges such as `/ip4/192.168.0.0/ipcidr/16`.
   */
  privateOrigins: field(stringsOfMultiaddrs, [], publicSetting),
  /** The HTTP routers that are asked for providers, in addition to the DHT. */
  delegatedRouters: field(textList, ['https://delegated-ipfs.dev', 'https://cid.contact'], {
    ...publicSetting,
    check: checkUrls
  }),
  /** The trustless gateways that are asked for blocks that no provider delivers. */
  fallbackGateways: field(textList, ['https://trustless-gateway.link', 'https://4everland.io'], {
    ...publicSetting,
    check: checkUrls
  }),
  /** Whether the node answers the DHT queries of other nodes. Enable it only on a public address. */
  dhtServer: flag(false, publicSetting),
  /** Whether the node relays connections between other nodes. */
  relayServer: flag(false, publicSetting),
  /** The folder for blocks and pins. */
  folder: text('helia', { extension, zeroIsDefault: true }),
  /**
   * The [format](../storage.md#packs-and-block-files) of a new store: `packs`, or `files` for one file per block. An
   * existing store changes only with `store convert`.
   */
  format: field(oneOf('files', 'packs'), defaultStoreFormat, { extension, hide: 'at default' }),
  /**
   * Whether to call fsync, so that added and pinned content survives a power loss. If false, it survives only a killed
   * process.
   */
  sync: flag(true, { extension }),
  /**
   * Whether to [test an idle disk](../reference/recovery.md#a-disk-that-fails-or-hangs) once a day instead of every hour, so that it
   * can stay spun down. The copies on a dead disk then count for up to a day.
   */
  letDisksSleep: flag(false, { extension, hide: 'when zero' }),
  /**
   * The capacity of the store. The `freespace` metric reports the part that is unused or can be reclaimed, or less if
   * the disk is smaller.
   */
  storageMax: field(sizeKind, 10e9, { extension, zeroIsDefault: true }),
  /**
   * How often the store deletes garbage, including removed files whose time in [the bin](../storage.md#the-bin) is
   * over. With 0, it does so only when it needs space.
   */
  gcInterval: optionalDuration(0, { extension, hide: 'when zero' }),
  /** How long a pin may go without receiving a block before it fails. */
  pinTimeout: duration(2 * minute, { extension }),
  /**
   * Also publishes the informer metrics after this many pins, unpins and block writes. With 0, they are published only
   * periodically.
   */
  informerTriggerInterval: amount(0, { extension })
})

export type HeliaConfig = SchemaValues<typeof heliaSchema>

/** The keys that every new section needs, because a section without them behaves as in earlier releases. */
export const newStoreKeys = { serve: 'shared', gc_interval: '24h0m0s' } as const
