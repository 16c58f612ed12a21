/** The member list of a simulated peer, on that peer's disk. */
import { generateKeyPairFromSeed } from '@libp2p/crypto/keys'
import { silentLogger, type Startable } from '../../../src/base/component.ts'
import type { PeerComponents } from '../../../src/cluster/components.ts'
import type { ClusterPeer } from '../../../src/cluster/peer.ts'
import { DivergenceWatch } from '../../../src/features/access/divergence.ts'
import { ListEnforcer, withoutRefused } from '../../../src/features/access/enforcer.ts'
import { ListManager } from '../../../src/features/access/list-manager.ts'
import { ListSigner, publicKeyOf } from '../../../src/features/access/list-signer.ts'
import { listsInStore, MemberList } from '../../../src/features/access/member-list.ts'
import type { Replication } from '../../../src/features/repair/replication.ts'
import { pubsubMonitor } from '../../../src/network/monitor/pubsub-monitor.ts'
import type { SimProcess } from '../simulation/sim-member.ts'

const key = await generateKeyPairFromSeed('Ed25519', new Uint8Array(32).fill(47))

/** One instance serves one run of a peer. */
export class SimMembership {
  readonly list: MemberList
  readonly signer: ListSigner
  /** The components with which the peer must be created. */
  readonly components: Pick<PeerComponents, 'monitor' | 'services'>
  enforcer!: ListEnforcer
  manager!: ListManager
  watch!: DivergenceWatch

  constructor ({ components: { transport, clock }, store }: SimProcess, hasKey: () => boolean) {
    const storage = listsInStore(store)
    const list = this.list = new MemberList(storage)
    const saveKey = (): never => {
      throw new Error('the simulation has only one key')
    }
    this.signer = new ListSigner({ list, storage, clock, saveKey, readKey: async () => hasKey() ? key : undefined })
    this.components = {
      monitor: withoutRefused(pubsubMonitor({ transport, clock, logger: silentLogger }), list, transport.peerId),
      services: [
        { start: async () => void await list.load(publicKeyOf(key)), stop: async () => {} },
        (context) => this.enforcer = new ListEnforcer(context, list)
      ]
    }
  }

  /** Creates the services that start after the peer. Simulated peers have no relay that could report their heads. */
  servicesOf (peer: ClusterPeer<Replication>): readonly Startable[] {
    const { signer, enforcer } = this
    const headsOf = async (): Promise<undefined> => undefined
    this.manager = new ListManager({
      peer,
      signer,
      enforcer,
      headsOf,
      hasPublicInvitation: () => false,
      beforeRevoking: async () => {}
    })
    this.watch = new DivergenceWatch(peer.context)
    return [this.manager, this.watch]
  }
}
