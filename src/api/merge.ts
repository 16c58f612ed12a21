import { mapConcurrently } from '../base/async/concurrently.ts'
import { errorText } from '../base/component.ts'

/**
 * Runs `work` on the inputs concurrently and yields results in completion order. Errors are thrown after all successful
 * results have been yielded.
 */
export async function* merged<I, O> (
  inputs: Iterable<I>,
  work: (input: I) => Promise<O>,
  concurrency: number
): AsyncGenerator<O> {
  const failures: unknown[] = []
  for await (const outcome of mapConcurrently(inputs, concurrency, work, 'completion')) {
    if ('error' in outcome) failures.push(outcome.error)
    else yield outcome.value
  }
  if (failures.length === 1) throw failures[0]
  if (failures.length > 1) throw new AggregateError(failures, failures.map(errorText).join('; '))
}
