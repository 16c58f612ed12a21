/** Verifies an epoch's payout file offline. */
import * as v from 'valibot'
import { isObject } from '../../../base/encoding/object-fields.ts'
import { RewardsError } from '../errors.ts'
import { hashText, peerText, validated, whole } from '../schemas.ts'
import type { RecordsJson } from '../views.ts'
import { verifyBundle } from './outcome.ts'
import { checkPaidByFile, merkleTreeOf, paymentsOf } from './payout.ts'

const amountMicro = v.pipe(v.string(), v.regex(/^\d{1,30}$/))
const hex = (bytes: number) => v.pipe(v.string(), v.regex(new RegExp(`^0x[\\da-f]{${2 * bytes}}$`, 'i')))

const merkleFile = v.object({
  epoch: whole(),
  root: v.nullable(hex(32)),
  claims: v.array(v.object({ account: hex(20), amountMicro, proof: v.array(hex(32)) }))
})
const signedFile = v.object({
  clusterName: v.string(),
  payer: peerText,
  epoch: whole(),
  unit: v.string(),
  reportSha256: hashText,
  payments: v.array(v.object({ operator: v.string(), amountMicro })),
  records: v.array(v.string())
})

/**
 * Rebuilds the root from the listed payments. Checking only their proofs would not reveal a further payment that is in
 * the tree but not in the list.
 */
function verifyMerkleFile (file: unknown): string {
  const { epoch, root, claims } = validated(merkleFile, file)
  const payments = claims.map(({ account, amountMicro }) => ({ operator: `eth:${account.toLowerCase()}`, amountMicro }))
  if (new Set(payments.map(({ operator }) => operator)).size < payments.length) {
    throw new RewardsError('an account is listed twice')
  }
  const rebuilt = merkleTreeOf(epoch, payments)
  if (rebuilt.root !== (root?.toLowerCase() ?? null)) {
    throw new RewardsError(`the list of payments does not match the Merkle root: its root is ${rebuilt.root}`)
  }
  const wrong = claims.find(({ proof }, index) => proof.join().toLowerCase() !== rebuilt.claims[index]?.proof.join())
  if (wrong !== undefined) throw new RewardsError(`the proof for ${wrong.account} does not match the Merkle root`)
  return root === null
    ? `There are no payments for epoch ${epoch}.`
    : `All ${claims.length} proofs of epoch ${epoch} match the Merkle root ${root}. The listed payments rebuild this root.`
}

async function verifyAgreed (bundle: RecordsJson) {
  const { state, report, close, signers, remarks } = await verifyBundle(bundle)
  if (state !== 'agreed' || report === undefined) {
    throw new RewardsError([`the epoch is ${state}.`, ...remarks].join(' '))
  }
  return {
    report,
    close,
    ending: `Signatures: ${signers.length}. Check that this is the expected payer: ${bundle.payer}`
  }
}

/** Recomputes an epoch that has no payout file. Returns a description of what was verified, or throws. */
export const verifyEpoch = async (bundle: RecordsJson): Promise<string> =>
  `The earnings of epoch ${bundle.epoch} match the signed records. ${(await verifyAgreed(bundle)).ending}`

/** Returns a description of what was verified. Throws if the file is invalid. */
export async function verifyPayout (file: unknown): Promise<string> {
  if (isObject(file) && 'root' in file) return verifyMerkleFile(file)
  const signed = validated(signedFile, file)
  const { report, close, ending } = await verifyAgreed(signed)
  checkPaidByFile(report)
  const expected = [paymentsOf(report), report.policy.unit, close.body.reportSha256]
  if (JSON.stringify([signed.payments, signed.unit, signed.reportSha256]) !== JSON.stringify(expected)) {
    throw new RewardsError('the payments do not match the signed records')
  }
  return `The payments of epoch ${signed.epoch} match the signed records. ${ending}`
}
