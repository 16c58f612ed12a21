/** The `ipfs_connector.helia` section: the embedded IPFS store. The Go implementation has no such section. */
import { amount, duration, field, flag, minute, text } from '../schema/fields.ts'
import type { SchemaValues } from '../schema/schema.ts'
import { schema } from '../schema/schema.ts'
import { oneOf, sizeKind } from '../schema/value-types.ts'

const extension = true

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
   * With `network: "public"`, the pins that anyone can fetch: the [shared](../sharing.md) ones, or `all`. If a public
   * configuration lacks this key, as those of version 0.2.0 do, it is `all`.
   */
  serve: field(oneOf('shared', 'all'), 'shared', { extension }),
  /** The folder for blocks and pins. */
  folder: text('helia', { extension, zeroIsDefault: true }),
  /**
   * Whether to call fsync, so that added and pinned content survives a power loss. If false, it survives only a killed
   * process.
   */
  sync: flag(true, { extension }),
  /**
   * The capacity of the store. The `freespace` metric reports the unused part, or the free disk space if that is
   * smaller.
   */
  storageMax: field(sizeKind, 10e9, { extension, zeroIsDefault: true }),
  /** How long a pin may go without receiving a block before it fails. */
  pinTimeout: duration(2 * minute, { extension }),
  /**
   * Also publishes the informer metrics after this many pins, unpins and block writes. With 0, they are published only
   * periodically.
   */
  informerTriggerInterval: amount(0, { extension })
})

export type HeliaConfig = SchemaValues<typeof heliaSchema>
