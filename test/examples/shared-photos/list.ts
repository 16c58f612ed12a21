/** A list that everyone can append to at the same time. It is stored as one JSON file under a name. */
import type { NameClient, NameVersion } from 'pinswarm/web'

export interface Item {
  readonly id: string
  readonly text: string
}

const name = 'shot-list'

/**
 * Returns the items of all heads. There are several heads after people have written through different servers. The
 * heads then share their older items, so each item has an ID and is kept once.
 */
async function merge (names: NameClient, heads: readonly NameVersion[]): Promise<Item[]> {
  const lists = await Promise.all(
    heads.map(async (head) => JSON.parse(await (await names.read(head)).text()) as Item[])
  )
  const items = new Map(lists.flat().map((item) => [item.id, item]))
  return [...items.values()]
}

export async function append (names: NameClient, text: string): Promise<void> {
  const item: Item = { id: crypto.randomUUID(), text }
  await names.update(name, async (heads) => JSON.stringify([...await merge(names, heads), item]))
}

/** Yields the list now and after each change. Yields an error if no peer supplies a version, and keeps watching. */
export async function* watchList (names: NameClient): AsyncGenerator<readonly Item[] | Error> {
  for await (const state of names.watch(name)) {
    const heads = state === undefined ? [] : [state.current, ...state.conflicts]
    yield await merge(names, heads).catch((error: unknown) => error as Error)
  }
}
