/** The peer of one page from a start to the next stop: its session with the other tabs, and the state that they share. */
import {
  type AbortOptions,
  type ComponentLogger,
  errorText,
  type Logger,
  type Startable
} from '../src/base/component.ts'
import type { ConnectionState } from '../src/cluster/types.ts'
import { type RunningPeer, runPeer } from './compose.ts'
import { LeftError, OtherClusterError } from './errors.ts'
import type { TabHelia } from './helia/tab-helia.ts'
import { currentName, type Profile } from './profile/profile.ts'
import { firstStore } from './profile/select-profile.ts'
import { type TabChannel, tabChannel } from './tabs/channel.ts'
import { Election } from './tabs/election.ts'
import type { TabMessage } from './tabs/messages.ts'
import { TabSession } from './tabs/session.ts'
import type { WebPeerOptions, WebPeerRole } from './web-peer.ts'

/**
 * Returns the names of the BroadcastChannel and the locks that all tabs of one peer share. Locks are normally named
 * after the store, because a store runs a single peer. The exception is the default store of version 0.1.0
 * (`firstStore`). It can run one peer per cluster, so its leader lock is named after the cluster.
 */
export const sharedBy = ({ store, databases }: Profile) => {
  const scope = store === firstStore ? databases : store
  return {
    channel: `${store}-tabs`,
    locks: { turn: `${scope}-turn`, older: `${store}-peer` },
    takeOver: `${scope}-take-over`
  }
}

export interface TabRunComponents {
  readonly options: WebPeerOptions
  readonly profile: Profile
  readonly helia: TabHelia
  readonly logger: ComponentLogger
  readonly log: Logger
  readonly onRole: (role: WebPeerRole) => void
  /** `hasServer` is undefined if the leader tab cannot tell. */
  readonly onConnection: (state: ConnectionState, hasServer?: boolean) => void
  /** Called when the peer cannot continue. */
  readonly onFailed: (error: unknown) => void
}

export class TabRun implements Startable {
  readonly session: TabSession<RunningPeer>
  readonly #components: TabRunComponents
  readonly #channel: TabChannel
  readonly #election: Election

  constructor (components: TabRunComponents) {
    const { options, profile, helia, logger, log, onRole, onConnection, onFailed } = components
    const shared = sharedBy(profile)
    this.#components = components
    this.#channel = tabChannel(shared.channel)
    this.#election = new Election(shared.locks)
    // Register this listener before the session's, so that a new tab receives the connection state before it finds the
    // leader.
    this.#channel.listen((message) => this.#receive(message))
    this.session = new TabSession({
      channel: this.#channel,
      cluster: profile.databases,
      election: this.#election,
      takeOverLock: shared.takeOver,
      log,
      onFailed,
      onRole: (role) => {
        if (this.session.signal.aborted) return
        this.#shareConnection()
        if (role === 'follower' && (options.pinset ?? 'all') === 'all') this.startFullSync()
        onRole(role)
      },
      run: async ({ turn, onLost, signal }) => {
        onConnection('connecting')
        const running = await runPeer(
          { ...options, name: await currentName(profile), logger, profile, helia, turn, onLost },
          { signal }
        )
        running.peer.addEventListener('connection:changed', () => this.#shareConnection())
        running.peer.serverWatch.onServerChange(() => this.#shareConnection())
        return running
      }
    })
    this.session.signal.addEventListener('abort', () => onRole('stopped'))
  }

  async start (options?: AbortOptions): Promise<void> {
    await this.session.start(options)
  }

  async stop (): Promise<void> {
    try {
      await this.session.stop()
    } finally {
      // This stops the block brokers and routers that the application has added to the node.
      await this.#components.helia.node.stop()
    }
  }

  /** Makes the peer fetch and keep the whole pinset, in whichever tab it runs. */
  startFullSync (): void {
    const { profile, log } = this.#components
    const peer = this.session.running?.peer
    if (peer === undefined) this.#channel.send({ kind: 'sync', cluster: profile.databases })
    else peer.startFullSync().catch((error: unknown) => log.warn('failed to start the full sync: %s', errorText(error)))
  }

  /** Reports the connection state to this page and to the other tabs, if this tab is the leader. */
  #shareConnection (): void {
    const peer = this.session.running?.peer
    if (peer === undefined) return
    const [state, { hasServer }] = [peer.connection(), peer.serverWatch]
    this.#components.onConnection(state, hasServer)
    this.#channel.send({ kind: 'connection', cluster: this.#components.profile.databases, state, hasServer })
  }

  #receive (message: TabMessage): void {
    const { profile: { databases: cluster, store }, onConnection, onFailed } = this.#components
    if (message.kind === 'who') this.#shareConnection()
    else if (message.kind === 'connection' && message.cluster === cluster) {
      onConnection(message.state, message.hasServer)
    } else if (message.kind === 'sync' && message.cluster === cluster) {
      if (this.session.running !== undefined) this.startFullSync()
    } else if (message.kind === 'left' && (message.cluster ?? cluster) === cluster) onFailed(new LeftError())
    else if (message.kind === 'leader' && message.cluster !== cluster) {
      // Another tab runs the peer of a different cluster. That is an error in two cases: this store can run only one
      // peer, or the other tab runs pinswarm 0.1.0.
      if (store !== firstStore) return onFailed(new OtherClusterError())
      void this.#election.isHeldByOlderPage().then((isHeld) => {
        if (isHeld) onFailed(new OtherClusterError())
      })
    }
  }
}
