/** Main module of `ipfs-cluster-ctl`: parses the arguments, runs the command and returns the exit code. */
import type { JsonClient } from '../../../src/api/client/json-client.ts'
import type { LocalApi } from '../../apis/local-api.ts'
import { jobRunOf } from '../../client/job-run.ts'
import { allCommands, isPinswarm } from '../cli/command.ts'
import { unknownCommandText } from '../cli/errors.ts'
import { helpText } from '../cli/help.ts'
import type { Invocation } from '../cli/run.ts'
import { runProgram } from '../cli/run.ts'
import type { Streams } from '../prompt.ts'
import type { CtlContext, Flags, Values } from './command.ts'
import { UsageError } from './command.ts'
import { ctlProgram } from './commands.ts'
import type { globalFlags } from './flags/globals.ts'
import type { Encoding } from './output.ts'
import { Output } from './output.ts'
import { uploadBar } from './progress/progress.ts'
import type { ErrorStreams } from './report-error.ts'
import { exitCodes, reportError } from './report-error.ts'

/** The process facilities that the program uses: environment, output streams and signals. */
export interface ProgramStreams extends Omit<Streams, 'stdin'>, ErrorStreams {
  /** The width of the terminal, if stdout is one. */
  readonly columns?: number | undefined
  readonly environment: Readonly<Record<string, string | undefined>>
  readonly onSignal: (listener: (signal: string) => void) => () => void
  readonly exitNow: (code: number) => void
}

/** The program that runs these commands: `ipfs-cluster-ctl` or `pinswarm`. */
export interface Caller {
  /** Program name in help and error messages. */
  readonly name: string
  /** Additional global flags of the program, if any. */
  readonly flags?: Flags | undefined
  /** The global flags that may also follow the command, if any. */
  readonly trailingFlags?: Flags | undefined
  /**
   * Finds the API address when `--host` is not given. This function is optional: without it, the default address is
   * used.
   */
  readonly findApi?: ((globals: Invocation<CtlContext>['globals']) => Promise<LocalApi | undefined>) | undefined
}

/** The commands whose output `pinswarm` wraps to the terminal width. Other commands print paths or lay out tables. */
const reports = new Set([
  'id',
  'peers',
  'pin',
  'rm',
  'status',
  'recover',
  'share',
  'health',
  'settings',
  'ipfs',
  'rewards'
])

type Globals = Values<typeof globalFlags>

/** Creates the API client. Its modules are imported lazily, so that help is shown quickly. */
async function clientOf (
  flags: Globals,
  streams: ProgramStreams,
  local: LocalApi | undefined,
  needsAdmin: boolean,
  onClose: (close: () => Promise<void>) => void
): Promise<JsonClient> {
  const [{ JsonClient }, { isScopedToken }, { nodeTransport }, { parseHosts, urlOf }] = await Promise.all([
    import('../../../src/api/client/json-client.ts'),
    import('../../../src/api/auth/tokens.ts'),
    import('../../http/client-transport.ts'),
    import('./endpoints.ts')
  ])
  if (flags.secret !== '' && !/^[0-9a-fA-F]{64}$/.test(flags.secret)) {
    throw new UsageError('--secret must be 64 hexadecimal characters')
  }
  if (flags.timeout < 0) throw new UsageError('--timeout must not be negative')
  const given = flags.basicAuth === '' ? streams.environment['CLUSTER_CREDENTIALS'] ?? '' : flags.basicAuth
  const https = flags.https || (given !== '' && !flags.forceHttp)
  const endpoints = local === undefined
    ? await parseHosts(flags.host, https, { secret: flags.secret, onClose }, streams.environment)
    : await parseHosts(local.host, flags.https || local.https)
  const colon = given.indexOf(':')
  const adminToken = needsAdmin ? local?.adminToken : undefined
  const credentials = given === ''
    ? adminToken === undefined ? local?.credentials : { token: adminToken }
    : isScopedToken(given)
    ? { token: given }
    : colon < 0
    ? { user: given, password: '' }
    : { user: given.slice(0, colon), password: given.slice(colon + 1) }
  const direct = nodeTransport({
    endpoints,
    timeout: flags.timeout * 1000,
    checkCertificate: local === undefined && !flags.noCheckCertificate
  })
  const transport = process.stderr.isTTY
    ? (await import('../../client/stall-notice.ts')).withWaitNotice(direct, streams.err)
    : direct
  return new JsonClient({
    url: urlOf(endpoints[0]),
    credentials,
    transport: flags.debug ? (await import('./debug.ts')).withDebugLog(transport, streams.err) : transport
  })
}

