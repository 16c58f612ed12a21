/** Parses single lines of a pin list: either the output of kubo and cluster commands, or free text. */
import { cidsIn, hasCid, isCid } from './cids.ts'
import type { Entry, Value } from './entry.ts'
import { isUnlikelyName } from './entry.ts'

const group = 'text'
const cidValue = (text: string): Value => ({ field: 'text', key: 'cid', text })
const nameValue = (text: string): Value => ({ field: 'name', key: 'name', text })

/**
 * Matches the columns that follow the pin name in a line of `ipfs-cluster-ctl pin ls`. The pin name cannot be matched
 * directly, because it can contain anything, including `|` and CIDs.
 */
const clusterTail =
  /^ \| ([A-Z-]+?)(-DIRECT)? \| Repl\. Factor: [-\d]+ \| Allocations: \[([^\]|]*)\] \| [\w-]+(?: \| (?:Metadata|Exp|Added): [^|]*)*$/
/** Matches an output line of `ipfs pin ls`, `ipfs pin remote ls`, or the `add` command of kubo or a cluster peer. */
const kuboLine =
  /^(\w{8,200})[ \t]+(recursive|direct|(?<= )indirect|pinned|pinning|queued|failed)(?:[ \t]+(.*))?$|^added (\w{8,200})(?: (.*))?$/s
/**
 * These two patterns match the output of `ipfs-cluster-ctl status`: the heading of a named pin, and the status line of
 * one peer.
 */
const statusHeading = /^(\w{8,200}) \| (.*):$/
const statusLine = /^ {4}> .* \| Attempts: \d+ \| Priority: \w+$/

/** Returns true for a line, or the last part of a line, of `ipfs-cluster-ctl pin ls`. */
export const isClusterLine = (text: string): boolean => text.includes(' | Repl. Factor: ')

function clusterValues (text: string): Pick<Entry, 'values'> | undefined {
  const tail = text.lastIndexOf(' | ', text.lastIndexOf(' | Repl. Factor: ') - 1)
  const head = text.indexOf(' | ')
  const [, type, direct, peers = ''] = clusterTail.exec(text.slice(tail).trimEnd()) ?? []
  if (type === undefined || head === tail) return undefined
  return {
    values: [
      cidValue(text.slice(0, head)),
      nameValue(text.slice(head + 3, tail)),
      { field: 'type', key: 'type', text: type === 'PIN' && direct !== undefined ? 'direct' : type },
      { field: 'allocations', key: 'allocations', text: peers }
    ]
  }
}

/** Parses a line printed by kubo or `ipfs-cluster-ctl`. Returns undefined if the line has none of the known formats. */
export function listingEntry (text: string, line: number): Entry | undefined {
  if (isClusterLine(text)) {
    const read = clusterValues(text)
    // A pin name that contains a line break continues on the next line of the listing, which then has no name column.
    // Ignore the CIDs in such a line by default, because they are part of the name.
    return { line, group, isClusterPin: true, values: [{ ...cidValue(text), byDefault: 'never' }], ...read }
  }
  if (statusLine.test(text)) return { line, group: 'status', values: [{ field: 'peer', key: 'peer', text }] }
  const [, pinned = '', title = ''] = statusHeading.exec(text) ?? []
  if (isCid(pinned)) return { line, group, values: [cidValue(pinned), nameValue(title)] }
  const [, listed, type = '', listedName, added, addedName] = kuboLine.exec(text.trim()) ?? []
  const cid = listed ?? added
  if (cid === undefined || !isCid(cid)) return undefined
  const name = nameValue(listedName ?? addedName ?? '')
  return { line, group, values: [cidValue(cid), name, { field: 'type', key: 'type', text: type }] }
}

/**
 * Joins the words next to a CID into a pin name, removing list markers and separators. Returns an empty string if they
 * do not look like a name.
 */
function labelOf (words: readonly string[]): string {
  const text = words.join(' ')
  if (text.length > 255 || /<\/?\w+[ >]|^<\w+$/.test(text)) return ''
  const label = text.replace(/^(?:[-*•+:=>#|]+|\d+[.)])(?: |$)/, '').replace(/ ?(?::| [-=>–—]+)$/, '')
  return isUnlikelyName(label) ? '' : label
}

const markdownLink = /\[([^[\]]{0,1000})\]\(([^()\s]{1,2000})\)/g

/**
 * Yields an entry for each CID in a line of free text. `isOnlyLine` means that no other line of the input has CIDs. In
 * that case, several CIDs on this line are treated as a list and not as table columns.
 */
export function* textEntries (text: string, line: number, isOnlyLine: boolean): Generator<Entry> {
  const links: Array<readonly [target: string, name: string]> = []
  const rest = text.replaceAll(markdownLink, (link, name: string, target: string) => {
    if (!hasCid(target)) return link
    links.push([target, name])
    return ' '
  })
  const words = rest.split(/\s+/).filter((word) => word !== '')
  const targets = words.filter(hasCid)
  const others = words.filter((word) => !hasCid(word))
  const isPlainList = links.length === 0 && !others.some((word) => /\p{L}/u.test(word))
  const startsWithCid = targets.length > 0 && words[0] === targets[0]
  const name = targets.length === 1 && links.length === 0 && [...cidsIn(rest)].length === 1 ? labelOf(others) : ''
  let isFirst = true
  for (const [target, label] of [...links, ...targets.map((word) => [word, name] as const)]) {
    // If the line starts with a CID and also has ordinary words, a later bare CID may just be part of the pin's name.
    const mayBeName = !isFirst && startsWithCid && !isPlainList && !target.includes('/')
    const isSingle = [...cidsIn(target)].length === 1
    const isCertain = (isFirst && isSingle) || (isPlainList && isOnlyLine)
    const value: Value = mayBeName
      ? { field: 'rest', key: '', text: target, byDefault: 'never' }
      : { ...cidValue(target), ...isCertain ? {} : { byDefault: 'add' } }
    yield { line, group, values: [value, nameValue(label)] }
    isFirst = false
  }
}
