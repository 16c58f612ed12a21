/** The `ipfs_connector.ipfshttp` section: the connection to kubo's HTTP API. */
import { multiaddr } from '@multiformats/multiaddr'
import { authSecretError } from '../../content/ipfs/kubo/auth.ts'
import { amount, duration, field, flag, hour, minute, optionalDuration, second, text } from '../schema/fields.ts'
import type { SchemaValues } from '../schema/schema.ts'
import { schema } from '../schema/schema.ts'
import { multiaddrKind } from '../schema/value-types.ts'

/** The [connection to kubo](../setup.md#connect-to-kubo), which is used unless `helia` is configured. */
export const ipfsHttpSchema = schema({
  /** The address of kubo's RPC API. */
  nodeMultiaddress: field(multiaddrKind, multiaddr('/ip4/127.0.0.1/tcp/5001'), { required: true }),
  /** The credentials for a kubo with `API.Authorizations`: `basic:USER:PASSWORD` or `bearer:TOKEN`. */
  nodeAuthorization: text('', {
    extension: true,
    hide: 'when zero',
    zeroIsDefault: true,
    secret: true,
    check: authSecretError
  }),
  /**
   * The delay after startup before the peer connects its kubo to the IPFS nodes of the other peers. `0s` disables this.
   */
  connectSwarmsDelay: optionalDuration(30 * second),
  /** The timeout for requests to kubo, except for pins, unpins and garbage collection. */
  ipfsRequestTimeout: duration(5 * minute),
  /** How long a pin may go without receiving a block before it fails. */
  pinTimeout: duration(2 * minute),
  /** The timeout for an unpin request. */
  unpinTimeout: duration(3 * hour),
  /** The timeout for a garbage collection. */
  repogcTimeout: duration(24 * hour),
  /**
   * Also publishes the informer metrics after this many pins, unpins and block writes. With 0, they are published only
   * periodically.
   */
  informerTriggerInterval: amount(0),
  /** If true, the peer does not unpin content from kubo, and unpin operations fail with an error. */
  unpinDisable: flag(false, { hide: 'when zero' })
})

export type IpfsHttpConfig = SchemaValues<typeof ipfsHttpSchema>
