/**
 * Runs `pinswarm add`, `pinswarm status` and the other `ipfs-cluster-ctl` commands against the peer in a local folder.
 */
import type { Environment } from '../../src/config/config.ts'
import type { LocalApi } from '../apis/local-api.ts'
import { helpFlag, text, UsageError } from './cli/flags.ts'
import type { Parsed } from './cli/parse.ts'
import { parseFlags } from './cli/parse.ts'
import { ctlProgram } from './ctl/commands.ts'
import { globalFlags } from './ctl/flags/globals.ts'
import type { Caller, ProgramStreams } from './ctl/program.ts'

/**
 * The options that all client commands share. They may also be given after the command name. In that position `-l`
 * would be ambiguous, so `--host` lacks its usual alias `-l` here.
 */
export const clientFlags = {
  host: { ...globalFlags.host, names: [], help: 'API address of another machine' },
  encoding: globalFlags.encoding,
  forceHttp: { ...globalFlags.forceHttp, names: [] }
} as const

const config = text('folder', 'configuration and data folder', 'c')
const parse = (args: readonly string[]): Parsed =>
  parseFlags(args, { ...ctlProgram.flags, config, help: helpFlag }, { leading: true })

/** The commands of `ipfs-cluster-ctl` that `pinswarm` provides. */
export const clientCommands = new Map(
  Object.entries(ctlProgram.commands ?? {}).filter(([name]) => name !== 'completion')
)

/**
 * Returns the name of the client command, such as `add` or `status`, in the arguments of `pinswarm`, if there is one.
 */
export function clientCommandOf (args: readonly string[]): string | undefined {
  try {
    const { args: [first = '', second = ''], values } = parse(args)
    const isClient = values['help'] !== true && values['version'] !== true
      && clientCommands.has(first === 'help' ? second : first)
    return isClient ? first : undefined
  } catch {
    // Invalid flags are not reported here. The parser for starting a peer receives the same arguments and reports them.
    return undefined
  }
}

/**
 * Finds the API of the local peer. Returns undefined if no folder is given and the default folder has no configuration.
 * The caller then uses the default API address, because the peer may be running as a system service or in a container.
 */
async function findApi (path: string, environment: Environment): Promise<LocalApi | undefined> {
  const [{ readConfig }, { localApi }, { exists }, { defaultFolder, folderAt, readDocument }, { invocation, quoted }] =
    await Promise
      .all([
        import('../../src/config/decode.ts'),
        import('../apis/local-api.ts'),
        import('../folder/setup.ts'),
        import('../folder/folder.ts'),
        import('./invocation.ts')
      ])
  const folder = folderAt(path || defaultFolder(environment))
  const isNamed = path !== '' || (environment['IPFS_CLUSTER_PATH'] ?? '') !== ''
  if (!isNamed && !await exists(folder.config)) return undefined
  const api = await localApi(folder, readConfig(await readDocument(folder), environment, { peername: '' }).config.api)
  if (api !== undefined) {
    const { readLocalToken } = await import('../folder/local-tokens.ts')
    return { ...api, adminToken: await readLocalToken(folder, 'admin').catch(() => undefined) }
  }
  const follow = await (await import('./follower-folder.ts')).followCommand({ folder, environment })
  if (follow !== undefined) {
    throw new UsageError(`the follower in ${folder.path} is not running. Start it with \`${follow}\``)
  }
  const { readRegistration, serviceOf } = await import('../autostart/registration.ts')
  const registration = await serviceOf(folder.path, environment).then(readRegistration).catch(() => undefined)
  const option = path === '' ? '' : ` -c ${quoted(path)}`
  const remedy = registration === undefined
    ? `Start it with \`${invocation.start}${option}\`, or select another machine with --config or --host. If it was started, its log says what it is waiting for`
    : `Autostart is on, so it may still be starting. Check that with \`${invocation.pinswarm}${option} autostart status\``
  throw new UsageError(`pinswarm is not running in ${folder.path}, or has no REST API. ${remedy}`)
}

async function runAs (
  caller: Pick<Caller, 'name' | 'trailingFlags'>,
  args: readonly string[],
  streams: ProgramStreams
): Promise<number> {
  const { runCtl } = await import('./ctl/program.ts')
  return await runCtl(args, streams, {
    ...caller,
    flags: { config },
    findApi: async (globals) => await findApi(String(globals['config']), streams.environment)
  })
}

/** Runs the command, and returns the exit code. */
export const runClient = async (args: readonly string[], streams: ProgramStreams): Promise<number> =>
  await runAs({ name: 'pinswarm', trailingFlags: { ...clientFlags, config } }, args, streams)

/** Implements `pinswarm -c FOLDER ctl`, which runs `ipfs-cluster-ctl` against the peer in that folder. */
export const runCtlInFolder = async (args: readonly string[], streams: ProgramStreams): Promise<number> =>
  await runAs({ name: ctlProgram.name }, args, streams)
