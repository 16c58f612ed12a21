/** `store salvage`: copies the intact blocks of packs into CAR files that other programs accept. */
import { readdir, stat } from 'node:fs/promises'
import { errorText } from '../../../../src/base/component.ts'
import { formatCount, plural } from '../../../../src/base/encoding/counts.ts'
import { isDiskFull } from '../../../ipfs/disk-full.ts'
import { packsIn } from '../../../ipfs/store/disk-editor.ts'
import { pathOfDisk, readDisks } from '../../../ipfs/store/disk-list.ts'
import { salvagePack } from '../../../ipfs/store/salvage.ts'
import { readId } from '../../../ipfs/store/store-id.ts'
import { makeFolder } from '../../../system/chown.ts'
import { humanBytes } from '../../ctl/format/humanize.ts'
import { wrapped } from '../../ctl/format/table.ts'
import { type Progress, withProgress } from '../../ctl/progress/with-progress.ts'
import { exitCodes } from '../../ctl/report-error.ts'
import { doing, type ServiceContext } from '../context.ts'
import { locateStore, type StoreFlags, whileStopped } from './locate.ts'

export async function salvage (
  context: ServiceContext,
  [output = '', ...given]: readonly string[],
  flags: StoreFlags
): Promise<number> {
  const run = async (sources: readonly string[]): Promise<number> => {
    const { blocks, problems } = await withProgress(
      context,
      async (progress) => await salvageAll(sources, output, progress)
    )
    if (blocks === 0) throw new Error('no block was saved. Name pack files, or a folder such as helia/blocks/packs')
    context.out(wrapped(`Saved ${plural(blocks, 'block')} in ${output}.`))
    return problems === 0 ? 0 : exitCodes.damage
  }
  return await doing('salvaging the packs', async () => {
    if (given.length > 0) return await run(given)
    const located = await locateStore(context, flags)
    const disks = await readDisks(located.store)
    // Require a stopped peer, because a running one could move blocks into a pack that was already read.
    return await whileStopped(located, async () => await run(disks.map((disk) => pathOfDisk(located.store, disk))))
  })
}

async function packsOf (source: string): Promise<readonly string[]> {
  if (!(await stat(source)).isDirectory()) return [source]
  const packs = await packsIn(source)
  if (packs.length === 0 && await readId(source) === undefined) throw new Error('this folder has no packs')
  return packs
}

async function salvageAll (
  sources: readonly string[],
  output: string,
  { update, warn }: Progress
): Promise<{ readonly blocks: number, readonly problems: number }> {
  await makeFolder(output)
  if ((await readdir(output)).length > 0) throw new Error(`${output} is not empty. Name a new folder`)
  const count = { blocks: 0, problems: 0 }
  const report = (path: string, problem: unknown): undefined => {
    if (isDiskFull(problem)) throw new Error(`the disk of ${output} is full. Use a larger one`, { cause: problem })
    count.problems++
    warn(`${path}: ${errorText(problem)}`)
  }
  const lists = sources.map(async (source) =>
    await packsOf(source).catch((error: unknown) => report(source, error)) ?? []
  )
  const packs = (await Promise.all(lists)).flat()
  for (const [index, path] of packs.entries()) {
    update(`Reading pack ${formatCount(index + 1)} of ${formatCount(packs.length)}`)
    try {
      const { blocks, skipped } = await salvagePack(path, output)
      count.blocks += blocks
      if (skipped > 0) report(path, `skipped ${humanBytes(skipped)} of damaged or unreadable data`)
    } catch (error) {
      report(path, error)
    }
  }
  return count
}
