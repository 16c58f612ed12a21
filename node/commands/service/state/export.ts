/** `ipfs-cluster-service state export`: writes the pinset as one JSON object per line. */
import type { Store } from '../../../../src/base/store/store.ts'
import { WithdrawalSet } from '../../../../src/cluster/withdrawals/withdrawal-set.ts'
import { withdrawnPinset } from '../../../../src/cluster/withdrawals/withdrawn-pinset.ts'
import type { Config } from '../../../../src/config/config.ts'
import type { PinsetReader } from '../../../../src/pinset/reader/pinset.ts'
import { refuseForeign } from '../../../folder/foreign-store.ts'
import { hasStore } from '../../../store/replace-store.ts'
import type { ServiceContext } from '../context.ts'
import { writeOut } from '../output.ts'
import { withStore } from './crdt-store.ts'
import { withState } from './open-state.ts'

const encoder = new TextEncoder()
const lineEnd = encoder.encode('\n')

/** Yields the pinset in chunks of whole lines. */
export async function* pinsetText (pinset: PinsetReader): AsyncGenerator<Uint8Array> {
  for await (const lines of pinset.lines()) yield Buffer.concat(lines.flatMap((line) => [line, lineEnd]))
}

/** An export has no withdrawals, so it must omit the share marks that they have voided. */
export async function readWithdrawals ({ logger }: ServiceContext, store: Store): Promise<WithdrawalSet> {
  const records = new WithdrawalSet(store)
  await records.load(Date.now(), logger.forComponent('service'))
  return records
}

/** Returns no records for a folder without a store. */
async function withdrawalsOf (context: ServiceContext, config: Config): Promise<WithdrawalSet> {
  const { folder } = config.datastore.leveldb
  if (config.consensus.raft === undefined) await refuseForeign(context.folder, config)
  return await hasStore(context.folder.at(folder))
    ? await withStore(context, folder, async (store) => await readWithdrawals(context, store))
    : new WithdrawalSet(undefined)
}

export async function stateExport (context: ServiceContext, path: string | undefined): Promise<void> {
  await withState(context, async (state, { config }) => {
    const records = await withdrawalsOf(context, config)
    await state.read(async (pinset) =>
      await writeOut(context, path, 'the export', pinsetText(withdrawnPinset(pinset, records)))
    )
  })
  context.logger.forComponent('service').info('state successfully exported')
}
