/** The checks for problems that affect an individual server. */
import { formatBytes } from '../../base/encoding/format-number.ts'
import type { LagCause } from '../../model/log-progress.ts'
import {
  addMachine,
  type Command,
  type Problem,
  type ProblemSource,
  sentences,
  splitMessage
} from '../../model/problem.ts'
import type { InventoryPeer } from '../repair/inventory/report.ts'
import { lagAdvice } from '../repair/lag/lag-advice.ts'
import { isFull, isLow, type MachineState, offlineText, type TimeFormat } from './machines.ts'

/** What is known about a server. The overview and `ProblemFinder` each know only some of the optional facts. */
export interface ServerFacts extends MachineState {
  readonly id: string
  /** True for the server that provides the overview. The user can change that server's settings from there. */
  readonly isSelf?: boolean
  readonly isMember: boolean
  /** The argument that selects the server in a command. Only `pinswarm status` sets it. */
  readonly selector?: string | undefined
  readonly holdings?: InventoryPeer | undefined
  /** The error message, if a request to the server's storage has failed. */
  readonly storageError?: string | undefined
  /** A sentence that says when repair replaces the server's copies. */
  readonly repairStart?: string | undefined
  /** Set if the server is failing to apply the pinset changes of other servers. */
  readonly behind?: { readonly cause?: LagCause | undefined } | undefined
  /** True if the server is absent within its quiet week. */
  readonly isExcused?: boolean | undefined
  /** Whether the server is portable. Undefined if it cannot be, or if that is unknown. */
  readonly isPortable?: boolean | undefined
  readonly hasWrongClock?: boolean
  readonly sharesIdentity?: boolean
  /** The name of another server that uses this server's IPFS node. */
  readonly sharesNodeWith?: string | undefined
}

export interface ServersFacts {
  readonly servers: readonly ServerFacts[]
  /** Formats a number of items, such as `3 items`. */
  readonly files: (count: number) => string
  /** @default the format of the locale */
  readonly formatTime?: TimeFormat | undefined
}

/** Creates a `ProblemSource` that runs `check` on each server. */
const eachServer = <const Name extends string>(
  name: Name,
  shownAs: 'task' | 'alert',
  check: (server: ServerFacts, files: ServersFacts['files'], formatTime?: TimeFormat) => Problem | undefined
): ProblemSource<ServersFacts, Name> => ({
  name,
  shownAs,
  find: ({ servers, files, formatTime }) =>
    servers.flatMap((server) => {
      const problem = check(server, files, formatTime)
      return problem === undefined ? [] : { ...problem, peer: server.id }
    })
})

const listFiles: Command = ['To see the state of each file', 'pinswarm ls']

/**
 * Returns the commands for an offline server. Removing it is not suggested while it has files that no reachable machine
 * has. An alert cannot know that, so it refers to `pinswarm status`.
 */
function offlineCommands ({ isMember, selector }: ServerFacts, unavailable: number): readonly Command[] {
  if (selector === undefined) return [['For the next steps', 'pinswarm status']]
  if (!isMember || unavailable > 0) return [listFiles]
  return [addMachine, ['To remove the lost one', `pinswarm peers rm ${selector}`]]
}

const offline = eachServer('offline', 'task', (server, files, formatTime) => {
  const unavailable = server.holdings?.unavailable.files ?? 0
  if (server.state !== 'offline' || (server.isExcused === true && unavailable === 0)) return undefined
  return {
    title: offlineText(server, formatTime),
    advice: sentences(
      unavailable > 0
        ? `Start it again, because ${files(unavailable)} ${
          unavailable === 1 ? 'has' : 'have'
        } no copy on any reachable machine. If it is gone for good, add that content again, or restore it from a backup.`
        : server.isMember
        ? 'Start it again, or replace it if it is gone for good.'
        : 'Some of its copies have not been replaced yet.',
      server.repairStart,
      server.isPortable === true && 'It is portable, but has not been seen with all its files in the last week.',
      server.isPortable === false && 'If it is a laptop, run "pinswarm settings set portable=on" on it.'
    ),
    action: server.isMember ? 'replace' : 'show-files',
    commands: offlineCommands(server, unavailable),
    isUrgent: unavailable > 0
  }
})

const storageFailed = eachServer('storage_failed', 'task', ({ name, state, storageError, holdings, repairStart }) => {
  if (state !== 'unresponsive') return undefined
  const hasFailed = storageError !== undefined || holdings?.storage_failed === true
  // The errors of the embedded store end with their own remedy.
  const [cause, remedy] = storageError === undefined ? [] : splitMessage(storageError)
  return {
    title: hasFailed
      ? `The storage of ${name} does not work${cause === undefined ? '' : `: ${cause}`}`
      : `${name} is not responding`,
    advice: sentences(
      !hasFailed && 'It does not report its copies. Check that it is still running, and that its disk works.',
      hasFailed && (remedy ?? 'Check its disk.'),
      hasFailed && storageError?.includes(' accept') !== true
        && 'After you replace a disk of the embedded store, run "pinswarm service store accept" there.',
      remedy === undefined && 'If the server uses kubo, check that kubo is running.',
      repairStart
    ),
    action: 'show-files',
    commands: [listFiles],
    isUrgent: true
  }
})

