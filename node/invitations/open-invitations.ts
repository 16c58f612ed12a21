/** Assembles the parts of a server that invite other peers. */
import type { Multiaddr } from '@multiformats/multiaddr'
import { networkInterfaces } from 'node:os'
import { ApiError } from '../../src/api/errors.ts'
import type { Invitation, RestRoute } from '../../src/api/routes/route.ts'
import type { ComponentLogger } from '../../src/base/component.ts'
import { systemClock } from '../../src/base/component.ts'
import type { Config } from '../../src/config/config.ts'
import type { ListManager } from '../../src/features/access/list-manager.ts'
import type { ListSigner } from '../../src/features/access/list-signer.ts'
import { closedToSecret, invitedAddresses, joinAddresses } from '../apis/invitation.ts'
import type { Folder } from '../folder/folder.ts'
import type { Identity } from '../folder/identity.ts'
import { noteRevocation } from '../folder/revocations.ts'
import { invitingCluster } from './inviting-cluster.ts'
import { Issuer } from './issuer.ts'
import { invitationRoutes } from './routes.ts'

export interface InvitationsOptions {
  readonly folder: Folder
  readonly identity: Identity
  readonly logger: ComponentLogger
  readonly config: () => Config
}

/** Returns the settings that a join link passes to a new peer, including the addresses that browsers can dial. */
type ReadSettings = () => Promise<Invitation>

export interface Invitations {
  readonly issuer: Issuer
  /** `record` adds an entry to the history. */
  readonly routes: (settings: ReadSettings, record: (text: string) => void) => readonly RestRoute[]
  /** Returns the data for a join link that contains the cluster secret. Used by `GET /invite`. */
  readonly withSecret: (settings: ReadSettings) => Promise<Invitation>
}

export function openInvitations (
  { folder, identity: { privateKey, peerId }, logger, config }: InvitationsOptions,
  signer: ListSigner,
  manager: () => ListManager
): Invitations {
  const { list } = signer
  const issuer = new Issuer({
    path: folder.at('invitations.json'),
    privateKey,
    cluster: invitingCluster(config, peerId, signer, manager),
    clock: systemClock,
    onEnd: async (fingerprint) => await noteRevocation(folder, fingerprint),
    log: logger.forComponent('cluster')
  })
  list.onChange(() => issuer.endIfOutdated())
  const serverAddresses = (): readonly Multiaddr[] =>
    invitedAddresses(joinAddresses(config(), peerId.toString(), networkInterfaces()))
  return {
    issuer,
    routes: (settings, record) => invitationRoutes({
      issuer,
      record,
      settings,
      serverAddresses,
      isEnforced: () => list.mode !== 'open',
      createListIfNew: async () => await manager().createIfNew()
    }),
    withSecret: async (settings) => {
      if (list.mode === 'closed') throw new ApiError(409, closedToSecret)
      return { ...await settings(), memberListKey: list.key }
    }
  }
}
