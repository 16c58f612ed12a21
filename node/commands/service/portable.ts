/** Lets `join` and `autostart on` offer the setting `portable`. */
import type { Config } from '../../../src/config/config.ts'
import type { ServiceContext } from './context.ts'
import { commandFor } from './folder-command.ts'

export const notForReaders =
  '--portable has no effect, because only a trusted server can be portable, and this one is a reader'

/** Offers the setting. Returns undefined if it is set, or if it does not apply to this server. */
export const portableOffer = (
  context: Pick<ServiceContext, 'folder' | 'environment'>,
  { cluster, consensus }: Config
): string | undefined =>
  cluster.portable || cluster.followerMode || consensus.raft !== undefined
    ? undefined
    : `If this machine is a laptop, let it be away for a week without alerts: ${
      commandFor(context, 'settings set portable=on')
    }`
