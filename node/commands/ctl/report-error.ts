/** Prints the error that ended a command, and selects the exit code. */
import type { WaitFailedError } from '../../../src/api/client/wait.ts'
import type { ApiError } from '../../../src/api/errors.ts'
import { errorText } from '../../../src/base/component.ts'
import { asObject, asText } from '../../../src/base/encoding/go/json.ts'
import { printable } from '../../../src/base/encoding/printable.ts'
import type { Candidates } from '../../../src/base/errors.ts'
import { withPlainTimeout, withSearchFlag } from '../../../src/base/foreign-errors.ts'
import { isPinswarm } from '../cli/command.ts'
import { errorLine } from '../cli/errors.ts'
import { StepError, UsageError } from '../cli/flags.ts'
import type { Streams } from '../prompt.ts'
import type { Encoding } from './output.ts'
import { prettyJson } from './output.ts'

/** Exit codes, matching the Go implementation. */
export const exitCodes = {
  ok: 0,
  local: 1,
  api: 2,
  unknownCommand: 3,
  damage: 4,
  waitTimeout: 62,
  cancelled: 125
} as const

/** Matches the commands that also exist in the Go `ipfs-cluster-ctl`. As in Go, they print API errors on stdout. */
const goCommands =
  /^(?:id|add|status|recover|version|peers (?:ls|rm)|pin (?:add|rm|update|ls)|health (?:graph|metrics|alerts|bandwidth)|ipfs gc)$/

export interface ErrorStreams extends Pick<Streams, 'write' | 'err'> {
  /** True if stdout and stderr are the same terminal, pipe or file. @default false */
  readonly outIsErr?: boolean | undefined
}

interface FailedCommand {
  readonly program: string
  readonly words: readonly string[]
  readonly encoding: Encoding
  readonly hasSearchTimeout: boolean
}

const named = (error: unknown, name: string): boolean => error instanceof Error && error.name === name

/**
 * Formats the peers that an API error lists as candidates for a pin, grouped by reason. Each named peer gets one line.
 * Peers that the error only counts are summarized as "N more".
 */
const formatCandidates = (title: string, candidates: readonly Candidates[] = []): string =>
  candidates.length === 0 ? '' : `  ${title}:\n${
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

const tooFewMachines = `Too few machines can store the requested copies. Request fewer with --copies,
start the machines that are offline, or add one with \`pinswarm invite\`.
`

const afterTimeout = `The cluster keeps trying. \`pinswarm status\` shows the progress, and any offline machines.
`

/** Returns the lines that follow an API error in `pinswarm`, or an empty string if the message is enough. */
function remedyOf ({ code, errorCode, cause }: ApiError): string {
  if (errorCode === 'not_enough_peers') return tooFewMachines
  if (code === 401) return 'Put a valid token, or USER:PASSWORD, in the variable CLUSTER_CREDENTIALS.\n'
  // Code 0 means a failed connection only if the error has a cause. Without a cause, it means an invalid response.
  // A server that lacks HTTPS has responded, and the message has the remedy.
  return code === 0 && cause !== undefined && !named(cause, 'NoHttpsError')
    ? 'Check that pinswarm is running, or select a machine with --config or --host.\n'
    : ''
}

async function reportApiError (
  error: ApiError,
  { program, words, encoding, hasSearchTimeout }: FailedCommand,
  streams: ErrorStreams
): Promise<number> {
  const { code, message, candidates } = error
  const shown = printable(hasSearchTimeout ? withSearchFlag(message) : message)
  // The list of candidates already shows what the logs would say.
  const brief = candidates === undefined ? shown : shown.replace(' See logs for more info.', '')
  // The `rewards` commands of a follower have no counterpart in Go.
  const text = isPinswarm(program) || program.startsWith('ipfs-cluster-follow')
    ? `${errorLine('pinswarm', withPlainTimeout(brief))}\n${formatCandidates('Machines', candidates)}${remedyOf(error)}`
    : `An error occurred:\n  Code: ${code}\n  Message: ${shown}\n${formatCandidates('Peers', candidates)}`
  const usesStdout = encoding === 'json' || (!isPinswarm(program) && goCommands.test(words.join(' ')))
  if (!usesStdout || streams.outIsErr !== true) streams.err(text)
  if (usesStdout) {
    await streams.write(
      new TextEncoder().encode(encoding === 'json' ? prettyJson({ code, message, candidates }) : text)
    )
  }
  return code === 0 ? exitCodes.local : exitCodes.api
}

/**
 * Prints an error on stderr, and returns the exit code. An API error also goes to stdout if the encoding is JSON, or if
 * the Go implementation prints it there for this command.
 */
export async function reportError (error: unknown, command: FailedCommand, streams: ErrorStreams): Promise<number> {
  if (named(error, 'ApiError')) {
    const { code, cause } = error as ApiError
    // The client reports every failed request as an ApiError, even if the input of an upload could not be read.
    // Among the errors of Node.js, only those of the file system have a path.
    const isLocal = code === 0 && (cause instanceof UsageError || (cause instanceof Error && 'path' in cause))
    return await (isLocal ? reportError(cause, command, streams) : reportApiError(error as ApiError, command, streams))
  }
  const { program } = command
  if (named(error, 'DamageError')) {
    streams.err(`${printable(isPinswarm(program) ? errorLine(program, error) : errorText(error))}\n`)
    return exitCodes.damage
  }
  const [timedOut, waitFailed] = [named(error, 'WaitTimeoutError'), named(error, 'WaitFailedError')]
  const line = errorLine(program, timedOut || waitFailed ? new StepError('waiting for pin status', error) : error)
  const text = `${printable(line)}\n${waitFailed ? formatPeerErrors(error as WaitFailedError) : ''}`
  streams.err(isPinswarm(program) ? `${withPlainTimeout(text)}${timedOut ? afterTimeout : ''}` : text)
  return timedOut ? exitCodes.waitTimeout : exitCodes.local
}
