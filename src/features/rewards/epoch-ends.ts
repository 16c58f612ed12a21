/**
 * Finalizes past epochs (reward periods). Writes the auditors' summaries (Day records), the payer's result (Close
 * record), the auditors' signatures and the payout files.
 */
import { timeSince } from '../../base/component.ts'
import type { Auditor } from './audit/auditor.ts'
import { checkCloses, writeDay } from './audit/sign-off.ts'
import type { RewardsContext } from './context.ts'
import { RewardsError } from './errors.ts'
import { closeEpoch } from './payer.ts'
import { type Policy, recentEpochs, type Terms } from './policy.ts'
import type { RewardsReader } from './reader.ts'
import type { FileJson } from './views.ts'

export interface PayerFiles {
  /** Name of the terms file, for use in messages. */
  readonly termsName: string
  readonly readTerms: () => Promise<Terms>
  readonly hasTerms: () => Promise<boolean>
  /** Writes the terms file. If there was one, keeps a copy of it and returns the copy's name. */
  readonly replaceTerms: (terms: Terms) => Promise<string | undefined>
  /** Returns true from `rewards init` until `endFirstStart` is called. */
  readonly isFirstStart: () => Promise<boolean>
  readonly endFirstStart: () => Promise<void>
  /** Returns true if the epoch's files exist. They are written only for an agreed epoch. */
  readonly isSaved: (epoch: number) => Promise<boolean>
  /** Writes the files returned by `make`, unless the epoch's files already exist. */
  readonly save: (epoch: number, make: () => Promise<readonly FileJson[]>) => Promise<void>
}

export interface EpochEndComponents extends RewardsContext {
  readonly auditor: Auditor
  readonly reader: RewardsReader
  readonly files: PayerFiles
}

/**
 * Delay in ms between the first tick and finalizing any epoch. It gives this peer time to receive the records that other
 * peers wrote while it was offline.
 */
const catchUpTime = 120_000

export class EpochEnds {
  readonly #components: EpochEndComponents
  #startedAt: number | undefined
  #done = new Set<number>()

  constructor (components: EpochEndComponents) {
    this.#components = components
  }

  /** Finalizes recent epochs. A failure in one epoch does not block the others. */
  async tick (newest: Policy): Promise<void> {
    const { self, ledger, auditor, clock } = this.#components
    this.#startedAt ??= clock.now()
    if (
      !ledger.writers.includes(self) || timeSince(clock, this.#startedAt) < Math.min(catchUpTime, newest.closeAfterMs)
    ) return
    const done = new Set<number>()
    const failures: unknown[] = []
    for (const epoch of recentEpochs(newest, clock.now())) {
      try {
        if (this.#done.has(epoch) || (!auditor.isBusyWith(epoch) && await this.#finish(epoch))) done.add(epoch)
      } catch (error) {
        failures.push(error)
      }
    }
    this.#done = done
    if (failures.length > 0) throw failures[0]
  }

  /** Performs the pending steps for an epoch. Returns true once the epoch is complete. */
  async #finish (epoch: number): Promise<boolean> {
    const { self, community: { payer }, ledger, auditor, reader, files } = this.#components
    const isAuditor = (await ledger.roster()).policyOf(epoch)?.body.auditors.includes(self) === true
    const isAgreed = (await ledger.outcomeOf(epoch))?.state === 'agreed'
    if (self === payer && !isAgreed && await files.isSaved(epoch)) {
      throw new RewardsError(
        `epoch ${epoch} has payout files, but this ledger lacks its agreed result, so it is not closed again. Connect a member that has the result. If the files belong to another ledger, move rewards/${epoch} away`
      )
    }
    if (isAuditor) await writeDay(this.#components, auditor.journal, epoch)
    if (self !== payer) {
      if (isAuditor) await checkCloses(this.#components, epoch)
    } else if (!isAgreed) await closeEpoch(this.#components, epoch)
    else {
      await files.save(
        epoch,
        async () => {
          const payout = (await reader.epoch(epoch)).paidBy === 'file' ? ['payout'] as const : []
          return await Promise.all(
            (['report', 'peers', ...payout] as const).map(async (format) => await reader.file(epoch, format))
          )
        }
      )
    }
    return isAgreed
  }
}
