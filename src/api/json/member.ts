/** JSON codec for `Member`. */
import type { Member } from '../../cluster/types.ts'
import type { Json, JsonObject } from '../../encoding/go/json.ts'
import { asInteger, asObject, asText } from '../../encoding/go/json.ts'
import { DecodeError } from '../../errors.ts'
import { peerIdOf } from './ids.ts'

/** Encodes a member. `last_seen` is in Unix ms, and is omitted if the peer has never been seen. */
export const memberToJson = ({ id, name, kind, state, lastSeen, host }: Member): JsonObject => ({
  id: id.toString(),
  name,
  kind,
  state,
  last_seen: lastSeen,
  host
})

export function memberFromJson (value: Json): Member {
  const member = asObject(value, 'member')
  const [kind, state, lastSeen] = [
    asText(member['kind'], 'kind'),
    asText(member['state'], 'state'),
    member['last_seen']
  ]
  if (kind !== 'server' && kind !== 'tab') {
    throw new DecodeError(`unknown member kind: ${JSON.stringify(kind.slice(0, 32))}`)
  }
  if (state !== 'present' && state !== 'awaited' && state !== 'silent' && state !== 'gone') {
    throw new DecodeError(`unknown member state: ${JSON.stringify(state.slice(0, 32))}`)
  }
  return {
    id: peerIdOf(member['id'], 'id'),
    name: asText(member['name'], 'name'),
    kind,
    state,
    lastSeen: lastSeen === undefined ? undefined : asInteger(lastSeen, 'last_seen'),
    ...member['host'] === undefined ? {} : { host: asText(member['host'], 'host') }
  }
}
