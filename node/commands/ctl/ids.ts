/** Identifiers in arguments, checked before anything is asked. */
import { errorText } from '../../../src/component.ts'
import { contentPathOf, decodeCid, readContentName } from '../../../src/encoding/content-name.ts'
import { readPeerId } from '../../../src/input/peer-id.ts'
import { UsageError } from './command.ts'

/** The text of a CID. */
export function parseCid (text: string, what = 'cid'): string {
  try {
    return decodeCid(text).toString()
  } catch (cause) {
    throw new UsageError(`error parsing ${what}: ${errorText(cause)}`, { cause })
  }
}

/** A path of the API for what people write for content. */
export function parseTarget (text: string): string {
  try {
    return contentPathOf(readContentName(text))
  } catch (cause) {
    throw new UsageError(`error : ${errorText(cause)}`, { cause })
  }
}

/** The paths of all arguments, of which there must be one. */
export const parseTargets = (args: readonly string[]): readonly string[] =>
  args.length === 0 ? [parseTarget('')] : args.map(parseTarget)

/** The text of a peer ID. */
export function parsePeer (text: string, doing: string): string {
  try {
    return readPeerId(text)
  } catch (cause) {
    throw new UsageError(`error ${doing}: failed to parse peer ID: ${errorText(cause)}`, { cause })
  }
}

/** Peer IDs of a comma list. */
export const parsePeers = (list: string): readonly string[] =>
  list.split(',').map((each) => each.trim()).filter((each) => each !== '').map((each) => {
    try {
      return parsePeer(each, 'decoding allocations')
    } catch (cause) {
      throw new UsageError('error decoding allocations: some peer IDs could not be decoded', { cause })
    }
  })
