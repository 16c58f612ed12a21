/** The commands of `pinswarm`, or of `npm start` in a clone. The code that runs a peer is loaded on demand. */
import { version } from '../../../src/base/version.ts'
import { loggerFromEnvironment, valueOf } from '../../observations/logger.ts'
import type { Command, Program } from '../cli/command.ts'
import { unknownCommandText, usageText } from '../cli/errors.ts'
import { dashed, UsageError } from '../cli/flags.ts'
import { helpText } from '../cli/help.ts'
import { runProgram } from '../cli/run.ts'
import { clientCommands, clientFlags } from '../client.ts'
import { folderCommands, serviceProgram } from './commands.ts'
import type { ServiceContext } from './context.ts'
import { command, doing, reportError } from './context.ts'
import { portableFlag } from './flags.ts'
import { inviteCommand, joinDefinition } from './join/commands.ts'
import type { JoinFlags } from './join/join.ts'
import type { ProcessContext } from './program.ts'
import { type StartFlags, startFlags } from './start-flags.ts'

/**
 * Creates a placeholder so that a client command (see ../client.ts) appears in the help. The placeholder runs only if
 * the user puts an option for starting a peer before the command, so it reports a usage error.
 */
const listed = (name: string, client: Command): Command<ServiceContext> => ({
  summary: client.summary,
  ...client.commands
    && {
      commands: Object.fromEntries(Object.entries(client.commands).map(([word, inner]) => [word, listed(name, inner)]))
    },
  load: () =>
    Promise.reject(
      new UsageError(`options for starting pinswarm cannot be used with '${name}'. Remove them from before the command`)
    )
})

const autostart = command({
  summary: 'Run the server in the background, and start it at login or boot',
  notes:
    `This needs no root or administrator rights. It uses a systemd user unit on Linux, a launchd agent on macOS, and a
scheduled task on Windows. Each folder has its own autostart; select the folder with --config.`,
  commands: {
    on: command({
      summary: 'Start or restart the server in the background, and turn autostart on',
      notes:
        `The server restarts after a crash. If it already runs in a terminal, the background server takes over when you stop
it there. Run this command again after you have upgraded pinswarm or edited service.json.`,
      flags: { portable: portableFlag },
      run: async (context) => await (await import('./autostart.ts')).turnOn(context)
    }),
    off: command({
      summary: 'Stop the background server, and turn autostart off',
      run: async (context) => await (await import('./autostart.ts')).turnOff(context)
    }),
    status: command({
      summary: 'Show whether the server runs, when it starts, and where its log is',
      notes: 'The exit code is 0 if the server runs and the system will start it again, and 1 otherwise.',
      run: async (context) => await (await import('./autostart.ts')).showStatus(context)
    })
  }
})

export const startProgram: Program<ServiceContext> = {
  name: 'pinswarm',
  version: `pinswarm version ${version}`,
  summary: 'Keep copies of your files on several machines',
  description: `Keeps copies of your files on several machines.

Without a command, runs pinswarm on this machine. The first start creates a cluster. Leave it running, and use a second
terminal for the commands.`,
  usage: '[command] [command options] [arguments]',
  flags: startFlags,
  hasExtendedSyntax: true,
  hasFlagsAnywhere: true,
  sections: {
    'Everyday commands': ['add', 'publish', 'ls', 'get', 'status', 'backup', 'restore', 'jobs'],
    Files: ['cat', 'rm', 'name', 'share', 'unshare', 'keygen', 'account', 'pin', 'recover', 'import-kubo'],
    Machines: ['invite', 'join', 'autostart', 'peers', 'settings', 'health']
  },
  examples: [
    ['', 'start pinswarm on this machine'],
    ['invite', 'print the command that adds another machine'],
    ['autostart on', 'run it in the background, and start it at login'],
    ['add -r photos', 'add a folder'],
    ['ls photos', 'list the files in it'],
    ['get photos/cat.jpg', 'download one of them'],
    ['status', 'check that the files are safe'],
    ['backup /mnt/backup', 'back up all files'],
    ['restore /mnt/backup', 'bring them back, also into a new cluster'],
    ['get --backup /mnt/backup photos', 'read one of them, without a cluster']
  ],
  notes:
    `--config works before and after a command. So do --host, --enc and --force-http, for the commands that contact a machine.

The IPFS Cluster programs are available as \`pinswarm service\`, \`pinswarm ctl\` and \`pinswarm follow\`. They take these options only before their command.`,
  commands: {
    invite: inviteCommand,
    join: command({
      ...joinDefinition,
      summary: 'Join a cluster permanently, and start pinswarm',
      // The cast is safe, because this program sets `hasFlagsAnywhere`, so `context.flags` includes the global flags.
      run: async (context) =>
        await (await import('./run/start.ts')).joinAndStart(
          context,
          context.args[0],
          context.flags as StartFlags & JoinFlags
        )
    }),
    autostart,
    ...folderCommands,
    ...Object.fromEntries([...clientCommands].map(([name, client]) => [name, listed(name, client)]))
  },
  run: async (context) => await (await import('./run/start.ts')).start(context, context.flags as StartFlags)
}

/** The commands to suggest when the user types an unknown one. They include subcommands such as `service daemon`. */
const suggestible: Command = { ...startProgram, commands: { ...startProgram.commands, service: serviceProgram } }

/** Runs the program and returns its exit code. */
export async function runStart (args: readonly string[], streams: ProcessContext): Promise<number> {
  return await runProgram(startProgram, args, streams, async (invoked) => {
    const { words, command: selected, args: [unknown], globals, givenGlobals, run } = invoked
    if (words.length === 0 && unknown !== undefined && ['ctl', 'service', 'follow'].includes(unknown)) {
      const message =
        `'${unknown}' must come before all options other than --config, as in: pinswarm ${unknown} [options] COMMAND`
      streams.err(usageText(startProgram.name, [unknown], new UsageError(message)))
      return 1
    }
    if (selected.commands !== undefined && unknown !== undefined) {
      streams.err(unknownCommandText(words, words.length === 0 ? suggestible : selected, unknown))
      return 1
    }
    const misplaced = Object.keys(clientFlags).find((key) => givenGlobals.has(key))
    if (misplaced !== undefined) {
      const reason = words.length === 0 ? 'needs a command, such as status' : `cannot be used with '${words.join(' ')}'`
      streams.err(usageText(startProgram.name, words, new UsageError(`--${dashed(misplaced)} ${reason}`)))
      return 1
    }
    if (selected.run === undefined) {
      streams.out(helpText(startProgram.name, words, selected))
      return 0
    }
    const { config, loglevel, debug } = globals as StartFlags
    const { environment } = streams
    // The default level is `warn`, except for the `state` commands, which log their results at info level.
    const level = loglevel ?? valueOf(environment, 'IPFS_CLUSTER_LOG_LEVEL')
      ?? (valueOf(environment, 'GOLOG_LOG_LEVEL') === undefined && words[0] !== 'state' ? 'warn' : undefined)
    const logger = await doing(
      'setting the log level',
      () => loggerFromEnvironment({ loglevel: level, debug }, environment)
    )
    const { defaultFolder, folderAt } = await import('../../folder/folder.ts')
    return await run({
      ...streams,
      program: startProgram.name,
      logger,
      folder: folderAt(config ?? defaultFolder(environment))
    })
  }).catch((error: unknown) => reportError(startProgram.name, error, streams))
}
