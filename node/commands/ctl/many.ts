/** Runs an operation on several arguments, reporting and counting the failures. */
import { outcomes } from '../../../src/api/client/many.ts'
import { errorText } from '../../../src/base/component.ts'
import type { Json } from '../../../src/base/encoding/go/json.ts'
import type { CommandContext, Flags } from './command.ts'

/** Thrown if some items of a batch failed. Each failure has already been reported. */
export class PartlyFailedError extends Error {
  override name = 'PartlyFailedError'
}

/**
 * Calls `call` for each item and prints the results. With a single item, an error is rethrown. With several items, each
 * error is printed, and PartlyFailedError is thrown at the end.
 */
export async function printEach<T extends Json> (
  { out, err, signal }: Pick<CommandContext<Flags>, 'out' | 'err' | 'signal'>,
  items: readonly string[],
  call: (item: string) => Promise<T>,
  format: (value: T) => string
): Promise<void> {
  const [only] = items
  if (items.length === 1 && only !== undefined) {
    await out.value(await call(only), format)
    return
  }
  let failed = 0
  for await (const outcome of outcomes(items, call, signal)) {
    if ('value' in outcome) await out.value(outcome.value, format)
    else {
      failed++
      err(`${outcome.item}: ${errorText(outcome.error)}\n`)
    }
  }
  if (failed > 0) throw new PartlyFailedError(`${failed} of ${items.length} failed`)
}
