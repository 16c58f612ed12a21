/** Parses content arguments: a CID, or a path that IPFS has to resolve. */
import type { CID } from 'multiformats/cid'
import { errorText } from '../../base/component.ts'
import { contentPathOf, decodeCid, readContentName } from '../../base/encoding/content-name.ts'
import { KuboApiError } from './responses.ts'

export type Target = { readonly cid: CID } | { readonly path: string }

const invalid = (path: string, reason: string, cause?: unknown): KuboApiError =>
  new KuboApiError(500, `invalid path ${JSON.stringify(path)}: ${reason}`, { cause })

function parsePath (text: string): Target {
  const [root, namespace = '', first = '', ...rest] = text.split('/').filter((segment, index) =>
    index === 0 || segment !== ''
  )
  if (root !== '' || first === '') throw invalid(text, 'path does not have enough components')
  const path = `/${[namespace, first, ...rest].join('/')}`
  if (namespace === 'ipns') return { path }
  if (namespace !== 'ipfs' && namespace !== 'ipld') {
    throw invalid(text, `unknown namespace: ${JSON.stringify(namespace)}`)
  }
  try {
    const cid = decodeCid(first)
    return rest.length === 0 ? { cid } : { path }
  } catch (cause) {
    throw invalid(text, errorText(cause), cause)
  }
}

/**
 * Parses `/ipfs/<cid>/a`, `/ipns/…`, `/ipld/…` and other common notations. Throws the same errors as Go's path parser.
 */
export function parseTarget (text: string): Target {
  try {
    return parsePath(text)
  } catch (error) {
    // Try the other notations, such as a bare CID or a gateway URL. If they fail too, throw the original error, because
    // it quotes the input as given.
    try {
      return parsePath(contentPathOf(readContentName(text)))
    } catch {
      throw error
    }
  }
}
