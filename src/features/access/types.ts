/** The requests and results of the commands that change the member list. */
import type { Mode, Role } from './records.ts'

export type Access = 'write' | 'read' | 'none'

export interface PeerStanding {
  readonly id: string
  readonly name: string
  readonly role?: Role | undefined
  readonly access: Access
  readonly kind?: 'server' | 'tab' | undefined
  readonly online: boolean
  /** Unix time in ms. Undefined if this peer has no record of it. */
  readonly lastSeen?: number | undefined
  /** The state of the peer's own copy of the list. */
  readonly list: 'current' | 'outdated' | 'none' | 'unknown'
}

/**
 * The options of a command that changes the member list. `members`, `readers` and `unlisted` apply only if the command
 * changes the mode. They hold the IDs of the peers that become members, become readers, or stay off the list.
 */
export interface Decisions {
  readonly members?: readonly string[] | undefined
  readonly readers?: readonly string[] | undefined
  readonly unlisted?: readonly string[] | undefined
  readonly force?: boolean | undefined
  readonly dryRun?: boolean | undefined
}

/** The access that a revoked peer still has. `peers` lists the peers that lack the member list. */
export interface RemainingAccess {
  readonly read: 'no' | 'through_peers' | 'yes'
  readonly write: 'no' | 'on_peers' | 'everywhere'
  readonly peers: readonly PeerStanding[]
  readonly kubo: boolean
  /** The number of private links that the revoked peer created, and that still work. */
  readonly links: number
  readonly linksWithoutCreator: number
}

export interface ChangeResult {
  readonly mode: Mode
  readonly previousMode: Mode
  readonly undecided: readonly PeerStanding[]
  readonly demoted: readonly PeerStanding[]
  readonly unconfirmed: readonly PeerStanding[]
  readonly remaining?: RemainingAccess | undefined
  readonly warnings: readonly string[]
}

/** Returns true if a manager can forget the peer. A revoked tab stays listed, because a forgotten one may be invited again. */
export const isClosedTab = ({ kind, online, role }: Pick<PeerStanding, 'kind' | 'online' | 'role'>): boolean =>
  kind === 'tab' && !online && (role === 'member' || role === 'reader')
