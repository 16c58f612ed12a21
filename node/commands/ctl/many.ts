/** The same done for several: what failed is told and counted. */
import { outcomes } from '../../../src/api/client/many.ts'
import { errorText } from '../../../src/component.ts'
import type { Json } from '../../../src/encoding/go/json.ts'
import type { CommandContext, Flags } from './command.ts'

/** Some of many failed; each was told. */
export class PartlyFailedError extends Error {
  override name = 'PartlyFailedError'
}

/** Prints what each call answers: one as it always was, several a value each. */
export async function printEach<T extends Json> (
  { out, tell, signal }: Pick<CommandContext<Flags>, 'out' | 'tell' | 'signal'>,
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
      tell(`${outcome.item}: ${errorText(outcome.error)}\n`)
    }
  }
  if (failed > 0) throw new PartlyFailedError(`${failed} of ${items.length} failed`)
}