/** Returns the start of a suggested command that must reach the same machine as this one. */
async function sameMachineOf (
  program: string,
  flags: Globals,
  hasHost: boolean,
  folder: string | undefined
): Promise<string> {
  const [{ multiaddrsOf }, { quoted }] = await Promise.all([import('./endpoints.ts'), import('../../system/shell.ts')])
  // `ipfs-cluster-ctl` has no `-c`, so it can select a folder only as a command of `pinswarm`.
  if (!hasHost) return folder ? `pinswarm -c ${quoted(folder)}${isPinswarm(program) ? '' : ' ctl'}` : program
  return [
    program,
    // A URL may contain a password or a token, but its multiaddr does not.
    `--host ${quoted(multiaddrsOf(flags.host).join(','))}`,
    ...flags.https ? ['--https'] : [],
    ...flags.noCheckCertificate ? ['--no-check-certificate'] : [],
    ...flags.forceHttp ? ['--force-http'] : []
  ].join(' ')
}

function encodingOf (flags: Globals): Encoding {
  if (flags.encoding === '' || flags.encoding === 'text') return 'text'
  if (flags.encoding === 'json') return 'json'
  throw new UsageError('unsupported encoding')
}

async function runCommand (
  { command, flags: own, globals, givenGlobals, words, run }: Invocation<CtlContext>,
  given: ProgramStreams,
  caller: Caller
): Promise<number> {
  const [flags, job] = [globals as Globals, jobRunOf(given.environment)]
  const streams: ProgramStreams = job === undefined ? given : {
    ...given,
    err: (text) => given.err(job.hidden(text)),
    write: async (bytes) => await given.write(Buffer.from(job.hidden(Buffer.from(bytes).toString())))
  }
  let encoding: Encoding = 'text'
  const controller = new AbortController()
  const stopListening = streams.onSignal((signal) => {
    if (controller.signal.aborted) streams.exitNow(exitCodes.cancelled)
    controller.abort(Object.assign(new Error('cancelled'), { signal }))
  })
  const closing: Array<() => Promise<void>> = []
  try {
    encoding = encodingOf(flags)
    const local = givenGlobals.has('host') || command.isOffline?.(own) === true
      ? undefined
      : await caller.findApi?.(globals)
    // Other commands do not send the admin token, because pins that are created with a token record its owner.
    const needsAdmin = command.needsAdmin?.(own) ?? (words[0] === 'settings' || words[0] === 'share')
    const folder = local && (String(globals['config']) || streams.environment['IPFS_CLUSTER_PATH'])
    return await run({
      client: await clientOf(flags, streams, local, needsAdmin, (close) => {
        closing.push(close)
      }),
      out: new Output(
        encoding,
        streams.write,
        isPinswarm(caller.name) && reports.has(words[0] ?? '') ? streams.columns : undefined
      ),
      signal: controller.signal,
      err: streams.err,
      progress: (total) => uploadBar(total, streams.err, own['quiet'] === true),
      program: caller.name,
      sameMachine: await sameMachineOf(caller.name, flags, givenGlobals.has('host'), folder),
      environment: streams.environment,
      isCommand: true,
      job,
      local,
      givenGlobals,
      configFolder: givenGlobals.has('host') ? undefined : globals['config'] as string | undefined ?? ''
    })
  } catch (error) {
    const failed = { program: caller.name, words, encoding, hasSearchTimeout: 'searchTimeout' in own }
    if (!controller.signal.aborted) return await reportError(error, failed, streams)
    streams.err('cancelled\n')
    return exitCodes.cancelled
  } finally {
    stopListening()
    for (const close of closing) await close().catch(() => {}) // Ignore errors, because the command has already finished.
  }
}

/** Runs the program and returns its exit code. */
export async function runCtl (
  args: readonly string[],
  streams: ProgramStreams,
  caller: Caller = { name: 'ipfs-cluster-ctl' }
): Promise<number> {
  const program = {
    ...ctlProgram,
    name: caller.name,
    flags: { ...ctlProgram.flags, ...caller.flags },
    trailingFlags: caller.trailingFlags
  }
  return await runProgram(program, args, streams, async (invocation) => {
    const { words, command, args: [unknown] } = invocation
    if (command.run !== undefined) return await runCommand(invocation, streams, caller)
    if (unknown === undefined) streams.out(helpText(program.name, words, command))
    else if (unknown === 'commands' && words.length === 0) {
      const names = [...allCommands(program).slice(1).map(([each]) => each.join(' ')), 'commands', 'help']
      streams.out(names.map((name) => `${program.name} ${name}\n`).join(''))
    } else {
      streams.err(
        isPinswarm(program.name) ? unknownCommandText(words, command, unknown) : `No help topic for '${unknown}'\n`
      )
      return exitCodes.unknownCommand
    }
    return exitCodes.ok
  })
}
