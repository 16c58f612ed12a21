/** The format of `invitations.json`, in which a peer keeps the invitations that it has issued. */
import { invitationFields } from '../../src/api/definitions/invitations.ts'
import { parseJson } from '../../src/encoding/go/json.ts'
import type { Infer } from '../../src/encoding/json-codec.ts'
import { checked, listOf, struct, text } from '../../src/encoding/json-codec.ts'

/** The first bytes of every inbound connection are compared with each key, so their number is limited. */
export const maxInvitations = 64

const stored = struct({
  ...invitationFields,
  key: checked(text, (key) => /^[0-9a-f]{64}$/.test(key), 'key: expected 64 hexadecimal characters'),
  clusterKey: text
})
export type StoredInvitation = Infer<typeof stored>

const file = struct({
  invitations: checked(listOf(stored), ({ length }) => length <= maxInvitations, 'there are too many invitations')
})

export const decodeInvitations = (json: string): readonly StoredInvitation[] =>
  file.decode(parseJson(json), 'invitations.json', true).invitations

export const encodeInvitations = (invitations: readonly StoredInvitation[]): string =>
  `${JSON.stringify(file.encode({ invitations }), null, 2)}\n`
