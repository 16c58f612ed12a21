/** Verifies a payout file offline. */
import * as v from 'valibot'
import { isObject } from '../../encoding/object-fields.ts'
import { RewardsError } from '../errors.ts'
import { hashText, peerText, validated, whole } from '../schemas.ts'
import { verifyBundle } from './outcome.ts'
import { paymentsOf, verifyProof } from './payout.ts'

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

/** Returns a description of what was verified. Throws if the file is invalid. */
export async function verifyPayout (file: unknown): Promise<string> {
  if (isObject(file) && 'root' in file) {
    const { epoch, root, claims } = validated(merkleFile, file)
    const wrong = claims.find((claim) => root === null || !verifyProof(root, epoch, claim))
    if (wrong !== undefined) throw new RewardsError(`the proof for ${wrong.account} does not match the Merkle root`)
    return root === null
      ? `There are no payments for epoch ${epoch}.`
      : `All ${claims.length} proofs of epoch ${epoch} match the Merkle root ${root}.`
  }
  const signed = validated(signedFile, file)
  const { state, report, close, signers, remarks } = await verifyBundle(signed)
  if (state !== 'agreed' || report === undefined) {
    throw new RewardsError([`the epoch is ${state}.`, ...remarks].join(' '))
  }
  const expected = [paymentsOf(report), report.policy.unit, close.body.reportSha256]
  if (JSON.stringify([signed.payments, signed.unit, signed.reportSha256]) !== JSON.stringify(expected)) {
    throw new RewardsError('the payments do not match the signed records')
  }
  return `The payments of epoch ${signed.epoch} match the signed records. Signatures: ${signers.length}. Check that this is the expected payer: ${signed.payer}`
}
