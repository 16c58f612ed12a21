/** The `ipfs_connector.helia` section: the embedded IPFS store. The Go implementation has no such section. */
import { amount, duration, field, flag, minute, text } from '../schema/fields.ts'
import type { SchemaValues } from '../schema/schema.ts'
import { schema } from '../schema/schema.ts'
import { oneOf, sizeKind } from '../schema/value-types.ts'

export const heliaSchema = schema({
  /** `private` exchanges content only with cluster peers. `public` also uses the public IPFS network. */
  network: field(oneOf('private', 'public'), 'private'),
  /** Folder for blocks and pins, relative to the configuration folder. */
  folder: text('helia', { zeroIsDefault: true }),
  /**
   * Whether to call fsync, so that added and pinned content survives a power loss. If false, the content survives a
   * killed process but may be lost in a power loss.
   */
  sync: flag(true),
  /** Storage capacity in bytes. The `freespace` metric reports the unused part. */
  storageMax: field(sizeKind, 10e9, { zeroIsDefault: true }),
  pinTimeout: duration(2 * minute),
  informerTriggerInterval: amount(0)
})

export type HeliaConfig = SchemaValues<typeof heliaSchema>
