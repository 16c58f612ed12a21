/** Creates the HTTP server for an API whose configuration section has the same keys as `api.restapi`. */
import type { WriteStream } from 'node:fs'
import { createWriteStream } from 'node:fs'
import type { Credentials, Login } from '../../src/api/auth/auth.ts'
import { loginWith } from '../../src/api/auth/auth.ts'
import { tokenGate } from '../../src/api/auth/token-gate.ts'
import type { Problem } from '../../src/api/http/problem.ts'
import type { Api, ServiceOptions } from '../../src/api/service.ts'
import { tracedApi } from '../../src/api/traced.ts'
import type { ComponentLogger } from '../../src/base/component.ts'
import { stopAll } from '../../src/base/component.ts'
import type { Tracer } from '../../src/base/observations/tracer.ts'
import type { ApiSection } from '../../src/config/open-apis.ts'
import type { HttpApiConfig } from '../../src/config/sections/http-api.ts'
import type { Folder } from '../folder/folder.ts'
import { decodeIdentity } from '../folder/identity.ts'
import { tokensOf } from '../folder/tokens.ts'
import type { Libp2pHttpHost } from '../http/libp2p-http.ts'
import type { HttpServer } from '../http/server.ts'
import { createHttpServer } from '../http/server.ts'
import { certificateOf } from './certificate-files.ts'

export interface ApiHost extends Pick<ServiceOptions, 'onSent'> {
  /** Base folder for relative paths in the configuration. */
  readonly folder: Folder
  readonly logger: ComponentLogger
  /** Returns the current users of an API, or null if it needs no login. */
  readonly credentials: (section: ApiSection) => Credentials | null
  /**
   * Returns true if this peer's gateway is or was enabled. CORS then accepts only exact origins, and no wildcards, so
   * that a page served by the gateway cannot call the APIs.
   */
  readonly closedToGateway?: (() => boolean) | undefined
  /**
   * The setting `cluster.allowed_api_hosts`. If it is set, an API that requires no credentials refuses requests from
   * the pages of other sites.
   */
  readonly allowedHosts?: readonly string[] | undefined
  /**
   * True if the peer uses kubo, whose gateway serves untrusted pages from local origins. To keep those pages out, an
   * API that is protected by `allowedHosts` then accepts only exact CORS origins, and no wildcards.
   */
  readonly usesKubo?: boolean | undefined
  /** Traces requests. Tracing is disabled if omitted. */
  readonly tracer?: Tracer | undefined
}

/** Returns the authenticator of an API, or undefined if it needs no login at its start. */
export const loginOf = ({ credentials }: ApiHost, section: ApiSection): Login | undefined =>
  credentials(section) === null ? undefined : loginWith(() => credentials(section) ?? {})

/**
 * Opens the access log file of an API. Returns undefined if no file is configured, in which case requests go to the
 * logger. After a file error, the next request reopens the file, because the error may be temporary (a full or
 * unmounted disk).
 */
export function openAccessLog (
  path: string,
  key: string,
  facility: string,
  { folder, logger }: Pick<ApiHost, 'folder' | 'logger'>
): { readonly write: (line: string) => void, readonly end: () => void } | undefined {
  if (path === '') return undefined
  let isLogged = false
  let file: WriteStream | undefined
  const open = (): WriteStream => {
    const opened = createWriteStream(folder.at(path), { flags: 'a', mode: 0o600 })
    opened.on('error', (error) => {
      file = undefined
      if (!isLogged) logger.forComponent(facility).error(key, error)
      isLogged = true
    })
    return opened
  }
  file = open()
  return {
    write: (line) => {
      ;(file ??= open()).write(`${line}\n`, (error) => {
        if (error === null || error === undefined) isLogged = false
      })
    },
    end: () => {
      file?.end()
    }
  }
}

/**
 * Creates the HTTP server of an API without starting it. `section` names the API's configuration section and its
 * logger. Throws InvalidConfigError if a configured file is unreadable.
 */
export async function openHttpApi (
  section: 'restapi' | 'pinsvcapi',
  config: HttpApiConfig,
  host: ApiHost,
  create: (options: ServiceOptions) => Api,
  problem?: Problem
): Promise<HttpServer> {
  const { folder, logger, tracer } = host
  const tls = await certificateOf(section, config, folder)
  const accessLog = openAccessLog(config.httpLogFile, `api.${section}.http_log_file`, section, host)
  const login = loginOf(host, section)
  const allowedHosts = login === undefined ? host.allowedHosts : undefined
  const isPrivate = allowedHosts !== undefined
  const api = create({
    login,
    tokens: tokenGate(tokensOf(folder, logger.forComponent(section))),
    log: logger.forComponent(section),
    onSent: host.onSent,
    headers: config.headers,
    cors: {
      allowedOrigins: config.corsAllowedOrigins,
      exactOriginsOnly: () => (isPrivate && host.usesKubo === true) || host.closedToGateway?.() === true,
      isPrivate,
      allowedMethods: config.corsAllowedMethods,
      allowedHeaders: config.corsAllowedHeaders,
      exposedHeaders: config.corsExposedHeaders,
      allowCredentials: config.corsAllowCredentials,
      maxAge: config.corsMaxAge
    }
  })
  const server = createHttpServer(
    { api: tracedApi(api, tracer), logger },
    {
      listen: config.httpListenMultiaddress.map(String),
      listenKey: `api.${section}.http_listen_multiaddress`,
      facility: section,
      readTimeout: config.readTimeout,
      readHeaderTimeout: config.readHeaderTimeout,
      writeTimeout: config.writeTimeout,
      idleTimeout: config.idleTimeout,
      maxHeaderBytes: config.maxHeaderBytes,
      allowedHosts,
      problem,
      tls,
      accessLog: accessLog?.write
    }
  )
  const overLibp2p = await openOverLibp2p(section, config, server)
  return {
    start: async () => {
      await server.start()
      if (overLibp2p === undefined) return
      try {
        await overLibp2p.start()
      } catch (error) {
        await server.stop()
        throw error
      }
      logger.forComponent(section).info(`serving over libp2p: ${overLibp2p.addresses().join(', ')}`)
    },
    addresses: () => [...server.addresses(), ...overLibp2p?.addresses() ?? []],
    accept: (socket) => {
      server.accept(socket)
    },
    stop: async () => {
      try {
        await stopAll([...overLibp2p === undefined ? [] : [overLibp2p], server])
      } finally {
        accessLog?.end()
      }
    }
  }
}

/**
 * Creates a dedicated libp2p host that passes its connections to `server`. Returns undefined if no libp2p listen
 * address is configured.
 */
async function openOverLibp2p (
  section: string,
  { id, privateKey, libp2pListenMultiaddress: listen }: HttpApiConfig,
  server: HttpServer
): Promise<Libp2pHttpHost | undefined> {
  if (listen.length === 0) return undefined
  const identity = decodeIdentity(id, privateKey, `api.${section}`)
  // Imported lazily, because most peers do not serve an API over libp2p.
  const { openLibp2pHttp } = await import('../http/libp2p-http.ts')
  return await openLibp2pHttp({
    privateKey: identity.privateKey,
    listen,
    listenKey: `api.${section}.libp2p_listen_multiaddress`,
    onSocket: (socket) => {
      server.accept(socket)
    }
  })
}
