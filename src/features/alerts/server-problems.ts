/** The checks for problems that affect an individual server. */
import { formatBytes } from '../../base/encoding/format-number.ts'
import type { LagCause } from '../../model/log-progress.ts'
import { type Problem, type ProblemSource, sentences } from '../../model/problem.ts'
import type { InventoryPeer } from '../repair/inventory/report.ts'
import { lagAdvice } from '../repair/lag/lag-advice.ts'
import { isFull, isLow, type MachineState, offlineText } from './machines.ts'

/** What is known about a server. The overview and `ProblemFinder` each know only some of the optional facts. */
export interface ServerFacts extends MachineState {
  readonly id: string
  /** True for the server that provides the overview. The user can change that server's settings from there. */
  readonly isSelf?: boolean
  readonly isMember: boolean
  readonly holdings?: InventoryPeer | undefined
  /** The error message, if a request to the server's storage has failed. */
  readonly storageError?: string
  /** Set if the server is failing to apply the pinset changes of other servers. */
  readonly behind?: { readonly cause?: LagCause | undefined } | undefined
  readonly hasWrongClock?: boolean
  readonly sharesIdentity?: boolean
}

export interface ServersFacts {
  readonly servers: readonly ServerFacts[]
  /** Formats a number of files, such as `3 files`. */
  readonly files: (count: number) => string
}

/** Creates a `ProblemSource` that runs `check` on each server. */
const eachServer = <const Name extends string>(
  name: Name,
  shownAs: 'task' | 'alert',
  check: (server: ServerFacts, files: ServersFacts['files']) => Problem | undefined
): ProblemSource<ServersFacts, Name> => ({
  name,
  shownAs,
  find: ({ servers, files }) =>
    servers.flatMap((server) => {
      const problem = check(server, files)
      return problem === undefined ? [] : { ...problem, peer: server.id }
    })
})

const offline = eachServer('offline', 'task', (server, files) => {
  if (server.state !== 'offline') return undefined
  const unavailable = server.holdings?.unavailable.files ?? 0
  return {
    title: offlineText(server),
    advice: unavailable > 0
      ? `Start it again, because no reachable machine has a copy of ${files(unavailable)}.`
      : server.isMember
      ? 'Start it again, or replace it if it is gone for good.'
      : 'It is no longer in the cluster, but some of its copies have not been replaced yet.',
    action: server.isMember ? 'replace' : 'show-files',
    isUrgent: unavailable > 0
  }
})

const storageFailed = eachServer('storage_failed', 'task', ({ name, state, storageError }) => {
  if (state !== 'unresponsive') return undefined
  return {
    title: storageError === undefined
      ? `${name} is not responding`
      : `The storage of ${name} does not work: ${storageError}`,
    advice: sentences(
      storageError === undefined && 'It is connected, but does not report its copies.',
      'Check its disk and its IPFS daemon.'
    ),
    action: 'show-files',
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
      space && (space.free === 0 ? 'It has no free space.' : `It can store only ${formatBytes(space.free)} more.`),
      `Raise its storage limit${isSelf ? '' : ' on that machine'}, free disk space, or remove files.`,
      !hasBin && 'Removed files take up space until you run "pinswarm ipfs gc --local" on it.'
    ),
    action: isSelf ? 'raise-limit' : 'show-files',
    instruction: hasBin
      ? 'To raise the limit, run "pinswarm settings set storage-limit=SIZE" on it.'
      : 'The limit of kubo is Datastore.StorageMax.'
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
  // Skip a server that lacks space or is behind: a retry would not help, and other checks report those problems.
  const count = (server.holdings?.failed ?? 0) - tooLarge(server)
  if (count <= 0 || !responds(server) || isFull(server) || server.behind !== undefined) return undefined
  const title = `${server.name} failed to store ${files(count)}`
  return { title, advice: 'The status of each file shows the error.', action: 'retry' }
})

const behind = eachServer('behind', 'alert', ({ name, behind: lag }) => {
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

export const serverSources = [offline, storageFailed, storageFull, storageLow, failedFiles, behind, clock, identity]
