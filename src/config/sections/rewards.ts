/**
 * The `rewards` section: the payer (the peer that pays for storage, and whose ledger this peer follows) and the payout
 * address of this peer's owner. Rewards are disabled if the section is absent.
 */
import { readPeerId } from '../../input/peer-id.ts'
import { readAddress } from '../../rewards/address.ts'
import { field } from '../schema/fields.ts'
import { type Kind, schema, type SchemaValues } from '../schema/schema.ts'
import { textKind } from '../schema/value-types.ts'

const readBy = (expected: string, read: (text: string) => string): Kind<string> => ({
  ...textKind,
  expected,
  decode: (value) => read(textKind.decode(value))
})

function readPayer (text: string): string {
  const payer = readPeerId(text)
  if (!payer.startsWith('12D3KooW')) throw new Error('the payer needs an Ed25519 key, whose ID begins with 12D3KooW')
  return payer
}

export const rewardsSchema = schema({
  payer: field(readBy('a peer ID', readPayer), '', { extension: true, required: true }),
  payTo: field(readBy('a payout address', (text) => text === '' ? '' : readAddress(text)), '', {
    extension: true,
    hide: 'when zero'
  })
})
export type RewardsConfig = SchemaValues<typeof rewardsSchema>

export const everybodyPins =
  'everybody could pin for himself and be paid for it. Name those who may pin in consensus.crdt.trusted_peers, in place of "*"'
export const noRewardsInRaft = 'they need CRDT consensus. In a Raft cluster every member may pin for itself'
