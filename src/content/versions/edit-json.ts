/** The JSON forms of the paths that an upload changes without content. The REST API and the RPC method for tabs share them. */
import { listOf, optional, struct, text } from '../../base/encoding/json-codec.ts'

/** The limit for the lists of one request, in bytes. */
export const maxListBytes = 16 * 2 ** 20

const paths = optional(listOf(text))

export const editFields = {
  remove: paths,
  move: optional(listOf(struct({ from: text, to: text }))),
  restore: optional(listOf(struct({ path: text, version: text })))
}

/**
 * Takes back entries in the middle of an upload, in a file without a name. The paths in `remove` can then be sent again,
 * and those in `keep` stay as the current version has them.
 */
export const correctionJson = struct({ remove: paths, keep: paths })
