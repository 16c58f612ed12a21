/**
 * Describes a machine that is revoked, or that reaches nobody. Such a machine sees all others as offline, so it must
 * say this first, and must give no advice about them.
 */
import type { ConnectionState } from '../../cluster/types.ts'
import type { TimeFormat } from '../../features/alerts/machines.ts'
import type { AbsentPeer, Inventory } from '../../features/repair/inventory/report.ts'
import { absenceText, absentOf, deadlineNote } from './absence.ts'
import type { Headline } from './headline.ts'

export interface Situation {
  readonly kind: 'revoked' | 'isolated'
  /** The peer ID of the machine. */
  readonly self: string
  readonly isTab: boolean
  /** Set on a portable server that is away: the servers that it has reached within the last week, which are all. */
  readonly unreached?: readonly AbsentPeer[]
}

export interface SituationSources extends Omit<Situation, 'kind' | 'unreached'> {
  /** Undefined if the peer does not report it. */
  readonly connection: ConnectionState | undefined
  readonly inventory: Inventory | undefined
}

/** Returns undefined if the machine takes part in its cluster, or is its only server. */
export function situationOf ({ connection, inventory, ...machine }: SituationSources): Situation | undefined {
  if (connection === 'revoked') return { kind: 'revoked', ...machine }
  // The inventory of a tab comes from a server, so its caveats describe that server.
  const isIsolated = machine.isTab ? connection === 'offline' : inventory?.caveats.includes('isolated') === true
  if (!isIsolated) return undefined
  const unreached = machine.isTab ? [] : inventory?.absent ?? []
  const isAway = absentOf(inventory, 'unreached').length > 0 && unreached.length + 1 === inventory?.servers
  return { kind: 'isolated', ...machine, ...isAway && { unreached } }
}

/** Returns the command with which a manager admits a revoked machine again. */
export const readmitCommand = ({ self }: Situation): string => `pinswarm peers set ${self} --role reader`

/** Returns the headline of a machine in this situation. `files` is the headline that it would otherwise show. */
export function situationHeadline (
  { kind, isTab, unreached }: Situation,
  files?: Headline,
  formatTime?: TimeFormat
): Headline {
  const subject = isTab ? 'This browser' : 'This machine'
  if (kind === 'revoked') {
    return {
      tone: 'bad',
      sentence: `${subject} has lost its access to the cluster`,
      short: 'No access to the cluster',
      notes: [
        'It was revoked, or the cluster was closed to unlisted machines.',
        'It keeps its copies, but cannot change files, receive new ones, or see which machines are online.'
      ]
    }
  }
  const isAffected = !isTab && (files?.filter === 'unavailable' || files?.filter === 'at-risk')
  const filter = isAffected ? files.filter : undefined
  if (unreached !== undefined) {
    return {
      tone: 'idle',
      sentence: 'This portable machine reaches no other server',
      cause: absenceText(unreached, 'out of reach', formatTime),
      short: 'Away from the other servers',
      notes: [
        ...isAffected
          ? [`As seen from here, ${files.sentence}.`, ...files.filter === 'unavailable' ? files.notes : []]
          : [],
        'If this machine is not away, check its network connection, and whether the servers are running.',
        deadlineNote(unreached, formatTime)
      ],
      filter,
      isAbsence: true
    }
  }
  return {
    tone: 'bad',
    sentence: `${subject} reaches no ${isTab ? 'machine of the cluster' : 'other server'}`,
    short: `No ${isTab ? 'machine' : 'other server'} is reachable`,
    notes: [
      'Check its network connection, and whether the servers are running.',
      'A machine that was revoked while it was offline shows this too.',
      ...isAffected
        ? [
          `As seen from here, ${files.sentence}${files.cause === undefined ? '' : `: ${files.cause}`}.`,
          ...files.filter === 'unavailable' ? files.notes : []
        ]
        : []
    ],
    filter
  }
}
