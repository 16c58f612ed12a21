/** Runs a peer until it receives a signal. Shared by `daemon` and `npm start`. */
import type { Multiaddr } from '@multiformats/multiaddr'
import { onAbort } from '../../../../src/base/async/signals.ts'
import type { AbortOptions } from '../../../../src/base/component.ts'
import { version } from '../../../../src/base/version.ts'
import type { Config } from '../../../../src/config/config.ts'
import { usersOf } from '../../../../src/config/open-apis.ts'
import { multiaddrText } from '../../../../src/config/schema/value-types.ts'
import { reportStorage } from '../../../autostart/storage-report.ts'
import { isSupervised, startedPrefix } from '../../../autostart/supervised.ts'
import type { Loaded } from '../../../folder/folder.ts'
import { loadFolder } from '../../../folder/folder.ts'
import { FolderLockedError } from '../../../folder/lock.ts'
import type { NodePeer } from '../../../node-peer.ts'
import { createNodePeer } from '../../../peer.ts'
import { fileVersion } from '../../../system/files.ts'
import { startedService, startWatchdog } from '../../../system/systemd.ts'
import type { ServiceContext } from '../context.ts'
import { CommandError, doing } from '../context.ts'
import { startErrors } from '../free-ports.ts'
import { Reloader } from './reloader.ts'
import { retryStart } from './retry-start.ts'

export interface RunOptions {
  /**
   * The command line that starts this peer. If it is set, the error for a port in use suggests running that command
   * with `--randomports`.
   */
  readonly command?: string | undefined
  /** Addresses of the peers to join through. */
  readonly bootstrap: readonly Multiaddr[]
  /** Whether to trust the bootstrap peers. */
  readonly trust: boolean
  /** Leave the Raft cluster on shutdown. Defaults to the configured value. */
  readonly leave?: boolean | undefined
  /** Enable Prometheus metrics, even if the configuration disables them. */
  readonly stats?: boolean | undefined
  /** Enable tracing, even if the configuration disables it. */
  readonly tracing?: boolean | undefined
  /** Start with an empty pinset if the folder contains a Go peer's state. @default false */
  readonly resync?: boolean | undefined
  /** The configuration and identity. By default, they are loaded from the folder and the environment. */
  readonly loaded?: Loaded | undefined
  /** Reloads the configuration while the peer runs. By default, it is read from the folder, as at startup. */
  readonly reload?: ((options?: AbortOptions) => Promise<Loaded>) | undefined
  /** Called once the peer is ready and part of the cluster. */
  readonly onReady?: (peer: NodePeer) => void | Promise<void>
}

/** The same signal repeated within this many ms is treated as a duplicate, not as a request to exit immediately. */
const echoTime = 250

/** Runs the peer, and resolves after it has shut down gracefully. */
export async function runPeer (context: ServiceContext, options: RunOptions): Promise<void> {
  const stopWatchdog = startWatchdog(context.environment, context.logger.forComponent('service'))
  try {
    await runUntilStopped(context, options)
  } finally {
    await stopWatchdog()
  }
}

async function runUntilStopped (context: ServiceContext, options: RunOptions): Promise<void> {
  const { folder, logger, environment } = context
  context.serving?.()
  const log = logger.forComponent('service')
  log.info('Initializing. For verbose output run with "-l debug". Please wait...')
  const load = options.reload
    ?? (async (abort: AbortOptions = {}) => await loadFolder(folder, environment, logger.forComponent('config'), abort))
  const abort = new AbortController()
  let reloader: Reloader | undefined
  let first: { readonly signal: string, readonly at: number } | undefined
  const off = context.onSignal((signal) => {
    if (signal === 'SIGHUP' && context.hasTerminal !== true) {
      void reloader?.reload()
      return
    }
    // Ignore a duplicate signal: npm forwards the SIGINT that the terminal has already sent to the whole process group.
    if (first?.signal === signal && performance.now() - first.at < echoTime) return
    if (first !== undefined) {
      context.err('\nExiting without waiting for pending work. All acknowledged changes are on disk.\n')
      context.exitNow(1)
    }
    first = { signal, at: performance.now() }
    log.info(`received ${signal}, shutting down. Send it again to exit immediately`)
    abort.abort(new Error(`stopped by ${signal}`))
  })
  try {
    // Each attempt reads the configuration again, so that a corrected address needs no restart.
    const started = await retryStart(context, async () => {
      const configVersion = await fileVersion(folder.config)
      const loaded = options.loaded
        ?? await doing('loading configurations', async () => await load({ signal: abort.signal }))
      return { configVersion, peer: await startPeer(context, loaded, options, abort.signal) }
    }, abort).catch((error: unknown) => {
      if (!abort.signal.aborted) throw error
    })
    if (started === undefined) return
    const { peer, configVersion } = started
    reloader = new Reloader(
      { peer, path: folder.config, load, environment, log: logger.forComponent('config') },
      configVersion
    )
    let end: Error | undefined
    void peer.ended.then((reason) => abort.abort(end = reason))
    const stopReports = isSupervised(environment) ? reportStorage(peer, context.out) : undefined
    try {
      await reloader.start()
      if (isSupervised(environment)) context.out(`${startedPrefix}${version}\n`)
      await serve(peer, context, options, abort.signal)
      if (end !== undefined && end.name !== 'RemovedError') throw new CommandError('running the server', end)
    } finally {
      stopReports?.()
      await reloader.stop()
      await peer.stop().catch((error: unknown) => {
        log.error('the peer did not stop cleanly', error)
      })
      log.info('Cluster shutdown complete')
    }
  } finally {
    off()
  }
}

