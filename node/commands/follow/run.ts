/** `ipfs-cluster-follow <name> run [--init URL]`: runs the follower until a signal ends it. */
import { setTimeout as sleep } from 'node:timers/promises'
import type { AbortOptions } from '../../../src/base/component.ts'
import { errorText } from '../../../src/base/component.ts'
import { ForeignRecordsError } from '../../../src/base/store/errors.ts'
import type { Environment } from '../../../src/config/config.ts'
import { SourceUnavailableError } from '../../../src/config/source.ts'
import type { Loaded } from '../../folder/folder.ts'
import { ForeignStoreError } from '../../folder/foreign-store.ts'
import { isLockTaken, lockFolder, whileHolding } from '../../folder/lock.ts'
import { exists } from '../../folder/setup.ts'
import { waitForKubo } from '../../ipfs/kubo-queries.ts'
import type { NodeLogger } from '../../observations/logger.ts'
import { loggerFromEnvironment, valueOf } from '../../observations/logger.ts'
import { doing } from '../service/context.ts'
import { retryStart } from '../service/run/retry-start.ts'
import { runPeer } from '../service/run/run-peer.ts'
import type { FollowContext } from './context.ts'
import { FollowError, notInitialized, programName } from './context.ts'
import type { InitFlags } from './init.ts'
import { init } from './init.ts'
import { defaultKubo, loadFollower, usesHelia } from './load.ts'
import { confirmMissingUnit, savePayTo } from './settings.ts'

export interface RunFlags extends InitFlags {
  readonly init?: string | undefined
  readonly resync?: boolean
}

/** Number of attempts to lock a folder that another program is using, and the delay between them in ms. */
const attempts = 10
const pause = 500

/** Retries `run` while the folder is locked. The `list` command locks the folder briefly when no peer is running. */
async function withFolder ({ name, out }: FollowContext, run: () => Promise<void>): Promise<void> {
  for (let attempt = 1;; attempt++) {
    try {
      await run()
      return
    } catch (error) {
      const cause = error instanceof Error ? error.cause : undefined
      if (!isLockTaken(cause)) throw error
      if (attempt === attempts) {
        throw new FollowError(
          `The follower "${name}" is already running. Stop it first. If it is not running, remove ${cause.path}.`,
          { cause }
        )
      }
      if (attempt === 1) out('Waiting for another program to release the folder.\n')
      await sleep(pause)
    }
  }
}

/** How long to wait for kubo, in ms. Matches the Go implementation. */
const kuboTimeout = 120_000

/** Creates the logger. Request logging is off by default, because every `list` command would be logged. */
const followLogger = (environment: Environment): NodeLogger =>
  loggerFromEnvironment({
    loglevel: valueOf(environment, 'IPFS_CLUSTER_LOG_LEVEL')
      ?? (valueOf(environment, 'GOLOG_LOG_LEVEL') === undefined ? 'info,restapilog:error' : undefined)
  }, environment)

/** Runs the follower and returns the exit code. */
export async function run (context: FollowContext, flags: RunFlags): Promise<number> {
  const { folder, name, out, environment } = context
  // Ignore errors on stdout from here on, so that a failure to print the startup messages does not end the process.
  context.serving?.()
  if (flags.init === undefined || flags.init === '') await confirmMissingUnit(context, flags)
  else await init(context, flags.init, flags, true)
  if (!await exists(folder.config)) return notInitialized(context)
  // The lock keeps a second `run` from changing the address of the follower that is running.
  await withFolder(context, async () => {
    const lock = await doing('obtaining execution lock', async () => await lockFolder(folder.path))
    await whileHolding(lock, async () => await savePayTo(context, flags))
  })
  out(`Starting the IPFS Cluster follower peer for "${name}".\nCTRL-C to stop it.\n`)
  const off = context.onSignal(() => {
    context.exitNow(1)
  })
  let loaded: Loaded | undefined
  const logger = followLogger(environment)
  const load = async (abort?: AbortOptions): Promise<Loaded> =>
    await loadFollower(context, flags, logger.forComponent('config'), abort)
  try {
    // Ignore a failure here, because the configuration may come from kubo's gateway, and kubo may not be running yet.
    // Loading is retried below.
    loaded = await load().catch((error: unknown) => {
      logger.forComponent('config').debug('failed to load the configuration, retrying once IPFS is online:', error)
      return undefined
    })
    const ipfs = loaded?.config.ipfsConnector
    if (ipfs?.kind === 'helia' || await usesHelia(context, flags)) {
      out('Using the embedded store: no IPFS daemon is needed.\n')
    } else {
      out('Checking if IPFS is online (will wait for 2 minutes)...\n')
      if (!await waitForKubo(ipfs?.ipfshttp ?? defaultKubo(environment), kuboTimeout)) {
        throw new FollowError('timed out waiting for IPFS to be available')
      }
    }
    try {
      loaded ??= await retryStart({ logger, environment }, load)
    } catch (error) {
      const remedy = error instanceof SourceUnavailableError ? `\nCheck the URL in "source" in ${folder.config}.` : ''
      throw new FollowError(`reading the configurations in ${folder.path}: ${errorText(error)}${remedy}`, {
        cause: error
      })
    }
  } finally {
    off()
  }
  try {
    await withFolder(context, async () => {
      await runPeer({ ...context, logger }, { bootstrap: [], trust: false, resync: flags.resync, loaded, reload: load })
    })
  } catch (error) {
    const cause = error instanceof Error ? error.cause : undefined
    const goStore = cause instanceof ForeignStoreError
      ? cause.path
      : cause instanceof ForeignRecordsError
      ? folder.at('leveldb')
      : undefined
    if (goStore === undefined) throw error
    throw new FollowError(
      `${goStore} contains the data of a Go follower, which pinswarm cannot read. `
        + `Run "${programName} ${name} run --resync" once to fetch the pinset from the cluster. The Go follower's data is kept.`,
      { cause: error }
    )
  }
  return 0
}
