/** `ipfs-cluster-service state cleanup`: the peer forgets the pinset. */
import { pinsText } from '../../../src/consensus/raft/errors.ts'
import type { ServiceContext } from './context.ts'
import { CommandError, doing } from './context.ts'
import type { FolderState } from './folder-state.ts'
import { withState } from './open-state.ts'
import { confirm } from './prompt.ts'

async function isWanted (context: ServiceContext, state: FolderState): Promise<boolean> {
  // A state that cannot be read can still be removed.
  const count = await state.count?.().catch(() => 0) ?? 0
  if (count > 0) {
    context.tell(`This peer has ${pinsText(count)}. To keep a copy, run \`state export -f pins.json\` first.\n`)
  }
  const answer = await confirm(context, 'The peer state will be removed.  Existing pins may be lost.')
  if (answer === undefined) {
    throw new CommandError(
      'cleaning the state',
      'nobody answers, and nothing was removed: --force removes it without a question'
    )
  }
  return answer
}

export async function stateCleanup (context: ServiceContext, force: boolean): Promise<void> {
  await withState(context, async (state) => {
    if (!force && !await isWanted(context, state)) return
    await doing('cleaning the state', async () => {
      await state.clear()
    })
    context.logger.forComponent('service').info('data correctly cleaned up')
  })
}
