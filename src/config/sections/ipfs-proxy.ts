/** The `api.ipfsproxy` section. */
import { multiaddr } from '@multiformats/multiaddr'
import { authSecretError } from '../../ipfs/kubo/auth.ts'
import { field, flag, integer, minute, optionalDuration, second, text } from '../schema/fields.ts'
import type { SchemaValues } from '../schema/schema.ts'
import { schema } from '../schema/schema.ts'
import { multiaddrKind, stringsOfMultiaddrs, textList } from '../schema/value-types.ts'

const defaultNode = multiaddr('/ip4/127.0.0.1/tcp/5001')

export const ipfsProxySchema = schema({
  listenMultiaddress: field(stringsOfMultiaddrs, [multiaddr('/ip4/127.0.0.1/tcp/9095')], { zeroIsDefault: true }),
  nodeMultiaddress: field({
    ...multiaddrKind,
    decode: (value) => value === '' ? defaultNode : multiaddrKind.decode(value)
  }, defaultNode),
  nodeHttps: flag(false, { hide: 'when zero' }),
  nodeAuthorization: text('', {
    extension: true,
    hide: 'when zero',
    zeroIsDefault: true,
    secret: true,
    check: authSecretError
  }),
  logFile: text('', { zeroIsDefault: true }),
  readTimeout: optionalDuration(0),
  readHeaderTimeout: optionalDuration(5 * second),
  writeTimeout: optionalDuration(0),
  idleTimeout: optionalDuration(minute),
  maxHeaderBytes: integer(4096, {
    zeroIsDefault: true,
    check: (value) => value >= 4096 ? undefined : 'must be at least 4096'
  }),
  extractHeadersExtra: field(textList, [], { hide: 'at default', zeroIsDefault: true }),
  extractHeadersPath: text('/api/v0/version', { hide: 'at default', zeroIsDefault: true }),
  extractHeadersTtl: optionalDuration(5 * minute, { hide: 'at default' })
})

export type IpfsProxyConfig = SchemaValues<typeof ipfsProxySchema>
