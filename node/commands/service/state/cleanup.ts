/** `ipfs-cluster-service state cleanup`: removes the peer's pinset. */
import { plural } from '../../../../src/base/encoding/counts.ts'
import { confirm } from '../../prompt.ts'
import type { ServiceContext } from '../context.ts'
import { CommandError, doing } from '../context.ts'
import { withState } from './open-state.ts'

/** Suggests an export if the peer has pins. Never rejects, because an unreadable state can still be removed. */
async function recommendExport (context: ServiceContext): Promise<void> {
  await withState(context, async (state) => {
    const count = await state.count?.() ?? 0
    if (count === 0) return
    context.err(`This server has ${plural(count, 'file')}. To keep a copy, run \`state export -f pins.json\` first.\n`)
  }).catch((error: unknown) => context.logger.forComponent('service').debug('failed to count the pins:', error))
}

export async function stateCleanup (context: ServiceContext, force: boolean): Promise<void> {
  if (!force) {
    await recommendExport(context)
    const answer = await confirm(context, 'The peer state will be removed.  Existing pins may be lost.')
    if (answer === undefined) {
      throw new CommandError(
        'cleaning the state',
        'confirmation required, but stdin is closed. Nothing was removed. Use --force'
      )
    }
    if (!answer) return
  }
  await withState(context, async (state) => {
    await doing('cleaning the state', async () => {
      await state.clear()
    })
  })
  context.logger.forComponent('service').info('data correctly cleaned up')
}
