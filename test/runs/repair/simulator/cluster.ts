/** Runs real reconcilers on the peers of a simulated world, and checks the invariants. */
import type { StatusResponse } from '../../../../src/cluster/holders/holder-status.ts'
import type { ReconcilerHost } from '../../../../src/features/repair/reconciler/host.ts'
import { Reconciler } from '../../../../src/features/repair/reconciler/reconciler.ts'
import type { PinJson } from '../../../../src/model/pin/pin-json.ts'
import { pinJson } from '../../../src/features/repair/reconciler/fixtures.ts'
import { Invariants } from './invariants.ts'
import { type Block, minute, Peer, World } from './world.ts'

export class Cluster extends World {
  readonly invariants = new Invariants(this)
  rebalance = false
  /** The declared sizes. They may be wrong, because every pin takes up one unit of a disk. */
  readonly sizes = new Map<string, number>()
  /** The number of status requests that reconcilers have sent. */
  requests = 0
  /** Replaces parts of the hosts of reconcilers that start later. */
  overrides: Partial<ReconcilerHost> = {}

  get writes (): readonly Block[] {
    return this.blocks.filter(({ marked }) => marked)
  }

  join (id: string, settings: Partial<Peer> = {}): Peer {
    const peer = new Peer(id, settings)
    this.peers.push(peer)
    this.start(peer)
    return peer
  }

  /** Starts a peer. Its reconciler remembers nothing. */
  start (peer: Peer): void {
    peer.isUp = true
    if (peer.kind !== 'pinswarm' || !peer.trusted) return
    peer.reconciler = new Reconciler({ ...this.#hostOf(peer), ...this.overrides }, { rebalance: this.rebalance })
  }

  stop (peer: Peer): void {
    peer.isUp = false
    peer.reconciler = undefined
  }

  /** Adds or replaces a pin as a user. */
  pin (author: Peer, cid: string, min: number, max: number, allocations: readonly string[]): Block {
    const options = { name: `v${this.blocks.length}`, timestamp: new Date(this.now).toISOString() }
    return this.commit(author, cid, { ...pinJson(cid, min, max, allocations), ...options })
  }

  async step (elapsed: number): Promise<void> {
    this.now += elapsed
    for (const peer of this.peers) this.gossip(peer)
    for (const peer of this.peers) this.track(peer)
    for (const peer of this.peers) await peer.reconciler?.tick()
  }

  async run (duration: number, step = minute): Promise<void> {
    for (let passed = 0; passed < duration; passed += step) await this.step(step)
  }

  #hostOf (self: Peer): ReconcilerHost {
    const request = (id: string, cidsOf: (peer: Peer) => Iterable<string>): StatusResponse => {
      const peer = this.peer(id)
      this.requests++
      if (!this.reaches(self, peer)) return 'silent'
      if (peer !== self && (peer.refuses || self.isRefused)) return 'refused'
      const statuses = Array.from(cidsOf(peer), (cid) => this.status(peer, cid))
      this.invariants.responded(self, peer, statuses)
      return statuses
    }
    const pins = (): readonly PinJson[] => [...self.keys.keys()].flatMap((cid) => this.pinAt(self, cid) ?? [])
    const marked = (): readonly string[] =>
      [...self.keys.keys()].filter((cid) => this.winner(self, cid)?.marked === true)
    return {
      self: self.id,
      pinsetVersion: () => String(self.merged),
      pins: async function* () {
        yield pins()
      },
      contested: async function* () {
        yield* marked()
      },
      elements: async (cid) => this.elements(self, cid),
      write: async (pin, expected) => {
        if (this.pinAt(self, pin.cid) !== expected) {
          this.count('write skipped', pin.cid)
          return false
        }
        this.invariants.checkWrite(self, pin, this.rebalance)
        this.commit(self, pin.cid, pin, true)
        return true
      },
      peers: () =>
        this.peers.map((peer) => ({
          id: peer.id,
          online: this.reaches(self, peer),
          light: peer.kind === 'tab',
          trusted: peer.trusted,
          candidate: peer.reconciler?.isCandidate === true,
          allocatable: true,
          domain: peer.domain,
          used: peer.capacity - peer.free,
          free: peer.free
        })),
      sizes: {
        stored: async (cids) => cids.map((cid) => ({ kind: 'file', size: this.sizes.get(cid) ?? null })),
        measure: async () => {}
      },
      draining: () => self.draining,
      unfinished: async (id) => request(id, ({ operations }) => operations.keys()),
      statuses: async (id, cids) => {
        const response = request(id, () => cids)
        this.onResponse(self)
        return response
      },
      verify: async () => 'confirmed',
      mayReconcile: () => self.repairs,
      isCurrent: () => self.known === self.merged,
      clock: { now: () => this.now, sleep: async (ms) => void (this.now += Math.ceil(ms)) },
      monotonic: () => this.now,
      random: this.random
    }
  }
}
