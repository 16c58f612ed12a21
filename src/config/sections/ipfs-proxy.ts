/** The `api.ipfsproxy` section. */
import { multiaddr } from '@multiformats/multiaddr'
import { authSecretError } from '../../content/ipfs/kubo/auth.ts'
import { field, flag, headerSizeLimit, minute, optionalDuration, second, text } from '../schema/fields.ts'
import type { SchemaValues } from '../schema/schema.ts'
import { schema } from '../schema/schema.ts'
import { multiaddrKind, stringsOfMultiaddrs, textList } from '../schema/value-types.ts'

const defaultNode = multiaddr('/ip4/127.0.0.1/tcp/5001')

/**
 * The [IPFS proxy](../apis.md#the-ipfs-proxy), which serves kubo's RPC API and applies pins and adds to the whole
 * cluster.
 */
export const ipfsProxySchema = schema({
  /** The TCP addresses or Unix sockets on which the proxy listens. It has no users of its own. */
  listenMultiaddress: field(stringsOfMultiaddrs, [multiaddr('/ip4/127.0.0.1/tcp/9095')], { zeroIsDefault: true }),
  /** The address of the kubo RPC API to which other requests are forwarded. Ignored with the embedded store. */
  nodeMultiaddress: field({
    ...multiaddrKind,
    decode: (value) => value === '' ? defaultNode : multiaddrKind.decode(value)
  }, defaultNode),
  /** Whether to connect to `node_multiaddress` with HTTPS. */
  nodeHttps: flag(false, { hide: 'when zero' }),
  /** The credentials to add to forwarded requests that have none: `basic:USER:PASSWORD` or `bearer:TOKEN`. */
  nodeAuthorization: text('', {
    extension: true,
    hide: 'when zero',
    zeroIsDefault: true,
    secret: true,
    check: authSecretError
  }),
  /** The file to which the access log is appended. If empty, requests go to the peer's log. */
  logFile: text('', { zeroIsDefault: true }),
  /** The timeout for reading a whole request, including its body. `0s` disables it. */
  readTimeout: optionalDuration(0),
  /** The timeout for reading the request headers. `0s` disables it. */
  readHeaderTimeout: optionalDuration(5 * second),
  /** The timeout from the end of the request headers to the end of the response. `0s` disables it. */
  writeTimeout: optionalDuration(0),
  /** How long an idle keep-alive connection stays open. `0s` disables the timeout. */
  idleTimeout: optionalDuration(minute),
  /** The size limit for request headers in bytes, at least 4096. As in Go, another 4096 bytes are tolerated. */
  maxHeaderBytes: headerSizeLimit,
  /**
   * The headers to copy from kubo to the responses that the proxy generates itself, in addition to the CORS headers.
   */
  extractHeadersExtra: field(textList, [], { hide: 'at default', zeroIsDefault: true }),
  /** The kubo endpoint that the proxy requests to obtain those headers. */
  extractHeadersPath: text('/api/v0/version', { hide: 'at default', zeroIsDefault: true }),
  /** How long the proxy caches those headers. With `0s`, they never expire. */
  extractHeadersTtl: optionalDuration(5 * minute, { hide: 'at default' })
})

export type IpfsProxyConfig = SchemaValues<typeof ipfsProxySchema>
