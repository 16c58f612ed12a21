/** The bodies of the ledger records about statements. Only the payer may sign them. */
import * as v from 'valibot'
import { addressPattern } from '../address.ts'
import { monthPattern } from '../month.ts'
import { link, listOf, sentence, whole } from '../schemas.ts'

/** Bounds the lists in a record. The size limit of a record is usually reached first. */
const maxEntries = 50_000
const operator = v.pipe(v.string(), v.regex(addressPattern, 'must be scheme:address'))
const amount = v.union([whole(), v.pipe(v.bigint(), v.minValue(0n))])
const time = whole(0, 2 ** 47)
const note = v.pipe(sentence, v.nonEmpty('must not be empty'))

export const statementBodies = {
  statement: v.strictObject({
    number: whole(1),
    previous: v.nullable(link),
    month: v.union([v.literal(''), v.pipe(v.string(), v.regex(monthPattern))]),
    through: whole(),
    issuedAt: time,
    policy: link,
    /** Each epoch with its Close record or its grant. */
    epochs: listOf(v.strictTuple([whole(), link]), maxEntries),
    withheld: listOf(v.strictObject({ operator, reason: note }), maxEntries),
    /** Each address with the amounts earned, payable and carried forward. */
    lines: listOf(v.strictTuple([operator, amount, amount, amount]), maxEntries),
    root: v.nullable(v.pipe(v.string(), v.regex(/^0x[\da-f]{64}$/)))
  }),
  payment: v.strictObject({ number: whole(1), statement: link, at: time, reference: note }),
  /** An empty reason releases the address. */
  withholding: v.strictObject({ operator, seq: whole(), reason: sentence }),
  /** Pays `epoch` by the audit results in `close`, the Close record of the epoch `like`. */
  grant: v.strictObject({
    epoch: whole(),
    policy: link,
    claims: listOf(link, maxEntries),
    like: whole(),
    close: link,
    reason: note
  })
}
