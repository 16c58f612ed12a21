/**
 * Preserves a peer's old pinset when it joins another cluster. The pinset is exported to a file, and its content stays
 * pinned until the user chooses to keep or drop it.
 */
import { join } from 'node:path'
import type { FormerChoice } from '../../../../src/cluster/former-pin-records.ts'
import { addFormerPins, chooseForFormer, formerPins } from '../../../../src/cluster/former-pin-records.ts'
import { withdrawnPinset } from '../../../../src/cluster/withdrawals/withdrawn-pinset.ts'
import type { Config } from '../../../../src/config/config.ts'
import type { ServiceContext } from '../context.ts'
import { doing } from '../context.ts'
import { writeOut } from '../output.ts'
import { readCrdtState, withStore } from '../state/crdt-store.ts'
import { pinsetText, readWithdrawals } from '../state/export.ts'

/**
 * Saves the pinset of the cluster that the peer is leaving. Exports it to `pins.json` in the backup folder `aside`, and
 * records its pins in the new store (the folder `place`) until the user keeps or drops them. Pins recorded for earlier
 * clusters are carried over too. Returns the total number of recorded pins.
 */
export async function saveFormerPins (
  context: ServiceContext,
  config: Config,
  { aside, place, choice }: {
    readonly aside: string,
    readonly place: string,
    readonly choice: FormerChoice | undefined
  }
): Promise<number> {
  return await withStore(
    context,
    config.datastore.leveldb.folder,
    async (store) =>
      await withStore(context, place, async (next) => {
        const state = await readCrdtState(context, store, config.consensus.crdt.datastoreNamespace)
        const pinset = withdrawnPinset(state.pinset, await readWithdrawals(context, store))
        await writeOut(context, join(aside, 'pins.json'), 'the pinset', pinsetText(pinset))
        const count = await doing(
          'saving the previous pinset',
          async () => await addFormerPins(next, formerPins(store)) + await addFormerPins(next, pinset.pins())
        )
        if (choice !== undefined) await chooseForFormer(next, choice)
        return count
      })
  )
}