/** Returns the problem of a server that lacks space. `predicate` completes the title, as in `is full`. */
function spaceProblem ({ name, isSelf = false, space }: ServerFacts, predicate: string): Problem {
  // kubo and earlier releases have no bin. They free the space of removed files only on request.
  const hasBin = space?.use === undefined || space.use.bin !== undefined
  return {
    title: `${name} ${predicate}`,
    advice: sentences(
      space !== undefined && space.free > 0 && `It can store only ${formatBytes(space.free)} more.`,
      `Raise its storage limit${isSelf ? '' : ' on that machine'}, free disk space, or remove files.`,
      'To keep fewer old versions of a name, lower --keep-daily with "pinswarm name set".',
      !hasBin && 'Removed files take up space until you run "pinswarm ipfs gc --local" on it.',
      !hasBin && 'The limit of kubo is Datastore.StorageMax.'
    ),
    action: isSelf ? 'raise-limit' : 'show-files',
    commands: hasBin
      ? [[`To raise the limit${isSelf ? '' : ' there'}`, 'pinswarm settings set storage-limit=SIZE']]
      : []
  }
}

const responds = ({ state }: ServerFacts): boolean => state !== 'offline' && state !== 'unresponsive'

/** Returns the number of files that failed because they do not fit. */
const tooLarge = ({ holdings }: ServerFacts): number => holdings?.full ?? 0

const storageFull = eachServer('storage_full', 'task', (server, files) => {
  if (!responds(server)) return undefined
  if (isFull(server)) return spaceProblem(server, 'is full')
  return tooLarge(server) > 0 ? spaceProblem(server, `lacks the space for ${files(tooLarge(server))}`) : undefined
})

const storageLow = eachServer('storage_low', 'task', (server) => {
  const applies = responds(server) && isLow(server) && !isFull(server) && tooLarge(server) === 0
  return applies ? spaceProblem(server, 'is running out of space') : undefined
})

const failedFiles = eachServer('failed_files', 'task', (server, files) => {
  // A retry does not help a server that lacks space or is behind, or a file that nobody has. Other checks report those.
  const count = (server.holdings?.failed ?? 0) - Math.max(tooLarge(server), server.holdings?.unavailable.files ?? 0)
  if (count <= 0 || !responds(server) || isFull(server) || server.behind !== undefined) return undefined
  const title = `${server.name} failed to store ${files(count)}`
  return {
    title,
    advice: 'The status of each file shows the error.',
    action: 'retry',
    commands: [['To see the errors', 'pinswarm status --filter error'], ['To retry', 'pinswarm recover']]
  }
})

const behind = eachServer('behind', 'task', ({ name, behind: lag }) => {
  if (lag === undefined) return undefined
  return {
    title: `${name} is behind: it does not apply the changes of other servers`,
    advice: `${lagAdvice(lag.cause)}.`
  }
})

const clock = eachServer('clock', 'alert', ({ name, hasWrongClock }) => {
  if (hasWrongClock !== true) return undefined
  return {
    title: `The clock of ${name} differs from the others by more than a minute`,
    advice: 'Turn on time synchronization on that machine.'
  }
})

const identity = eachServer('identity', 'alert', ({ name, sharesIdentity }) => {
  if (sharesIdentity !== true) return undefined
  return {
    title: `Two machines use the identity of ${name}`,
    advice:
      'A copied configuration folder causes this. Stop pinswarm on one of them, and run "pinswarm service identity new" there.'
  }
})

/** Describes that the server `name` uses the IPFS node of the server `other`. */
export function sharedNodeProblem (name: string, other: string): Problem {
  return {
    title: `${name} and ${other} use the same IPFS node, so their copies count as one`,
    advice: sentences(
      `Start another kubo for ${name}, set its address as node_multiaddress in ipfs_connector.ipfshttp and in api.ipfsproxy, and restart ${name}.`,
      'If the two kubos are clones, stop one instead, run "ipfs key rotate -o old" on it, and start it again.'
    )
  }
}

const sharedNode = eachServer(
  'shared_node',
  'alert',
  ({ name, sharesNodeWith: other }) => other === undefined ? undefined : sharedNodeProblem(name, other)
)

export const serverSources = [
  offline,
  storageFailed,
  storageFull,
  storageLow,
  failedFiles,
  behind,
  clock,
  identity,
  sharedNode
]
