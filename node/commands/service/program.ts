/** Main module of `ipfs-cluster-service`: parses the arguments, runs the command and returns the exit code. */
import { dirname } from 'node:path'
import { isLockTaken } from '../../folder/lock.ts'
import { loggerFromEnvironment } from '../../observations/logger.ts'
import type { Values } from '../cli/flags.ts'
import { helpText } from '../cli/help.ts'
import { runProgram } from '../cli/run.ts'
import { serviceProgram } from './commands.ts'
import type { ServiceContext } from './context.ts'
import { doing, reportError, waysToStop } from './context.ts'
import type { commonFlags } from './flags.ts'

export type ProcessContext = Omit<ServiceContext, 'folder' | 'logger'>

/** Runs the program and returns its exit code. */
export async function runService (args: readonly string[], streams: ProcessContext): Promise<number> {
  return await runProgram(serviceProgram, args, streams, async ({ words, command, args: [unknown], globals, run }) => {
    if (command.run === undefined) {
      const help = helpText(serviceProgram.name, words, command)
      if (words.length === 0) streams.out(help)
      else if (unknown === undefined) streams.err(help)
      if (unknown !== undefined) streams.err(`error: unknown command '${unknown}'\n`)
      return 1
    }
    const { environment } = streams
    const { config, debug, loglevel = environment['IPFS_CLUSTER_LOG_LEVEL'] } = globals as Values<typeof commonFlags>
    const logger = await doing('setting the log level', () => loggerFromEnvironment({ loglevel, debug }, environment))
    const { defaultFolder, folderAt } = await import('../../folder/folder.ts')
    return await run({ ...streams, logger, folder: folderAt(config ?? defaultFolder(environment)) })
  }).catch((error: unknown) => {
    // Go's message stays as it is. It advises removing the lock, so the safe remedy comes first.
    if (error instanceof Error && isLockTaken(error.cause)) {
      streams.err(`If a server is running in this folder, stop it first, ${waysToStop(dirname(error.cause.path))}.\n`)
    }
    return reportError(serviceProgram.name, error, streams)
  })
}
