/** Reports the service's state to systemd. Uses `systemd-notify`, because Node.js has no Unix datagram sockets. */
import { execFile } from 'node:child_process'
import type { Logger } from '../../src/base/component.ts'
import type { Environment } from '../../src/config/config.ts'

/** Timeout for `systemd-notify` in ms, so that it cannot block the peer. */
const notifyTimeout = 5000
/** Upper bound for the watchdog interval in ms, which keeps it within the range of a timer. */
const maxWatchdogInterval = 60_000

/** Sends a notification if a service manager expects one (`Type=notify`, `NotifyAccess=all`). Never rejects. */
async function notify (environment: Environment, log: Logger, args: readonly string[]): Promise<void> {
  if ((environment['NOTIFY_SOCKET'] ?? '') === '') return
  await new Promise<void>((resolve) => {
    execFile('systemd-notify', [...args], { env: { ...environment }, timeout: notifyTimeout }, (error) => {
      if (error !== null) log.warn('systemd-notify failed:', error.message.split('\n')[0])
      resolve()
    })
  })
}

/** Sends `READY=1`, and optionally the status text for `systemctl status`. */
export const notifyReady = async (environment: Environment, log: Logger, status?: string): Promise<void> => {
  await notify(environment, log, ['--ready', ...status === undefined ? [] : [`--status=${status}`]])
}

/**
 * Sends `WATCHDOG=1` four times per `WatchdogSec`, if systemd expects it from this process. The timer runs on the main
 * event loop, so the messages stop when that loop hangs. Returns the function that stops the timer.
 */
export function startWatchdog (environment: Environment, log: Logger): () => Promise<void> {
  const timeout = Number(environment['WATCHDOG_USEC']) / 1000
  const pid = Number(environment['WATCHDOG_PID'] ?? process.pid)
  if (!(timeout > 0) || pid !== process.pid) return async () => {}
  let sending: Promise<void> | undefined
  const send = (): void => {
    sending ??= notify(environment, log, ['WATCHDOG=1']).finally(() => sending = undefined)
  }
  const timer = setInterval(send, Math.min(timeout / 4, maxWatchdogInterval))
  send()
  return async () => {
    clearInterval(timer)
    await sending
  }
}

/**
 * How long to wait for something that the peer needs before reporting the service as started, in ms. The wait is
 * limited because the system boot may be waiting for this service.
 */
export const startTimeout = 30_000

export interface StartOptions {
  /** Returns the components that are not ready yet. */
  readonly lacking: () => readonly string[]
  /** Location of the IPFS node, for the status message. */
  readonly ipfs: string
  /** Whether the peer uses the embedded store instead of kubo. @default false */
  readonly isEmbedded?: boolean | undefined
  /** Whether the peer uses Raft. A Raft peer depends on other peers, so it may never become ready. @default false */
  readonly isRaft?: boolean | undefined
  /** Time in ms until the service counts as started even if the peer is not ready. @default 30_000 */
  readonly patience?: number | undefined
}

/** If the peer is waiting for IPFS or for a Raft leader, returns a status message and advice for the operator. */
function obstacleOf (
  { lacking, ipfs, isEmbedded, isRaft }: StartOptions
): readonly [status: string, remedy: string] | undefined {
  if (!lacking().includes('consensus')) {
    if (isEmbedded === true) {
      return [
        `waiting for the embedded store in ${ipfs}; this server cannot add or pin content until it is ready`,
        'A large store takes longer to start. If the log shows a storage error, check that its disk is mounted and writable'
      ]
    }
    return [
      `waiting for the IPFS node at ${ipfs} to respond; this server cannot add or pin content until then`,
      'Start kubo at that address, change ipfs_connector.ipfshttp.node_multiaddress, or use "init --ipfs helia" for the embedded store'
    ]
  }
  if (isRaft !== true) return undefined
  return [
    'waiting for a Raft leader to send its log; this server cannot add or pin content until then',
    'Catching up with a large pinset takes time. `pinswarm health raft` shows the progress, and what to do if there is no leader'
  ]
}

/**
 * Waits until the peer is ready, then notifies systemd. If IPFS or a Raft leader stays unavailable, reports the service
 * as started, with a status that names the cause.
 */
export async function startedService (
  ready: Promise<void>,
  environment: Environment,
  log: Logger,
  options: StartOptions
): Promise<void> {
  let reported: string | undefined
  let sending = Promise.resolve()
  const timer = setInterval(() => {
    const [status = reported, remedy] = obstacleOf(options) ?? []
    if (status === reported) return
    reported = status
    log.warn(`${status}. ${remedy}`)
    sending = sending.then(async () => await notifyReady(environment, log, status))
  }, options.patience ?? startTimeout)
  try {
    await ready
  } finally {
    clearInterval(timer)
  }
  await sending
  await notifyReady(environment, log, 'ready')
}
