/** Reads the arguments of a kubo command from the query and the body. */
import type { CID } from 'multiformats/cid'
import { errorText } from '../../base/component.ts'
import { concat } from '../../base/encoding/bytes.ts'
import { boundaryOf, parseMultipart } from '../multipart/parser.ts'
import type { ProxyContext } from './context.ts'
import { KuboApiError } from './responses.ts'
import type { Target } from './target.ts'
import { parseTarget } from './target.ts'

/** Maximum size of the arguments in a body: about 250,000 CIDs. */
const maxBodyBytes = 16 * 1024 * 1024

export function target (text: string, message = 'Error parsing IPFS Path'): Target {
  try {
    return parseTarget(text)
  } catch (error) {
    throw new KuboApiError(500, `${message}: ${errorText(error)}`, { cause: error })
  }
}

/**
 * Reads the command arguments from the request body. A client that takes arguments from stdin sends all but the first
 * in the body, as a multipart file with one argument per line.
 */
async function bodyArguments (
  { request: { headers, body } }: Pick<ProxyContext, 'request'>
): Promise<readonly string[]> {
  const boundary = boundaryOf(headers.get('content-type'))
  if (boundary === undefined || body === null) return []
  const chunks: Uint8Array[] = []
  let length = 0
  for await (const part of parseMultipart(body, boundary)) {
    for await (const chunk of part.body) {
      length += chunk.length
      if (length > maxBodyBytes) {
        throw new KuboApiError(
          500,
          `the arguments exceed the limit of ${maxBodyBytes / 2 ** 20} MiB. Split them into several calls`
        )
      }
      chunks.push(chunk)
    }
  }
  return new TextDecoder().decode(concat(chunks)).split('\n').map((line) => line.trim()).filter((line) => line !== '')
}

/** Returns all arguments, or an empty one if there is none. */
export async function argumentsOf (context: Pick<ProxyContext, 'request' | 'query'>): Promise<readonly string[]> {
  const given = [...context.query.getAll('arg'), ...await bodyArguments(context)]
  return given.length === 0 ? [''] : given
}

/** Parses all arguments up front, so that an invalid one fails before anything changes. */
export const targets = async (context: Pick<ProxyContext, 'request' | 'query'>): Promise<readonly Target[]> =>
  (await argumentsOf(context)).map((text) => target(text))

export const resolved = async ({ resolve, request }: ProxyContext, what: Target): Promise<CID> =>
  'cid' in what ? what.cid : await resolve(what.path, request)
