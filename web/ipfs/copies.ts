/**
 * Copies of what others pinned make way when the storage of a tab is full, where another member has them. The databases
 * ask for it. They are opened before the peer exists, and until `begin` no copy makes way.
 */
import type { CID } from 'multiformats/cid'
import { systemClock } from '../../src/component.ts'
import { tidy } from '../../src/ipfs/embedded/evict.ts'
import { UnreadablePinError } from '../../src/ipfs/errors.ts'
import { MadeRoom } from '../store/reserve.ts'
import type { TabConnector } from './tab-connector.ts'

export interface CopiesComponents {
  readonly connector: TabConnector
  /** Whether another member has all of it. */
  readonly isElsewhere: (cid: CID) => Promise<boolean>
}

/** Copies that make way before the room is looked at again. */
const atOnce = 8

export class Copies {
  readonly #room = new MadeRoom()
  #components: CopiesComponents | undefined
  #making: Promise<boolean> | undefined

  begin (components: CopiesComponents): void {
    this.#components = components
  }

  /** For a block that found no room, for the first time or again: only what is added here is worth it. */
  async makeWayForBlock (isFirst: boolean): Promise<boolean> {
    if (this.#components?.connector.isAdding !== true) return false
    if (await this.makeWay()) return true
    // For a second after a refusal the storage counts as full without asking the browser.
    if (isFirst) await systemClock.sleep(1000)
    return isFirst
  }

  /** Lets go of some copies; true where there may be room now. */
  async makeWay (): Promise<boolean> {
    if (this.#components === undefined) return false
    this.#making ??= this.#make(this.#components).finally(() => {
      this.#making = undefined
    })
    return await this.#making
  }

  async #make ({ connector, isElsewhere }: CopiesComponents): Promise<boolean> {
    if (await this.#room.comes()) return true
    let count = 0
    for await (const { cid } of connector.pins()) {
      if (await connector.isOwn(cid) || !await isElsewhere(cid)) continue
      await connector.unpin(cid)
      if (++count === atOnce) break
    }
    const removed = await tidy(connector, {}).catch((error: unknown) => {
      // The storage stays full. The connector has logged the pin, whose status shows the problem.
      if (error instanceof UnreadablePinError) return 0
      throw error
    })
    if (removed > 0) this.#room.made()
    return removed > 0
  }
}
