/** Main module of `ipfs-cluster-ctl`: parses the arguments, runs the command and returns the exit code. */
import type { JsonClient } from '../../../src/api/client/json-client.ts'
import type { ApiError } from '../../../src/api/errors.ts'
import { errorText } from '../../../src/component.ts'
import { printable } from '../../../src/encoding/printable.ts'
import type { Candidates } from '../../../src/errors.ts'
import { version } from '../../../src/version.ts'
import type { LocalApi } from '../../apis/local-api.ts'
import type { Flags, Values } from './command.ts'
import { maxArguments, UsageError } from './command.ts'
import { commandNames, findCommand } from './commands.ts'
import { globalFlags } from './globals.ts'
import { commandHelp, groupHelp, programHelp } from './help.ts'
import type { Encoding } from './output.ts'
import { Output, prettyJson } from './output.ts'
import { parseFlags } from './parse.ts'

/** The process facilities that the program uses: environment, output streams and signals. */
export interface ProgramStreams {
  readonly environment: Readonly<Record<string, string | undefined>>
  readonly out: (text: string) => void
  readonly write: (bytes: Uint8Array) => Promise<void>
  readonly tell: (text: string) => void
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
  onClose: (close: () => Promise<void>) => void
): Promise<JsonClient> {
  const [{ JsonClient }, { isScopedToken }, { nodeTransport }, { parseHosts, urlOf }] = await Promise.all([
    import('../../../src/api/client/json-client.ts'),
    import('../../../src/api/auth/tokens.ts'),
    import('../../http/client-transport.ts'),
    import('./endpoints.ts')
  ])
  if (flags.secret !== '' && !/^[0-9a-fA-F]{64}$/.test(flags.secret)) {
    throw new UsageError('error : --secret must be 64 hexadecimal characters')
  }
  if (flags.timeout < 0) throw new UsageError('error : --timeout must not be negative')
  const given = flags.basicAuth === '' ? streams.environment['CLUSTER_CREDENTIALS'] ?? '' : flags.basicAuth
  const https = flags.https || (given !== '' && !flags.forceHttp)
  const endpoints = local === undefined
    ? await parseHosts(flags.host, https, { secret: flags.secret, onClose }, streams.environment)
    : await parseHosts(local.host, flags.https || local.https)
  const colon = given.indexOf(':')
  const credentials = given === ''
    ? local?.credentials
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
    transport: flags.debug ? (await import('./debug.ts')).withDebugLog(transport, streams.tell) : transport
  })
}

function encodingOf (flags: Globals): Encoding {
  if (flags.encoding === '' || flags.encoding === 'text') return 'text'
  if (flags.encoding === 'json') return 'json'
  throw new UsageError('error : unsupported encoding')
}

/**
 * Formats the allocation candidates of an API error: one line per named peer, plus a line per reason that counts the
 * peers that the error does not name.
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
    streams.tell(`error waiting for pin status: ${reason}\n`)
    return exitCodes.waitTimeout
  }
  if (named(error, 'DamageError')) {
    streams.tell(`${reason}\n`)
    return exitCodes.damage
  }
  if (named(error, 'WaitFailedError')) streams.tell(`error waiting for pin status: ${reason}\n`)
  else streams.tell(reason.startsWith('error ') ? `${reason}\n` : `error : ${reason}\n`)
  return exitCodes.local
}

async function runCommand (
  flags: Globals,
  words: readonly string[],
  streams: ProgramStreams,
  caller: Caller
): Promise<number> {
  const encoding = encodingOf(flags)
  const found = findCommand(words.join() === 'rewards' ? ['rewards', 'status'] : words)
  if (found === undefined) {
    streams.tell(
      `No help topic for '${
        words.find((word, index) => !commandNames.some((name) => name.startsWith(words.slice(0, index + 1).join(' '))))
          ?? words[0] ?? ''
      }'\n`
    )
    return exitCodes.unknownCommand
  }
  if (found.kind === 'group') {
    streams.out(groupHelp(caller.name, found.name))
    return exitCodes.ok
  }
  const command = await found.load()
  let parsed
  try {
    parsed = parseFlags(found.rest, command.flags)
    const unexpected = parsed.help ? undefined : parsed.args[maxArguments(command)]
    if (unexpected !== undefined) throw new UsageError(`unexpected argument ${JSON.stringify(unexpected)}`)
  } catch (error) {
    streams.tell(`Incorrect Usage: ${errorText(error)}\nSee: ${caller.name} ${found.name} --help\n`)
    return exitCodes.local
  }
  if (parsed.help) {
    streams.out(commandHelp(caller.name, found.name, command))
    return exitCodes.ok
  }
  const controller = new AbortController()
  const stopListening = streams.onSignal(() => {
    if (controller.signal.aborted) streams.exitNow(exitCodes.cancelled)
    controller.abort(new Error('cancelled'))
  })
  const closing: Array<() => Promise<void>> = []
  try {
    await command.run({
      client: await clientOf(flags, streams, await caller.findApi?.(), (close) => {
        closing.push(close)
      }),
      args: parsed.args,
      flags: parsed.values,
      out: new Output(encoding, streams.write),
      signal: controller.signal,
      tell: streams.tell,
      program: caller.name
    })
    return exitCodes.ok
  } catch (error) {
    if (!controller.signal.aborted) return await reportError(error, encoding, streams)
    streams.tell('cancelled\n')
    return exitCodes.cancelled
  } finally {
    stopListening()
    for (const close of closing) await close().catch(() => {})
  }
}

/** Runs the program and returns its exit code. */
export async function runCtl (
  args: readonly string[],
  streams: ProgramStreams,
  caller: Caller = { name: 'ipfs-cluster-ctl' }
): Promise<number> {
  let parsed
  try {
    parsed = parseFlags(args, { ...globalFlags, ...caller.flags }, { leading: true })
  } catch (error) {
    streams.tell(`Incorrect Usage: ${errorText(error)}\nSee: ${caller.name} --help\n`)
    return exitCodes.local
  }
  const flags = parsed.values as Globals
  if (flags.version) {
    streams.out(`ipfs-cluster-ctl version ${version}\n`)
    return exitCodes.ok
  }
  const [first, ...others] = parsed.args
  if (parsed.help || first === undefined) {
    streams.out(programHelp())
    return exitCodes.ok
  }
  if (first === 'help' || first === 'h') {
    if (others.length === 0) {
      streams.out(programHelp())
      return exitCodes.ok
    }
    return await runCommand(flags, [...others, '--help'], streams, caller)
  }
  if (first === 'commands') {
    streams.out([...commandNames, 'commands', 'help'].map((name) => `ipfs-cluster-ctl ${name}\n`).join(''))
    return exitCodes.ok
  }
  try {
    return await runCommand(flags, parsed.args, streams, caller)
  } catch (error) {
    return await reportError(error, 'text', streams)
  }
}