/** Applies the command-line flags to the configuration. */
const withFlags = (config: Config, { stats, tracing, leave }: RunOptions): Config => ({
  ...config,
  cluster: { ...config.cluster, leaveOnShutdown: leave === true || config.cluster.leaveOnShutdown },
  observations: {
    metrics: { ...config.observations.metrics, enableStats: stats === true || config.observations.metrics.enableStats },
    tracing: {
      ...config.observations.tracing,
      enableTracing: tracing === true || config.observations.tracing.enableTracing
    }
  }
})

async function startPeer (
  context: ServiceContext,
  { config, identity }: Loaded,
  options: RunOptions,
  signal: AbortSignal
): Promise<NodePeer> {
  const { folder, logger } = context
  for (const secret of [config.cluster.secret, ...config.cluster.previousSecrets]) logger.hide(secret)
  if (options.leave === true && config.consensus.raft === undefined) {
    logger.forComponent('service').warn('--leave has no effect with CRDT consensus: it applies only to Raft')
  }
  const startError = await startErrors(config, options.command)
  try {
    const peer = await createNodePeer({
      folder: folder.path,
      config,
      identity,
      environment: context.environment,
      editableConfig: options.reload === undefined,
      logger,
      configure: (loaded) => withFlags(loaded, options),
      bootstrap: options.bootstrap,
      trustBootstrap: options.trust,
      resync: options.resync
    })
    await peer.start({ signal })
    return peer
  } catch (error) {
    if (error instanceof FolderLockedError) throw new CommandError('obtaining execution lock', error)
    throw startError(error)
  }
}

async function serve (
  peer: NodePeer,
  { folder, logger, environment }: ServiceContext,
  options: RunOptions,
  signal: AbortSignal
): Promise<void> {
  const log = logger.forComponent('cluster')
  log.info(`IPFS Cluster v${version} listening on:`)
  for (const address of peer.addresses()) log.info(`        ${address.toString()}`)
  const apis = [['restapi', peer.restAddresses()], ['pinsvcapi', peer.pinsvcAddresses()]] as const
  for (const [section, addresses] of apis) {
    const authenticated = usersOf(peer.config, section) === null ? '' : ' - authenticated'
    for (const address of addresses) {
      logger.forComponent(section).info(`${section.toUpperCase()} (HTTP${authenticated}): ${address}`)
    }
  }
  const kubo = peer.config.api.ipfsproxy?.nodeMultiaddress
  const behindProxy = peer.config.ipfsConnector.kind === 'helia'
    ? 'the embedded store'
    : kubo === undefined
    ? ''
    : multiaddrText(kubo)
  for (const address of peer.proxyAddresses()) {
    logger.forComponent('ipfsproxy').info(`IPFS Proxy: ${address} -> ${behindProxy}`)
  }
  const stopped = Promise.withResolvers<void>()
  if (signal.aborted) return
  onAbort(signal, () => {
    stopped.resolve()
  })
  try {
    const ready = (async () => {
      await peer.ready({ signal })
      await options.onReady?.(peer)
    })()
    await startedService(ready, environment, log, {
      lacking: () => peer.cluster.lacking(),
      isRaft: peer.config.consensus.raft !== undefined,
      isEmbedded: peer.config.ipfsConnector.kind === 'helia',
      ipfs: peer.config.ipfsConnector.kind === 'helia'
        ? folder.at(peer.config.ipfsConnector.helia.folder)
        : peer.config.ipfsConnector.ipfshttp.nodeMultiaddress.toString()
    })
  } catch (error) {
    if (!signal.aborted) throw new CommandError('starting cluster', error)
  }
  await stopped.promise
}
