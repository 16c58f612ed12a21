/**
 * The status of some pins. For a listing every member lists its whole IPFS and sends all its pins. Where few are
 * wanted, asking for them one by one costs less.
 */
import { CID } from 'multiformats/cid'
import type { AbortOptions } from '../../component.ts'
import type { GlobalPinInfo } from '../../pin/pin-info.ts'
import type { PinRange, PinSelection } from '../../pin/selection.ts'
import { globalText, shortText, summaryText } from '../../pin/status-text.ts'
import type { StatusFilter } from '../../pin/status.ts'
import { isOfOperations, matchesFilter } from '../../pin/status.ts'
import type { PinsetReader } from '../../pinset/pinset.ts'

export interface SelectedComponents {
  readonly pinset: Pick<PinsetReader, 'count' | 'listed'>
  /** What is said of each of these pins. */
  readonly ask: (cids: readonly CID[]) => Promise<readonly GlobalPinInfo[]>
  /** What is said of all of them, as lines in the order of keys. */
  readonly list: (range: PinRange) => AsyncIterable<readonly string[]>
}

/** Pins that a listing gets through while one question is answered. */
const listedPerQuestion = 20
const askedTogether = 100

/** Lines of JSON, without ends, in the order of keys. */
export async function* selectedLines (
  { pinset, ask, list }: SelectedComponents,
  filter: StatusFilter,
  { limit = Infinity, signal, ...range }: PinSelection & AbortOptions
): AsyncGenerator<readonly string[]> {
  let { after } = range
  let left = limit
  let asked = 0
  const mostQuestions = Math.floor(pinset.count() / listedPerQuestion)
  // Operations are few, and listed without the IPFS.
  while (!isOfOperations(filter)) {
    // If few pins have a wanted status, many must be asked for. Each round is therefore as long as all before it.
    const wanted = Math.min(Math.max(left, asked), mostQuestions - asked + 1)
    const cids: CID[] = []
    for await (const pins of pinset.listed({ ...range, after, limit: wanted, signal })) {
      cids.push(...pins.map(({ cid }) => CID.parse(cid)))
    }
    if (asked + cids.length > mostQuestions) break
    for (let at = 0; at < cids.length; at += askedTogether) {
      const infos = await ask(cids.slice(at, at + askedTogether))
      signal?.throwIfAborted()
      const lines = infos.flatMap((info) => lineOf(info, filter)).slice(0, left)
      if (lines.length > 0) yield lines
      left -= lines.length
      if (left === 0) return
    }
    if (cids.length < wanted) return
    asked += cids.length
    after = cids.at(-1)
  }
  for await (const lines of list({ ...range, after })) {
    yield lines.slice(0, left)
    left -= lines.length
    if (left <= 0) return
  }
}

/**
 * One line as in a listing. Peers with an unwanted status are left out, those that failed are in it. Empty if the pin
 * has gone meanwhile.
 */
function lineOf (info: GlobalPinInfo, filter: StatusFilter): readonly string[] {
  const peers = [...info.peerMap]
  if (peers.every(([, { status }]) => status === 'unpinned' || !matchesFilter(status, filter))) return []
  const shown = peers.filter(([, { status }]) => status === 'cluster_error' || matchesFilter(status, filter))
  return [globalText(summaryText(info), shown.map(([peer, short]) => [peer, shortText(short)]))]
}
