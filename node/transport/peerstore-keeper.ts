/**
 * Keeps the `peerstore` file up to date while the peer runs, so that it can reconnect after being killed. The Go
 * implementation only writes the file on a clean shutdown.
 */
import { TaskGroup } from '../../src/base/async/task-group.ts'
import type { Logger, Startable } from '../../src/base/component.ts'
import type { KnownPeer } from '../../src/network/transport/transport.ts'
import { writePeerstore } from './peerstore-file.ts'

/** Interval in ms between checks for changed addresses. */
const interval = 5_000
/**
 * The known addresses are reread after this many checks even if no change was reported, because no event is emitted
 * when an address is removed or expires.
 */
const checksPerRefresh = 12
/** A change is written one check later for each this many known peers, because reading thousands takes long. */
const peersPerCheck = 100

export interface PeerstoreKeeperComponents {
  readonly path: string
  readonly known: () => Promise<readonly KnownPeer[]>
  /** Subscribes to changes of the known addresses. */
  readonly onChange: (listener: () => void) => void
  /**
   * Returns true once the peer has joined the cluster. The file is not written before then, because the peer does not
   * yet know all the addresses that are in the file.
   */
  readonly isReady: () => boolean
  readonly log: Logger
}

/** Writes the file soon after each change, and at shutdown. */
export function keepPeerstore ({ path, known, onChange, isReady, log }: PeerstoreKeeperComponents): Startable {
  const tasks = new TaskGroup({ log }, 'warn')
  // The addresses that were last written to the file, as JSON. The initial value is an empty list, so that nothing is
  // written while no peers are known.
  let written = '[]'
  let checksUntilWrite = 0
  let checksAfterChange = 0
  const write = async (): Promise<void> => {
    if (!isReady()) return
    checksUntilWrite = checksPerRefresh
    const peers = await known()
    checksAfterChange = peers.length / peersPerCheck
    const now = JSON.stringify(peers.flatMap(({ addresses }) => addresses.map(String)))
    if (now === written) return
    await writePeerstore(path, peers)
    written = now
  }
  const check = async (): Promise<void> => {
    if (--checksUntilWrite <= 0) await write()
  }
  return {
    start: async () => {
      onChange(() => {
        checksUntilWrite = Math.min(checksUntilWrite, checksAfterChange)
      })
      tasks.repeat('writing the peerstore', interval, check)
    },
    stop: async () => {
      await tasks.stop()
      await write()
    }
  }
}
