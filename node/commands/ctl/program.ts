/** Main module of `ipfs-cluster-ctl`: parses the arguments, runs the command and returns the exit code. */
import type { JsonClient } from '../../../src/api/client/json-client.ts'
import type { WaitFailedError } from '../../../src/api/client/wait.ts'
import type { ApiError } from '../../../src/api/errors.ts'
import { errorText } from '../../../src/component.ts'
import { asObject, asText } from '../../../src/encoding/go/json.ts'
import { printable } from '../../../src/encoding/printable.ts'
import type { Candidates } from '../../../src/errors.ts'
import type { LocalApi } from '../../apis/local-api.ts'
import { allCommands } from '../cli/command.ts'
import { StepError } from '../cli/flags.ts'
import { helpText } from '../cli/help.ts'
import type { Invocation } from '../cli/run.ts'
import { runProgram } from '../cli/run.ts'
import type { Streams } from '../prompt.ts'
import type { CtlContext, Flags, Values } from './command.ts'
import { UsageError } from './command.ts'
import { ctlProgram } from './commands.ts'
import type { globalFlags } from './globals.ts'
import type { Encoding } from './output.ts'
import { Output, prettyJson } from './output.ts'

/** The process facilities that the program uses: environment, output streams and signals. */
export interface ProgramStreams extends Omit<Streams, 'stdin'> {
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
  /**
   * Finds the API address when `--host` is not given. This function is optional: without it, the default address is
   * used.
   */
  readonly findApi?: (() => Promise<LocalApi | undefined>) | undefined
}

/** Exit codes, matching the Go implementation. */
const exitCodes = { ok: 0, local: 1, api: 2, unknownCommand: 3, damage: 4, waitTimeout: 62, cancelled: 125 } as const

type Globals = Values<typeof globalFlags>
const named = (error: unknown, name: string): boolean => error instanceof Error && error.name === name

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
  const transport = nodeTransport({
    endpoints,
    timeout: flags.timeout * 1000,
    checkCertificate: local === undefined && !flags.noCheckCertificate
  })
  return new JsonClient({
    url: urlOf(endpoints[0]),
    credentials,
    transport: flags.debug ? (await import('./debug.ts')).withDebugLog(transport, streams.err) : transport
  })
}

function encodingOf (flags: Globals): Encoding {
  if (flags.encoding === '' || flags.encoding === 'text') return 'text'
  if (flags.encoding === 'json') return 'json'
  throw new UsageError('unsupported encoding')
}

/**
 * Formats the peers that an API error lists as candidates for a pin, grouped by reason. Each named peer gets one line.
 * Peers that the error only counts are summarized as "N more".
 */
const formatCandidates = (candidates: readonly Candidates[] = []): string =>
  candidates.length === 0 ? '' : `  Peers:\n${
    candidates.map(({ reason, count, peers }) =>
      [
        ...peers.map(({ id, peername }) =>
          `    > ${printable(peername === '' ? id : peername).padEnd(20)} : ${printable(reason)}${
            peername === '' ? '' : ` | ${id}`
          }\n`
        ),
        ...count > peers.length ? [`    > ${`${count - peers.length} more`.padEnd(20)} : ${printable(reason)}\n`] : []
      ].join('')
    ).join('')
  }`

/** Lists the first errors that peers reported for the pin. */
const formatPeerErrors = ({ status }: WaitFailedError): string =>
  Object.entries(asObject(status['peer_map'] ?? {}, 'peer_map')).flatMap(([id, info]) => {
    const { peername, error } = asObject(info, 'peer_map')
    const [name, text] = [asText(peername, 'peername') || id, asText(error, 'error')]
    return text === '' ? [] : `    > ${printable(name).padEnd(20)} : ${printable(text)}\n`
  }).slice(0, 5).join('')

/**
 * Prints an error and returns the exit code. As in the Go implementation, API errors go to stdout and other errors go
 * to stderr.
 */
async function reportError (error: unknown, encoding: Encoding, streams: ProgramStreams): Promise<number> {
  if (named(error, 'ApiError')) {
    const { code, message, candidates } = error as ApiError
    const shown = encoding === 'json'
      ? prettyJson({ code, message, candidates })
      : `An error occurred:\n  Code: ${code}\n  Message: ${printable(message)}\n${formatCandidates(candidates)}`
    await streams.write(new TextEncoder().encode(shown))
    return code === 0 ? exitCodes.local : exitCodes.api
  }
  const reason = printable(errorText(error))
  if (named(error, 'WaitTimeoutError')) {
    streams.err(`error waiting for pin status: ${reason}\n`)
    return exitCodes.waitTimeout
  }
  if (named(error, 'DamageError')) {
    streams.err(`${reason}\n`)
    return exitCodes.damage
  }
  if (named(error, 'WaitFailedError')) {
    streams.err(`error waiting for pin status: ${reason}\n${formatPeerErrors(error as WaitFailedError)}`)
  } else {
    streams.err(
      error instanceof StepError
        ? `${reason}\n`
        : `error ${error instanceof UsageError ? error.doing : ''}: ${reason}\n`
    )
  }
  return exitCodes.local
}

async function runCommand (
  { globals, words, run }: Invocation<CtlContext>,
  streams: ProgramStreams,
  caller: Caller
): Promise<number> {
  const flags = globals as Globals
  let encoding: Encoding = 'text'
  const controller = new AbortController()
  const stopListening = streams.onSignal(() => {
    if (controller.signal.aborted) streams.exitNow(exitCodes.cancelled)
    controller.abort(new Error('cancelled'))
  })
  const closing: Array<() => Promise<void>> = []
  try {
    encoding = encodingOf(flags)
    const local = await caller.findApi?.()
    return await run({
      // Other commands do not send the admin token, because pins that are created with a token record its owner.
      client: await clientOf(flags, streams, local, words[0] === 'settings', (close) => {
        closing.push(close)
      }),
      out: new Output(encoding, streams.write),
      signal: controller.signal,
      err: streams.err,
      program: caller.name,
      local
    })
  } catch (error) {
    if (!controller.signal.aborted) return await reportError(error, encoding, streams)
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
  const program = { ...ctlProgram, name: caller.name, flags: { ...ctlProgram.flags, ...caller.flags } }
  return await runProgram(program, args, streams, async (invocation) => {
    const { words, command, args: [unknown] } = invocation
    if (command.run !== undefined) return await runCommand(invocation, streams, caller)
    if (unknown === undefined) streams.out(helpText(program.name, words, command))
    else if (unknown === 'commands' && words.length === 0) {
      const names = [...allCommands(program).slice(1).map(([each]) => each.join(' ')), 'commands', 'help']
      streams.out(names.map((name) => `${program.name} ${name}\n`).join(''))
    } else {
      streams.err(`No help topic for '${unknown}'\n`)
      return exitCodes.unknownCommand
    }
    return exitCodes.ok
  })
}
