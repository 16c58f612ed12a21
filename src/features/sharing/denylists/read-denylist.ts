/** Reads the file of a denylist: an optional YAML header that ends with `---`, and then one rule per line. */
import { errorText } from '../../../base/component.ts'
import { DecodeError } from '../../../base/errors.ts'
import { Denylist } from './denylist.ts'

/** The limits of the specification, in characters. */
const [maxHeader, maxLine] = [2 ** 20, 2 ** 21]
/** The number of rules at which one list takes 512 MiB. */
const maxRules = 25_000_000

export interface ReadList {
  readonly list: Denylist
  /** The number of invalid lines, which were skipped. */
  readonly skipped: number
  /** The number and the fault of the first one. */
  readonly firstFault: string | undefined
}

/** Yields the lines of each chunk together. */
async function* linesOf (chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>): AsyncGenerator<string[]> {
  const decoder = new TextDecoder()
  let rest = ''
  for await (const chunk of chunks) {
    const lines = (rest + decoder.decode(chunk, { stream: true })).split('\n')
    if (lines.some(({ length }) => length >= maxLine)) throw new DecodeError('a line is longer than 2 MiB')
    rest = lines.pop() ?? ''
    yield lines
  }
  yield [rest + decoder.decode()]
}

async function requireSupported (header: string): Promise<void> {
  const { parse } = await import('yaml')
  let fields: unknown
  try {
    fields = parse(header, { logLevel: 'error', prettyErrors: false }) ?? {}
  } catch (cause) {
    throw new DecodeError(`its header is not valid YAML: ${errorText(cause)}`, { cause })
  }
  // Rules above a stray `---` would otherwise be ignored as a header.
  if (typeof fields !== 'object' || fields === null) throw new DecodeError('the lines above "---" are not a header')
  if (![undefined, 1, '1'].includes(Reflect.get(fields, 'version') as never)) {
    throw new DecodeError('only version 1 of the format is supported')
  }
}

/** Throws DecodeError if the header is invalid, or a limit is exceeded. */
export async function readDenylist (chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>): Promise<ReadList> {
  const list = new Denylist()
  let [lineNumber, skipped, headerLength] = [0, 0, 0]
  let firstFault: string | undefined
  /** The first lines, as long as they may be a header. */
  let held: string[] | undefined = []
  function add (line: string): void {
    lineNumber++
    if (list.size >= maxRules) throw new DecodeError(`it has more than ${maxRules} rules. Split it`)
    try {
      list.add(line)
    } catch (error) {
      if (skipped++ === 0) firstFault = `line ${lineNumber}: ${errorText(error).slice(0, 200)}`
    }
  }
  for await (const lines of linesOf(chunks)) {
    for (const line of lines) {
      if (held === undefined) add(line)
      else if (line.trimEnd() === '---') {
        await requireSupported(held.join('\n'))
        ;[lineNumber, held] = [held.length + 1, undefined]
      } else if ((headerLength += line.length + 1) > maxHeader) {
        for (const each of [...held, line]) add(each)
        held = undefined
      } else held.push(line.trimEnd())
    }
  }
  for (const line of held ?? []) add(line)
  return { list, skipped, firstFault }
}
