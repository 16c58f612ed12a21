/** Reads a whole sequence, like `Array.fromAsync`, which is newer than ES2024. */
export async function toArray<T> (items: AsyncIterable<T>): Promise<T[]> {
  const all: T[] = []
  for await (const item of items) all.push(item)
  return all
}
