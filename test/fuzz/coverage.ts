/**
 * Branch coverage for the fuzzer: inserts a counter into each branch of the project's modules as they load. V8's own
 * coverage is not used, because reading it takes milliseconds, a thousand times longer than running one input.
 */
import { registerHooks } from 'node:module'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { parseAst } from 'vite'

const root = join(import.meta.dirname, '../..')
const dirs = ['src/', 'node/'].map((folder) => pathToFileURL(join(root, folder)).href)
/** Capacity of the counter table, which exceeds the number of branches in the project. */
const size = 1 << 17

/** Hit count of each branch since the last check. */
const hits = new Uint8Array(size)
/** A view of the hit counts as 32-bit words, so that a scan can skip four zero counts at a time. */
const words = new Uint32Array(hits.buffer)
/** For each branch, a bit mask of the hit count ranges (1, 2, 3, 4–7 and so on) that have been seen so far. */
const seen = new Uint8Array(size)
/** Maps a hit count to the bit of its bucket. The buckets are 1, 2, 3, 4–7, 8–15, 16–31, 32–127, and 128 or more. */
const rangeOf = Uint8Array.from(
  { length: 256 },
  (_, count) =>
    count < 4
      ? count === 0 ? 0 : 1 << (count - 1)
      : count < 8
      ? 8
      : count < 16
      ? 16
      : count < 32
      ? 32
      : count < 128
      ? 64
      : 128
)
let used = 0

interface Node {
  readonly type: string
  readonly start: number
  readonly end: number
  readonly [key: string]: unknown
}
const isNode = (value: unknown): value is Node =>
  typeof value === 'object' && value !== null && typeof (value as Partial<Node>).type === 'string'

/** Instruments the source with a counter at the start of each branch. */
function counted (source: string): string {
  const inserted: Array<readonly [at: number, text: string]> = []
  const counter = (): string => `__fuzzHits[${used++}]++`
  const expression = (node: unknown): void => {
    if (isNode(node)) inserted.push([node.start, `(${counter()},`], [node.end, ')'])
  }
  const statement = (node: unknown): void => {
    if (!isNode(node)) return
    if (node.type === 'BlockStatement') inserted.push([node.start + 1, `${counter()};`])
    else inserted.push([node.start, `{${counter()};`], [node.end, '}'])
  }
  const visit = (node: Node): void => {
    switch (node.type) {
      case 'IfStatement':
        statement(node['consequent'])
        statement(node['alternate'])
        break
      case 'ConditionalExpression':
        expression(node['consequent'])
        expression(node['alternate'])
        break
      case 'LogicalExpression':
        expression(node['right'])
        break
      case 'ForStatement':
      case 'ForInStatement':
      case 'ForOfStatement':
      case 'WhileStatement':
      case 'DoWhileStatement':
      case 'CatchClause':
        statement(node['body'])
        break
      case 'FunctionDeclaration':
      case 'FunctionExpression':
        if (isNode(node['body'])) statement(node['body'])
        break
      case 'ArrowFunctionExpression':
        if (isNode(node['body']) && node['body'].type !== 'BlockStatement') expression(node['body'])
        else statement(node['body'])
        break
      case 'SwitchCase': {
        const [first] = node['consequent'] as readonly unknown[]
        if (isNode(first)) inserted.push([first.start, `${counter()};`])
      }
    }
    for (const value of Object.values(node)) {
      for (const child of Array.isArray(value) ? value as unknown[] : [value]) if (isNode(child)) visit(child)
    }
  }
  visit(parseAst(source, { lang: 'ts' }) as unknown as Node)
  let text = ''
  let from = 0
  // Sort the insertions by offset. Outer nodes are visited first, so at equal offsets an outer node's opening bracket
  // goes first and its closing bracket goes last.
  const ordered = inserted.map(([at, added], index) => ({
    at,
    added,
    order: added === ')' || added === '}' ? -index : index
  }))
    .toSorted((one, other) => one.at - other.at || one.order - other.order)
  for (const { at, added } of ordered) {
    text += source.slice(from, at) + added
    from = at
  }
  return text + source.slice(from)
}

/** Installs the instrumentation hook. Must be called before the code under test is loaded. */
export function countBranches (): void {
  Object.assign(globalThis, { __fuzzHits: hits })
  registerHooks({
    load: (url, context, next) => {
      const loaded = next(url, context)
      if (!dirs.some((folder) => url.startsWith(folder)) || !url.endsWith('.ts') || loaded.source == null) return loaded
      const source = typeof loaded.source === 'string' ? loaded.source : new TextDecoder().decode(loaded.source)
      return { ...loaded, source: counted(source) }
    }
  })
}

/** Resets the hit counts, to exclude code that runs only while modules load. */
export const resetHits = (): void => {
  hits.fill(0)
}

/**
 * Returns true if any branch has a hit count in a range that was not seen before for that branch. Also resets the hit
 * counts.
 */
export function isNew (): boolean {
  let found = false
  for (let word = 0; word * 4 < used; word++) {
    if (words[word] === 0) continue
    for (let at = word * 4; at < word * 4 + 4; at++) {
      const range = rangeOf[hits[at] as number] as number
      const before = seen[at] as number
      if ((range & ~before) === 0) continue
      seen[at] = before | range
      found = true
    }
    words[word] = 0
  }
  return found
}

/** Returns the number of covered branches and the total number of branches. */
export const coverage = (): readonly [ran: number, all: number] => [
  seen.subarray(0, used).reduce((sum, ranges) => sum + (ranges === 0 ? 0 : 1), 0),
  used
]
