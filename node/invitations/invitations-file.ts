/** The format of `invitations.json`, in which a peer keeps the invitations that it has issued. */
import { invitationFields } from '../../src/api/definitions/invitations.ts'
import { asObject, encodeJson, parseJson } from '../../src/base/encoding/go/json.ts'
import { withChecksum, withoutChecksum } from '../../src/base/encoding/json-checksum.ts'
import type { Infer } from '../../src/base/encoding/json-codec.ts'
import { checked, listOf, optional, struct, text } from '../../src/base/encoding/json-codec.ts'
import { maxRecords } from '../../src/features/access/records.ts'

/**
 * The maximum number of stored invitations. It is limited because the first bytes of every inbound connection are
 * compared with each invitation key.
 */
export const maxInvitations = 64

const stored = struct({
  ...invitationFields,
  key: checked(text, (key) => /^[0-9a-f]{64}$/.test(key), 'key: expected 64 hexadecimal characters'),
  clusterKey: text
})
export type StoredInvitation = Infer<typeof stored>

const file = struct({
  invitations: checked(listOf(stored), ({ length }) => length <= maxInvitations, 'there are too many invitations'),
  /** The peers that were revoked when the file was written. Absent in files that pinswarm 0.4.0 wrote. */
  revoked: optional(checked(listOf(text), ({ length }) => length <= maxRecords, 'there are too many revoked peers'))
})
export type InvitationsFile = Infer<typeof file>

const name = 'invitations.json'

export const decodeInvitations = (json: string): InvitationsFile =>
  file.decode(withoutChecksum(asObject(parseJson(json), name)), name, true)

export const encodeInvitations = (content: InvitationsFile): string =>
  `${encodeJson(withChecksum(asObject(file.encode(content), name)), '  ')}\n`
