/** The IPFS proxy: serves kubo's RPC API and intercepts some commands to run them on the cluster. */
import type { Clock, ComponentLogger } from '../../base/component.ts'
import { errorText, silentLogger, systemClock } from '../../base/component.ts'
import { version } from '../../base/version.ts'
import type { Cluster } from '../../cluster/cluster.ts'
import type { ApiResponse, HeaderList } from '../http/response.ts'
import type { Api } from '../service.ts'
import { splitUrl } from '../service.ts'
import { add } from './add.ts'
import type { ProxyComponents, ProxyHandler } from './context.ts'
import { isFalse, optionsOf } from './flags.ts'
import type { HeaderOptions } from './headers.ts'
import { KuboHeaders } from './headers.ts'
import { forbidden, isForbidden } from './pages.ts'
import { pinList } from './pin-list.ts'
import { pinAdd, pinRemove, pinUpdate } from './pins.ts'
import { blockPut, dagImport, dagPut } from './put.ts'
import { repoGc, repoStat } from './repo.ts'
import { kuboError, kuboFailure } from './responses.ts'
import { refuseFormats } from './unsupported.ts'

export interface ProxyOptions extends HeaderOptions {
  /** @default systemClock */
  readonly clock?: Clock | undefined
  /** @default silent */
  readonly logger?: ComponentLogger | undefined
}

const base = '/api/v0/'
/** The commands that the proxy intercepts. */
export const commands: ReadonlyMap<string, ProxyHandler> = new Map<string, ProxyHandler>([
  ['pin/add', pinAdd],
  ['pin/rm', pinRemove],
  ['pin/ls', pinList],
  ['pin/update', pinUpdate],
  ['add', add],
  ['repo/stat', repoStat],
  ['repo/gc', repoGc],
  ['block/put', blockPut],
  ['dag/put', dagPut],
  ['dag/import', dagImport]
])
const methods = new Set(['POST', 'GET', 'PUT'])
/**
 * Commands that change nothing. The proxy does not check the origin of these requests, because browsers already hide
 * the responses from pages of other origins.
 */
const readOnly = new Set([pinList, repoStat])

/** Returns true if the command only stores blocks, so that the cluster has nothing to pin. */
const isPlainPut = (handler: ProxyHandler, query: URLSearchParams): boolean =>
  handler === dagImport
    ? isFalse(query.get('pin-roots') ?? 'true')
    : (handler === blockPut || handler === dagPut) && isFalse(query.get('pin') ?? 'false')

interface Hijacked {
  readonly name: string
  readonly handler: ProxyHandler
  /** The command's argument, if it is given in the URL path. */
  readonly arg: string | undefined
}

const decoded = (text: string): string => {
  try {
    return decodeURIComponent(text)
  } catch {
    return text
  }
}

/**
 * Returns the handler for a command that the cluster intercepts, or undefined for any other command. Also recognizes
 * `pin/add/<arg>`, which old clients send, and `pin%2Fadd`. If those were forwarded, kubo would pin the content without
 * the cluster's knowledge.
 */
function hijacked (method: string, escaped: string): Hijacked | undefined {
  const path = decoded(escaped)
  if (!methods.has(method) || !path.startsWith(base)) return undefined
  const name = path.slice(base.length).replace(/\/+$/, '')
  const handler = commands.get(name)
  if (handler !== undefined) return { name, handler, arg: undefined }
  const [, command = '', rest = ''] = /^(pin\/(?:add|rm|ls))\/(.+)$/.exec(name) ?? []
  const inPath = commands.get(command)
  if (inPath === undefined) return undefined
  return { name: command, handler: inPath, arg: /^(?:ipfs|ipns|ipld)\//.test(rest) ? `/${rest}` : rest }
}

/** Headers set on every response to an intercepted command. They override headers copied from kubo. */
const ownHeaders: HeaderList = [['Content-Type', 'application/json'], ['Server', `ipfs-cluster/ipfsproxy/${version}`]]
const ownNames = new Set(ownHeaders.map(([name]) => name.toLowerCase()))

export function createProxy (
  cluster: Cluster,
  components: ProxyComponents,
  { clock = systemClock, logger = silentLogger, ...headerOptions }: ProxyOptions = {}
): Api {
  const log = logger.forComponent('ipfsproxy')
  const closing = new AbortController()
  const headers = new KuboHeaders({ forward: components.forward, clock, log }, headerOptions)
  return {
    close: () => {
      closing.abort(new Error('the proxy is stopping'))
    },
    fetch: async (request) => {
      const { path, search } = splitUrl(request.url)
      const command = hijacked(request.method, path)
      const query = optionsOf(command?.name ?? '', search)
      if (command === undefined || isPlainPut(command.handler, query)) {
        return await components.forward(request).catch((error: unknown) => {
          if (!request.signal.aborted) log.error(`${request.method} ${path}:`, errorText(error))
          return kuboError(errorText(error), 502).with(ownHeaders)
        })
      }
      if (command.arg !== undefined) query.set('arg', command.arg)
      if (
        !readOnly.has(command.handler)
        && await isForbidden(request, async (origin) => await headers.allows(origin, path))
      ) return forbidden()
      const kuboHeaders = await headers.of(request, path)
      const respond = async (): Promise<ApiResponse> => {
        refuseFormats(query)
        return await command.handler({ ...components, cluster, clock, log, closing: closing.signal, request, query })
      }
      const response = await respond().catch(kuboFailure)
      return response.with([...kuboHeaders.filter(([name]) => !ownNames.has(name.toLowerCase())), ...ownHeaders])
    }
  }
}
