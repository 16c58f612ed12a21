/** Maximum number of concurrent requests from one caller, or to one peer. */
const batchSize = 16

/** Maps the inputs in concurrent batches, and yields the results in input order. */
export async function* mapInBatches<I, O> (
  inputs: AsyncIterable<I> | Iterable<I>,
  map: (input: I) => Promise<O>
): AsyncGenerator<O> {
  let waiting: I[] = []
  for await (const input of inputs) {
    if (waiting.push(input) < batchSize) continue
    yield* await Promise.all(waiting.map(map))
    waiting = []
  }
  yield* await Promise.all(waiting.map(map))
}
