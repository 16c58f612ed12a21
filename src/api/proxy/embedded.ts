/**
 * Serves kubo RPC commands from the embedded IPFS store. Only commands that give the same result as kubo are supported;
 * all other commands get a 501 response.
 */
import { abortWith, startTimer, TimeoutError, withTimeout } from '../../base/async/signals.ts'
import { longestTimer, systemClock } from '../../base/component.ts'
import { parseDuration } from '../../base/encoding/go/duration.ts'
import { version } from '../../base/version.ts'
import { responseTimeout } from '../../network/rpc/rpc.ts'
import type { ApiRequest } from '../http/response.ts'
import { ApiResponse, jsonType } from '../http/response.ts'
import { splitUrl } from '../service.ts'
import type { Forward } from './context.ts'
import { blockCommands } from './embedded-blocks.ts'
import { carCommands } from './embedded-car.ts'
import type { EmbeddedCommand, EmbeddedContext } from './embedded-command.ts'
import { contentCommands } from './embedded-content.ts'
import { dagCommands } from './embedded-dag.ts'
import { fileCommands } from './embedded-files.ts'
import { ls } from './embedded-list.ts'
import { optionsOf } from './flags.ts'
import { forbidden, isForbidden } from './pages.ts'
import { KuboApiError, kuboFailure, kuboJson, notSupported } from './responses.ts'
import { refuseOptions, unsupportedCommand } from './unsupported.ts'

const base = '/api/v0/'

const id: EmbeddedCommand = async ({ cluster, connector, arg, signal }) => {
  if (arg !== '') throw notSupported('id of other peers', 'Use `pinswarm peers ls`')
  const { id, addresses } = await withTimeout(systemClock, responseTimeout, { signal }, async (options) => {
    const store = await connector.id(options)
    // Clients take a node without addresses to be offline. A private store is reached through its cluster peer.
    return store.addresses.length > 0 ? store : { id: store.id, addresses: (await cluster.id(options)).addresses }
  })
  return kuboJson({
    ID: id?.toString() ?? '',
    PublicKey: '',
    Addresses: addresses.map(String),
    AgentVersion: `pinswarm/${version}`,
    Protocols: []
  })
}

export const commands: ReadonlyMap<string, EmbeddedCommand> = new Map<string, EmbeddedCommand>([
  ['id', id],
  // Python's ipfshttpclient expects only numbers before the first hyphen.
  ['version', () => kuboJson({ Version: version.replace('+', '-'), Commit: '', Repo: '', System: '', Golang: '' })],
  ...contentCommands,
  ['ls', ls],
  ...fileCommands,
  ...blockCommands,
  ...dagCommands,
  ...carCommands
])

/** Returns a signal that aborts when the client disconnects or its `timeout` parameter expires. */
function signalOf (request: ApiRequest, query: URLSearchParams): AbortSignal {
  const text = query.get('timeout') ?? ''
  if (text === '') return request.signal
  let ms: number
  try {
    ms = parseDuration(text)
  } catch (cause) {
    throw new KuboApiError(400, `invalid timeout ${JSON.stringify(text.slice(0, 64))}`, { cause })
  }
  if (ms <= 0 || ms > longestTimer) return request.signal
  // Do not cancel the timer. The timeout must also cover the response body, and this function cannot tell when the
  // client has finished reading it.
  const limit = new AbortController()
  startTimer(systemClock, ms, () => {
    limit.abort(new TimeoutError())
  })
  abortWith(limit, request.signal)
  return limit.signal
}

/** Creates a `Forward` function backed by the peer's embedded store. It never rejects. */
export const embeddedIpfs =
  (cluster: EmbeddedContext['cluster'], connector: EmbeddedContext['connector'], isFollower = false): Forward =>
  async (request, options) => {
    const { path, search } = splitUrl(request.url)
    const name = path.startsWith(base) ? path.slice(base.length).replace(/\/+$/, '') : undefined
    if (request.method === 'OPTIONS') return new ApiResponse({ status: 204, headers: [['Vary', 'Origin']] })

    const command = name === undefined ? undefined : commands.get(name)
    if (name === undefined || command === undefined) return kuboFailure(unsupportedCommand(name ?? path)).with(jsonType)
    if (request.method !== 'POST') {
      return new ApiResponse({
        status: 405,
        headers: [
          ['Allow', 'OPTIONS, POST'],
          ['Content-Type', 'text/plain; charset=utf-8'],
          ['X-Content-Type-Options', 'nosniff']
        ],
        body: '405 - Method Not Allowed\n'
      })
    }
    if (await isForbidden(request, async () => false)) return forbidden()
    const query = optionsOf(name, search)
    try {
      refuseOptions(name, query)
      const response = await command({
        cluster,
        connector,
        isFollower,
        willPin: options?.willPin === true,
        request,
        query,
        arg: query.get('arg') ?? '',
        signal: signalOf(request, query)
      })
      return response.with([
        ...response.headers.some(([header]) => header === 'Content-Type') ? [] : jsonType,
        ['Server', `pinswarm/${version}`],
        ['Vary', 'Origin']
      ])
    } catch (error) {
      return kuboFailure(error).with(jsonType)
    }
  }
