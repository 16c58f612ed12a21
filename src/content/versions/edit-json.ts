/** The JSON form of the moves and removals of an edit, which the REST API and the RPC method for tabs share. */
import { listOf, optional, struct, text } from '../../base/encoding/json-codec.ts'

export const editFields = {
  remove: optional(listOf(text)),
  move: optional(listOf(struct({ from: text, to: text })))
}
