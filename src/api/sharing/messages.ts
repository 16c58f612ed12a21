/** The JSON texts in the `Sharing` RPC methods. They have the form of the REST API's requests and responses. */
import { parseJson } from '../../base/encoding/go/json.ts'
import { boolean, cid, type Codec, struct } from '../../base/encoding/json-codec.ts'

/** The request of `Sharing.Mark`. */
export const markRequest = struct({ cid, shared: boolean })

export const toText = <T>({ encode }: Codec<T>, value: T): string => JSON.stringify(encode(value))

/** Decodes a reply, which may have fields of a newer release. */
export const replyOf = <T>({ decode }: Codec<T>, text: string): T => decode(parseJson(text), 'reply')

/** Decodes a request, and refuses unknown fields. */
export const requestOf = <T>({ decode }: Codec<T>, text: string): T => decode(parseJson(text), 'request', true)
