/** Removes the voided share marks from the pinset, because tabs and servers before 0.8.0 know only the marks. */
import { forEachConcurrently } from '../../base/async/concurrently.ts'
import { type AbortOptions, monotonicTime } from '../../base/component.ts'
import type { PeerContext } from '../../cluster/components.ts'
import { onlineServers } from '../../cluster/members/peer-profile.ts'
import { withdraws } from '../../cluster/withdrawals/withdrawals.ts'
import { markedPins } from '../../cluster/withdrawals/withdrawn-pinset.ts'
import { unshared } from '../../model/pin/sharing.ts'

/** The interval in ms between two rounds. A mark stays for at least one, because its lift may be on its way. */
export const sweepInterval = 30_000
/** The maximum number of rounds that a server leaves a mark to others. */
const maxRank = 20

/** A server that may lack changes could bring back a removed pin, or end a later share. */
const mayRewrite = ({ options, freshness }: PeerContext): boolean =>
  !options.followerMode && freshness.decide('vouch') === 'yes' && !freshness.is('cutOff')

/** Removes the marks of the withdrawn targets among these, if this server is current. */
export async function removeMarks (peer: PeerContext, targets: readonly string[], abort: AbortOptions): Promise<void> {
  const { withdrawals } = peer
  const log = withdrawals.pinset?.stored
  await forEachConcurrently(targets, 500, async (target) => {
    const pins = log === undefined ? [] : await markedPins(log.pinset, target, abort)
    if (!withdrawals.isWithdrawn(target) || !mayRewrite(peer)) return
    await Promise.all(pins.map(async (pin) => {
      await log?.put({ ...pin, metadata: unshared(pin.metadata) }, { ...abort, unlessChanged: pin })
    }))
  })
  await log?.settled()
}

export class MarkSweeper {
  readonly #peer: PeerContext
  /** The monotonic time since which each target has been seen with a voided mark, while this server was current. */
  readonly #seenAt = new Map<string, number>()

  /** The withdrawals must be loaded. */
  constructor (peer: PeerContext) {
    const { records, pinset } = (this.#peer = peer).withdrawals
    for (const { target, isWithdrawn } of records.all()) if (isWithdrawn) pinset?.voided.add(target)
  }

  async run (abort: AbortOptions): Promise<void> {
    const peer = this.#peer
    const { withdrawals, withdrawals: { pinset }, consensus: { trust }, clock } = peer
    if (pinset === undefined || trust.includesSelf?.() === false) return
    if (!mayRewrite(peer)) return this.#seenAt.clear()
    const [now, due] = [monotonicTime(clock), [] as string[]]
    for (const target of Array.from(pinset.voided)) {
      // A mark that arrives during the read adds its target again.
      pinset.voided.delete(target)
      if (!withdrawals.isWithdrawn(target) || (await markedPins(pinset.stored.pinset, target, abort)).length === 0) {
        this.#seenAt.delete(target)
        continue
      }
      pinset.voided.add(target)
      const seenAt = this.#seenAt.get(target) ?? now
      this.#seenAt.set(target, seenAt)
      if (now > seenAt && now - seenAt > this.#rank() * sweepInterval) due.push(target)
    }
    if (due.length === 0) return
    await withdrawals.exchangeWithAll(abort)
    await removeMarks(peer, due, abort)
  }

  /** The servers take turns in the order of their IDs, so usually only the first one writes. */
  #rank (): number {
    const { self, monitor, consensus: { trust } } = this.#peer
    const own = self.toString()
    const before = onlineServers(monitor).filter((id) =>
      id.toString() < own && trust.isTrusted(id) && withdraws(monitor, id)
    )
    return Math.min(2 * before.length, maxRank)
  }
}
