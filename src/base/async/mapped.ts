/** Converts each item of a sequence as it is read. */
export async function* mapped<I, O> (
  items: AsyncIterable<I> | Iterable<I>,
  convert: (item: I) => O
): AsyncGenerator<O> {
  for await (const item of items) yield convert(item)
}
