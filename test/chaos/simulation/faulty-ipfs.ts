/**
 * An in-memory IPFS that can hang, respond slowly, fail, or falsely report success. Its content survives peer restarts.
 */
import type { PeerId } from '@libp2p/interface'
import type { CID } from 'multiformats/cid'
import type { Clock } from '../../../src/base/component.ts'
import type { AbortOptions } from '../../../src/base/component.ts'
import { createPeer } from '../../../src/create-peer.ts'
import type { PinProgressOptions } from '../../../src/model/blocks/connector.ts'
import type { Pin } from '../../../src/model/pin/pin.ts'
import { MemoryConnector, type MemoryOperation } from '../../doubles/memory-connector.ts'
import type { SimIpfs, SimProcess } from './sim-member.ts'

export type IpfsFault = 'none' | 'hangs' | 'slow' | 'fails' | 'lies'

const operations: readonly MemoryOperation[] = ['id', 'pin', 'unpin', 'pinStatus', 'pins', 'repoStat']

export class FaultyIpfs extends MemoryConnector implements SimIpfs {
  readonly #clock: Clock
  readonly #random: () => number
  #fault: IpfsFault = 'none'
  #faultChanged = Promise.withResolvers<void>()

  constructor (id: PeerId, clock: Clock, random: () => number) {
    super({ id })
    this.#clock = clock
    this.#random = random
    for (const operation of operations) {
      this.before(operation, async (_cid, options) => {
        await this.#injectFault(options)
      })
    }
  }

  get fault (): IpfsFault {
    return this.#fault
  }

  set fault (fault: IpfsFault) {
    if (fault === this.#fault) return
    this.#fault = fault
    this.#faultChanged.resolve()
    this.#faultChanged = Promise.withResolvers<void>()
  }

  createPeer ({ components, options }: SimProcess): ReturnType<SimIpfs['createPeer']> {
    return { peer: createPeer({ ...components, connector: this }, options) }
  }

  heal (): void {
    this.fault = 'none'
  }

  override async pin (pin: Pin, options?: PinProgressOptions): Promise<void> {
    if (this.#lies()) await this.id(options)
    else await super.pin(pin, options)
  }

  override async unpin (cid: CID, options?: AbortOptions): Promise<void> {
    if (this.#lies()) await this.id(options)
    else await super.unpin(cid, options)
  }

  #lies (): boolean {
    return this.#fault === 'lies' && this.#random() < 0.5
  }

  async #injectFault (options: AbortOptions): Promise<void> {
    if (this.#fault === 'hangs') await this.#faultChanged.promise
    else if (this.#fault === 'slow') await this.#clock.sleep(2_000 * this.#random(), options)
    else if (this.#fault === 'fails') throw new Error('simulated IPFS failure')
  }
}
