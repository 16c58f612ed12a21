import { clientCommandOf, runClient } from '../../../node/commands/client.ts'
import type { ProcessContext } from '../../../node/commands/service/program.ts'
import { runStart } from '../../../node/commands/service/start-program.ts'

/** Runs `pinswarm` in this process. Pass it to `runInProcess`. */
export const runPinswarm = async (args: readonly string[], streams: ProcessContext): Promise<number> =>
  await (clientCommandOf(args) === undefined ? runStart : runClient)(args, streams)
