/** The `ipfs_connector.ipfshttp` section: the connection to kubo's HTTP API. */
import { multiaddr } from '@multiformats/multiaddr'
import { authSecretError } from '../../ipfs/kubo/auth.ts'
import { amount, duration, field, flag, hour, minute, optionalDuration, second, text } from '../schema/fields.ts'
import type { SchemaValues } from '../schema/schema.ts'
import { schema } from '../schema/schema.ts'
import { multiaddrKind } from '../schema/value-types.ts'

export const ipfsHttpSchema = schema({
  nodeMultiaddress: field(multiaddrKind, multiaddr('/ip4/127.0.0.1/tcp/5001'), { required: true }),
  nodeAuthorization: text('', {
    extension: true,
    hide: 'when zero',
    zeroIsDefault: true,
    secret: true,
    check: authSecretError
  }),
  connectSwarmsDelay: optionalDuration(30 * second),
  ipfsRequestTimeout: duration(5 * minute),
  pinTimeout: duration(2 * minute),
  unpinTimeout: duration(3 * hour),
  repogcTimeout: duration(24 * hour),
  informerTriggerInterval: amount(0),
  unpinDisable: flag(false, { hide: 'when zero' })
})

export type IpfsHttpConfig = SchemaValues<typeof ipfsHttpSchema>
