/** `ipfs-cluster-service state export`: writes the pinset as one JSON object per line. */
import type { PinsetReader } from '../../../../src/pinset/reader/pinset.ts'
import type { ServiceContext } from '../context.ts'
import { writeOut } from '../output.ts'
import { withState } from './open-state.ts'

const encoder = new TextEncoder()
const lineEnd = encoder.encode('\n')

/** Yields the pinset in chunks of whole lines. */
export async function* pinsetText (pinset: PinsetReader): AsyncGenerator<Uint8Array> {
  for await (const lines of pinset.lines()) yield Buffer.concat(lines.flatMap((line) => [line, lineEnd]))
}

export async function stateExport (context: ServiceContext, path: string | undefined): Promise<void> {
  await withState(context, async (state) => {
    await state.read(async (pinset) => await writeOut(context, path, 'the export', pinsetText(pinset)))
  })
  context.logger.forComponent('service').info('state successfully exported')
}
