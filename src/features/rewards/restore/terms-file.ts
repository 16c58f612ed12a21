/**
 * Keeps the payer's terms file and the signed policy equal. An edit of the file is signed. A file that is older than
 * the newest policy, as after a restore, is replaced instead.
 */
import * as dagCbor from '@ipld/dag-cbor'
import { equals } from 'multiformats/bytes'
import type { RewardsContext } from '../context.ts'
import type { PayerFiles } from '../epoch-ends.ts'
import type { LedgerRecord } from '../ledger/records.ts'
import { publishTerms } from '../payer.ts'
import type { Terms } from '../policy.ts'

type PolicyRecord = LedgerRecord<'policy'>

const termsOf = ({ body: { version: _version, fromEpoch: _fromEpoch, ...terms } }: PolicyRecord): Terms => terms
const isSignedAs = (terms: Terms, policy: PolicyRecord): boolean =>
  equals(dagCbor.encode(terms), dagCbor.encode(termsOf(policy)))

export class TermsFile {
  readonly #context: RewardsContext
  readonly #files: PayerFiles
  readonly #key: string
  /** The CID of the policy that the file last matched, or no bytes. Only changes to that policy are edits. */
  #base: Uint8Array = new Uint8Array(0)

  constructor (context: RewardsContext, files: PayerFiles) {
    this.#context = context
    this.#files = files
    this.#key = `/rewards/terms/${context.community.payer}`
  }

  /** Call this as soon as the ledger has started, while it holds only the policies that were stored with the file. */
  async load (): Promise<void> {
    const newest = await this.#newest()
    const stored = await this.#context.store.get(this.#key)
    if (stored === undefined) await this.#setBase(newest)
    else this.#base = stored
  }

  async sync (): Promise<void> {
    const files = this.#files
    const newest = await this.#newest()
    if (newest !== undefined && await this.#isOutdatedBy(newest)) {
      const copy = await files.replaceTerms(termsOf(newest))
      await this.#setBase(newest)
      this.#context.log.warn(
        copy === undefined
          ? `${files.termsName} was missing, and has been written from the newest signed policy`
          : `${files.termsName} was older than the newest signed policy, and has been replaced. The old file is ${copy}`
      )
      return
    }
    const terms = await files.readTerms()
    await publishTerms(this.#context, terms)
    const signed = await this.#newest()
    if (signed === undefined || this.#isBase(signed) || !isSignedAs(terms, signed)) return
    await files.endFirstStart()
    await this.#setBase(signed)
  }

  async #isOutdatedBy (newest: PolicyRecord): Promise<boolean> {
    const files = this.#files
    return !await files.hasTerms() || (!this.#isBase(newest) && !isSignedAs(await files.readTerms(), newest))
  }

  async #newest (): Promise<PolicyRecord | undefined> {
    return (await this.#context.ledger.roster()).policies[0]
  }

  #isBase ({ cid }: PolicyRecord): boolean {
    return equals(cid.bytes, this.#base)
  }

  async #setBase (policy: PolicyRecord | undefined): Promise<void> {
    const value = policy?.cid.bytes ?? new Uint8Array(0)
    await this.#context.store.batch([{ type: 'put', key: this.#key, value }], { sync: true })
    this.#base = value
  }
}
