/** `store convert`: changes the format of a stopped peer's store. */
import { formatCount, plural } from '../../../../src/base/encoding/counts.ts'
import { convertStore } from '../../../ipfs/store/convert/convert.ts'
import { humanBytes } from '../../ctl/format/humanize.ts'
import { wrapped } from '../../ctl/format/table.ts'
import { type Progress, withProgress } from '../../ctl/progress/with-progress.ts'
import { exitCodes } from '../../ctl/report-error.ts'
import { CommandError, doing, type ServiceContext } from '../context.ts'
import { locateStore, type StoreFlags, whileStopped } from './locate.ts'

const converting = 'converting the store'
const formatNames = { packs: 'packs', files: 'block files' } as const

export async function convert (context: ServiceContext, target: string, flags: StoreFlags): Promise<number> {
  if (target !== 'packs' && target !== 'files') {
    throw new CommandError(converting, `the format must be "packs" or "files", not "${target}"`)
  }
  const located = await locateStore(context, flags)
  const count = { blocks: 0, bytes: 0, total: 0, skipped: 0 }
  const run = async ({ update, warn }: Progress): Promise<boolean> =>
    await convertStore(located, target, {
      reserves: located.reserves,
      log: context.logger.forComponent('helia'),
      onScan: (done, total) => update(`Indexed ${humanBytes(done)} of ${humanBytes(total)}`),
      onTotal: (blocks) => void (count.total = blocks),
      onMoved: (blocks, bytes) => {
        count.blocks += blocks
        count.bytes += bytes
        const total = Math.max(count.total, count.blocks)
        update(`Moved ${formatCount(count.blocks)} of ${plural(total, 'block')} (${humanBytes(count.bytes)})`)
      },
      onSkipped: (location, reason) => {
        count.skipped++
        warn(`Not converted: ${location}: ${reason}`)
      }
    })
  const isConverted = await doing(
    converting,
    async () => await whileStopped(located, async () => await withProgress(context, run))
  )
  context.out(wrapped(
    isConverted
      ? `${located.store} now has ${formatNames[target]}. Moved ${plural(count.blocks, 'block')} (${
        humanBytes(count.bytes)
      }).`
      : `Nothing to convert: ${located.store} already has ${formatNames[target]}.`
  ))
  if (count.skipped === 0) return 0
  context.err(wrapped('Some content was damaged. At its next start, the server fetches what its files lack.'))
  return exitCodes.damage
}
