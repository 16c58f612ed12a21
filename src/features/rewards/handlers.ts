/** Request handlers and access checks for the rewards protocol. */
import { Backoff } from '../../base/async/backoff.ts'
import { toArray } from '../../base/async/to-array.ts'
import { trackerStatusBits } from '../../model/pin/status.ts'
import type { Auditor } from './audit/auditor.ts'
import { troubledBits } from './audit/provers.ts'
import type { SelfRepair } from './audit/self-repair.ts'
import type { ClaimIntake } from './claim-intake.ts'
import type { RewardsContext } from './context.ts'
import { RewardsError } from './errors.ts'
import type { Declines } from './owners/declines.ts'
import { cidsInFrame, type Handlers } from './protocol.ts'
import type { TreeStore } from './slices/tree-store.ts'
import type { AvailabilityJson } from './views.ts'

/** Minimum interval between trial audits requested by one peer, in ms. */
const auditPause = 10_000

export interface HandlerComponents extends RewardsContext {
  readonly auditor: Auditor
  readonly intake: ClaimIntake
  readonly selfRepair: SelfRepair
  readonly trees: TreeStore
  readonly declines: Declines
  readonly isReady: () => boolean
  readonly availabilityOf: (peer: string) => AvailabilityJson | null
}

export function rewardsHandlers (
  { self, ledger, tracker, clock, auditor, intake, selfRepair, trees, declines, isReady, availabilityOf }:
    HandlerComponents
): Handlers {
  const cooldown = new Backoff(clock, auditPause, auditPause)
  /**
   * Throws unless the caller is the payer or an auditor. Auditors from any version of the reward policy are accepted,
   * so that the check does not depend on this peer's clock.
   */
  const requireAuditor = async (caller: string): Promise<void> => {
    const { policies } = await ledger.roster()
    if (!policies.some(({ signer, body }) => signer === caller || body.auditors.includes(caller))) {
      throw new RewardsError('the audited machine has not received a policy that lists this auditor')
    }
  }
  return {
    NotHeld: async function* (_, caller, options) {
      await requireAuditor(caller)
      if (!isReady()) throw new RewardsError('the machine is still starting')
      const cids: string[] = []
      // Report pins with the status `remote` as missing too. A peer with a storage budget uses this status for a pin
      // that it should store but has no room for.
      for await (const { cid, allocations } of tracker.statusAll(troubledBits | trackerStatusBits.remote, options)) {
        const isExpected = allocations.length === 0 || allocations.some((peer) => peer.toString() === self)
        if (isExpected && cid.bytes.length <= 100 && cids.push(cid.toString()) === cidsInFrame) yield cids.splice(0)
      }
      for await (const cid of declines.pinsOf(self, options)) {
        if (cid.bytes.length <= 100 && cids.push(cid.toString()) === cidsInFrame) yield cids.splice(0)
      }
      yield cids
    },
    Declined: async (_, caller) => await requireAuditor(caller).then(() => [...declines.own]),
    FetchDeclined: async (_, caller, options) => {
      if (!(await ledger.roster()).admitted.has(caller)) throw new RewardsError('the machine is not admitted')
      await declines.fetchFrom(caller, options)
      await auditor.forfeit(caller, (await toArray(declines.pinsOf(caller, options))).map(String))
      return null
    },
    PutClaim: async (bytes, caller) => await intake.take(bytes, caller).then(() => null),
    Audits: async ({ peer, epoch }, caller) => {
      if (peer !== caller) await requireAuditor(caller)
      return await auditor.journal.auditsOf(epoch, peer)
    },
    Availability: async (peer, caller) => {
      if (peer !== caller) await requireAuditor(caller)
      return availabilityOf(peer)
    },
    AuditMe: async (_, caller, options) => {
      const { admitted } = await ledger.roster()
      if (ledger.policy === undefined || !ledger.writers.includes(self)) {
        throw new RewardsError('this machine is not an auditor')
      }
      if (!admitted.has(caller)) throw new RewardsError('a machine must be admitted before it can be audited')
      if (cooldown.isWaiting(caller)) throw new RewardsError(`wait ${auditPause / 1000} s between audits`)
      cooldown.failed(caller)
      return await auditor.auditNow(caller, ledger.policy, options)
    },
    Failed: async (audit, caller) => {
      await requireAuditor(caller)
      selfRepair.notice(caller, audit)
      return null
    },
    TreeRoot: async (cid) => (await trees.get(cid))?.root ?? null,
    Locate: async ({ cid, block }) => await trees.locate(cid, block) ?? null,
    Piece: async ({ cid, index }, caller, options) => {
      await requireAuditor(caller)
      return await trees.prove(cid, index, options)
    }
  }
}
