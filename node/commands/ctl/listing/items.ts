/** The items that `pinswarm ls` lists, with their sizes and copies. */
import { accountClient } from '../../../../src/api/client/account.ts'
import { clientOf } from '../../../../src/api/client/client-of.ts'
import { checkFiles } from '../../../../src/api/client/verdict.ts'
import { replicationApi } from '../../../../src/api/definitions/replication.ts'
import { mapInOrder } from '../../../../src/base/async/concurrently.ts'
import { toArray } from '../../../../src/base/async/to-array.ts'
import { type InventoryFile, maxCheckedFiles } from '../../../../src/features/repair/inventory/report.ts'
import { isEncrypted, type NamedPin, storedPath, type Target } from '../../../client/named-pins.ts'
import { nameReader } from '../../../client/upload-token.ts'
import type { CtlContext } from '../command.ts'
import { selectorsOf } from '../lookup/resolve.ts'
import { unlessUnsupported } from '../overview.ts'

type Context = Pick<CtlContext, 'client' | 'signal' | 'backup'>

/** A pin, or an entry inside a pin. An entry inherits the copy count and the date of its pin. */
export interface Item {
  /** The displayed name, which other commands accept as an argument to select this item. */
  readonly name: string
  readonly cid: string
  readonly kind: InventoryFile['kind'] | 'symlink'
  readonly size: number | null
  readonly stored: InventoryFile | undefined
  readonly time: number
  /** The CID of the version, if the item is part of a published name. */
  readonly version?: string | undefined
  /** The number of versions that conflict with the current one, if the item is part of that current version. */
  readonly conflicts?: number | undefined
  /** The pin with whose key the file names below the item are read. */
  readonly pin: NamedPin | undefined
  /** Set if the item is part of an encrypted version or pin. Its size is then that of the ciphertext. */
  readonly encrypted?: true
  /** Set with an upload token, which learns the state of its names but not their copies, and cannot read by CID. */
  readonly own?: { readonly state: InventoryFile['state'], readonly reader: Target['reader'], readonly path: string }
}

export const collator = new Intl.Collator(undefined, { numeric: true })

/** Returns the inventory entries of these pins. The whole inventory is read only for many pins. */
async function filesOf (
  { client, signal }: Context,
  pins: readonly NamedPin[]
): Promise<ReadonlyMap<string, InventoryFile>> {
  const [api, cids] = [clientOf(replicationApi, client, { signal }), new Set(pins.map(({ cid }) => cid))]
  const check = cids.size > maxCheckedFiles
    ? undefined
    : await checkFiles(client, { cids: [...cids], sizes: true }, { signal })
  const files = new Map(check?.files.map((file) => [file.cid, file]))
  // `inventory()` must be called first, because `inventoryFiles()` does not refresh the inventory.
  if (check === undefined && await unlessUnsupported(api.inventory()) !== undefined) {
    for await (const file of api.inventoryFiles()) if (cids.has(file.cid)) files.set(file.cid, file)
  }
  return files
}

/**
 * Converts pins to items, sorted by name and then newest first. Adds the sizes and the copy counts from the peer's
 * inventory, which Go peers do not have.
 */
export async function itemsOf (
  { client, signal, backup }: Context,
  pins: readonly NamedPin[]
): Promise<readonly Item[]> {
  const files = backup === undefined ? await filesOf({ client, signal }, pins) : new Map<string, InventoryFile>()
  const selectorOf = selectorsOf(pins)
  const items = pins.toSorted((one, other) => collator.compare(one.name, other.name) || other.time - one.time).map(
    (pin): Item => {
      const stored = files.get(pin.cid)
      const { cid, time, version, published } = pin
      const item = {
        cid,
        name: selectorOf(pin),
        time,
        kind: stored?.kind ?? null,
        size: stored?.size ?? null,
        stored,
        pin,
        ...isEncrypted(pin) && { encrypted: true } as const
      }
      if (version === undefined) return item
      // The inventory has the kind and size of the content only for a current version, which it marks with `named`. For
      // any other version, use the size from the version record.
      const content = stored?.named === undefined ? { kind: null, size: version.size } : {}
      return {
        ...item,
        ...content,
        cid: version.content,
        version: cid,
        ...published && { conflicts: published.conflicts.length }
      }
    }
  )
  return backup === undefined
    ? items
    : await toArray(mapInOrder(items, async (item) => ({ ...item, ...await backup.describe(item.cid) })))
}

/** Converts a version that an upload token can read to an item. */
export async function ownItem ({ client, signal }: Context, pin: NamedPin): Promise<Item> {
  const { name, cid, time, version, published } = pin
  const files = await unlessUnsupported(toArray(accountClient(client).files({ name, signal })))
  const state = files?.find((file) => file.version === cid)?.state ?? 'unknown'
  return {
    name,
    cid: version?.content ?? cid,
    kind: null,
    size: version?.size ?? null,
    stored: undefined,
    time,
    version: cid,
    conflicts: published?.conflicts.length,
    pin,
    ...isEncrypted(pin) && { encrypted: true },
    own: { state, reader: nameReader(client, pin), path: storedPath(pin) }
  }
}
