/** `ipfs-cluster-service daemon`: runs the peer of a folder. */
import { webPageWarning } from '../../../../src/config/open-apis.ts'
import { parsePeers } from '../../../folder/setup.ts'
import type { Values } from '../../cli/flags.ts'
import { followerWarning } from '../../follower-folder.ts'
import { invocation } from '../../invocation.ts'
import type { ServiceContext } from '../context.ts'
import { doing } from '../context.ts'
import type { daemonFlags } from '../flags.ts'
import { takeFreePorts } from '../free-ports.ts'
import { runPeer } from './run-peer.ts'

type DaemonFlags = Values<typeof daemonFlags>

export async function daemon (context: ServiceContext, flags: DaemonFlags): Promise<void> {
  const log = context.logger.forComponent('service')
  if (flags.upgrade) {
    log.warn('--upgrade has no effect: stores are upgraded automatically when they are opened')
  }
  // Go's daemon also starts in the folder of a follower, and an existing service may rely on that.
  const misuse = await followerWarning(context)
  if (misuse !== undefined) log.warn(misuse)
  const bootstrap = await doing('parsing --bootstrap', () => parsePeers(flags.bootstrap ?? '', '--bootstrap'))
  if (flags.randomports) await takeFreePorts(context)
  await runPeer(context, {
    command: `${invocation.service} daemon`,
    bootstrap,
    trust: !flags.noTrust,
    leave: flags.leave,
    stats: flags.stats,
    tracing: flags.tracing,
    resync: flags.resync,
    onReady: ({ config }) => {
      const warning = webPageWarning(config)
      if (warning !== undefined) log.warn(warning)
    }
  })
}
