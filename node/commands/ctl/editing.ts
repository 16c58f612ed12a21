/** Progress, results and errors of `pin set`, `pin restore` and `pin erase`. */
import { formatCount } from '../../../src/base/encoding/counts.ts'
import type { JsonObject } from '../../../src/base/encoding/go/json.ts'
import { asText } from '../../../src/base/encoding/go/json.ts'
import { printable } from '../../../src/base/encoding/printable.ts'
import type { CtlContext } from './command.ts'
import { UsageError } from './command.ts'
import { countBar, isInteractive, statusLine } from './progress/progress.ts'

/** Rethrows an error. A 404 response means that the peer does not support `action`, and becomes a UsageError. */
export function explainUnsupported (cause: unknown, action: string): never {
  if (!(cause instanceof Error && 'code' in cause && cause.code === 404)) throw cause
  throw new UsageError(
    `this machine cannot ${action}, because it runs Go IPFS Cluster or an older pinswarm. Use --host to contact another machine`,
    { cause }
  )
}

/** Yields the results, and passes any error to `explainUnsupported`. */
export async function* supported<T> (results: AsyncIterable<T>, action = 'edit or restore files'): AsyncGenerator<T> {
  try {
    yield* results
  } catch (cause) {
    explainUnsupported(cause, action)
  }
}

/** Yields the results while it shows their number on a terminal. `total` is 0 if it is unknown. */
export async function* withProgress (
  results: AsyncIterable<JsonObject>,
  total: number,
  err: CtlContext['err']
): AsyncGenerator<readonly [result: JsonObject, clear: () => void]> {
  const line = isInteractive() ? statusLine(err) : undefined
  const bar = line !== undefined && total > 0 ? countBar(total, err) : undefined
  const clear = (): void => line?.clear()
  let count = 0
  try {
    for await (const result of supported(results)) {
      yield [result, clear]
      bar?.update(++count)
      if (bar === undefined && ++count % 100 === 0) line?.update(`${formatCount(count)} pins`)
    }
  } finally {
    clear()
  }
}

export interface Report {
  /** The number of results, or 0 if it is unknown. */
  readonly total: number
  /** The label of each outcome in the summary. The first is shown even if its count is 0. */
  readonly labels: Readonly<Record<string, string>>
  /** Returns the line for a result that did not fail, or an empty string. */
  readonly format: (result: JsonObject) => string
}

/** Prints the results and a summary. Returns the number of pins that failed. */
export async function printResults (
  results: AsyncIterable<JsonObject>,
  { total, labels, format }: Report,
  { out, err }: Pick<CtlContext, 'out' | 'err'>
): Promise<number> {
  const counts = new Map(Object.keys(labels).map((outcome) => [outcome, 0]))
  const summary = (): string =>
    [...counts].filter(([, count], at) => count > 0 || at === 0)
      .map(([outcome, count]) => `${formatCount(count)} ${labels[outcome] ?? printable(outcome)}`).join(', ')
  try {
    for await (const [result, clear] of withProgress(results, total, err)) {
      const outcome = asText(result['outcome'], 'outcome')
      counts.set(outcome, (counts.get(outcome) ?? 0) + 1)
      const isFailure = outcome === 'failed'
      const line = isFailure ? `${asText(result['cid'], 'cid')}: ${asText(result['error'], 'error')}` : format(result)
      if (line !== '' || out.encoding === 'json') clear()
      if (isFailure) err(`${printable(line)}\n`)
      await out.value(result, () => isFailure || line === '' ? '' : `${printable(line)}\n`)
    }
  } catch (error) {
    if ([...counts.values()].some((count) => count > 0)) err(`${summary()}. Run the same command again to resume.\n`)
    throw error
  }
  if (out.encoding === 'text') await out.text(`${summary()}\n`)
  return counts.get('failed') ?? 0
}
