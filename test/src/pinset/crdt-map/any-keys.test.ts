/**
 * Tests a CRDT map that holds arbitrary keys and values instead of pins. Covers nested keys, rules that refuse
 * changes by value, and recovery from damage.
 */
import { expect, it } from 'vitest'
import { silentLogger } from '../../../../src/base/component.ts'
import { MemoryStore } from '../../../../src/base/store/memory.ts'
import { prefixRange } from '../../../../src/base/store/store.ts'
import type { Rules } from '../../../../src/pinset/crdt-map/rules.ts'
import { StoredMap } from '../../../../src/pinset/crdt-map/store/stored-map.ts'
import type { DeltaBlock } from '../../../../src/pinset/crdt/block.ts'
import type { View } from '../../../../src/pinset/records/view.ts'
import { collect } from '../../../contract/values.ts'
import { seededRandom } from '../../../doubles/random.ts'
import { Model } from '../crdt/model.ts'
import { below, pick, shuffled } from '../crdt/random-dag.ts'

interface Note {
  readonly text: string
}

const bytesOf = (text: string): Uint8Array => new TextEncoder().encode(text)

const noteView: View<Note> = {
  version: 1,
  read: (_key, value) => value.length === 0 ? undefined : { text: new TextDecoder().decode(value) },
  part: ({ text }) => ({ tag: text.length % 32, bytes: bytesOf(text) }),
  entries: (key, { text }) => [`text/${encodeURIComponent(text)}/${encodeURIComponent(key)}`]
}

const rules: Rules = {
  refusal: (key, value) => {
    if (value === undefined) return key === '/kept' ? 'this is never deleted' : undefined
    return new TextDecoder().decode(value).startsWith('bad') ? 'bad text' : undefined
  }
}

/** Test keys. Some are nested in other keys, and `/a%2Fb` looks like the escaped form of `/a/b`. */
const keys = ['/a', '/a/b', '/a/b/c', '/a%2Fb', '/A', '/claim/ä ö/💾', '/kept', '/a-b_c.d~']

/**
 * Returns the blocks of a random history by several authors. Some of their changes violate the map's validation
 * rules.
 */
function history (random: () => number): readonly DeltaBlock[] {
  const authors = [new Model(), new Model(), new Model()]
  const written = new Map<string, DeltaBlock>()
  for (let step = 0; step < 40; step++) {
    const author = pick(random, authors)
    if (random() < 0.4 && written.size > 0) {
      author.receive(pick(random, [...written.values()]).cid, written)
      continue
    }
    const block = author.commit(Array.from({ length: 1 + below(random, 4) }, () => {
      const key = pick(random, keys)
      return random() < 0.3
        ? [key] as const
        : [key, bytesOf(`${random() < 0.3 ? 'bad' : 'good'} ${below(random, 5)}`)] as const
    }))
    if (block !== undefined) written.set(block.id, block)
  }
  return [...written.values()]
}

const isRefused = (key: string, value?: Uint8Array): boolean => rules.refusal(key, value) !== undefined

/** Returns the state that the pure CRDT core computes from the accepted changes. */
function expected (blocks: readonly DeltaBlock[]): Record<string, string> {
  const model = new Model()
  model.merge(
    blocks.map((block) => ({
      ...block,
      delta: {
        ...block.delta,
        elements: block.delta.elements.filter(({ key, value }) => !isRefused(key, value)),
        tombstones: block.delta.tombstones.filter(({ key }) => !isRefused(key))
      }
    })).toSorted((one, other) => one.delta.priority - other.delta.priority)
  )
  return Object.fromEntries(
    [...model.keys].flatMap(([key, { winner }]) =>
      winner === undefined ? [] : [[key, new TextDecoder().decode(winner.value)] as const]
    ).toSorted(([one], [other]) => one < other ? -1 : 1)
  )
}

async function open (store: MemoryStore, rulesVersion?: number): Promise<StoredMap<Note>> {
  const map = new StoredMap<Note>(
    { store, logger: silentLogger.forComponent('notes') },
    { namespace: '/notes', view: noteView, rules: { ...rules, version: rulesVersion } }
  )
  await map.open()
  return map
}

/** Returns the map's values by key. Also asserts that its records, its indexes and its key count are consistent. */
async function contents ({ records: { store, layout, count } }: StoredMap<Note>): Promise<Record<string, string>> {
  const here: Record<string, string> = {}
  for (const key of keys) {
    const record = await store.get(layout.record(key))
    if (record !== undefined) here[key] = ''
  }
  const entries = (await collect(store.keys(prefixRange(layout.indexes)))).flat()
  for (const entry of entries) {
    const [, text = '', key = ''] = entry.slice(layout.indexes.length).split('/')
    expect(here[decodeURIComponent(key)]).toBe('')
    here[decodeURIComponent(key)] = decodeURIComponent(text)
  }
  const names = (await collect(store.keys(prefixRange(layout.records)))).flat().map(layout.keyOf)
  expect(names.toSorted()).toEqual(Object.keys(here).toSorted())
  expect(count()).toBe(names.length)
  return Object.fromEntries(Object.entries(here).toSorted(([one], [other]) => one < other ? -1 : 1))
}

it('reaches the same state for any merge order, and keeps it after a repair or a rebuild', async () => {
  for (let seed = 1; seed <= 25; seed++) {
    const random = seededRandom(seed)
    const blocks = history(random)
    const expectedState = expected(blocks)
    const store = new MemoryStore()
    const map = await open(store)
    const order = shuffled(random, blocks)
    for (let at = 0; at < order.length;) await map.merge(order.slice(at, at += 1 + below(random, 6)))
    expect(await contents(map), `seed ${seed}`).toEqual(expectedState)

    const damaged = pick(random, [...Object.keys(expectedState), '/a'])
    if (expectedState[damaged] !== undefined) {
      await store.batch([{ type: 'put', key: map.records.layout.record(damaged), value: Uint8Array.of(1, 2, 3) }])
    }
    map.records.onDamage()
    await map.settled()
    expect(await contents(map), `seed ${seed}, after repair`).toEqual(expectedState)

    await map.rebuild()
    expect(await contents(map), `seed ${seed}, after rebuild`).toEqual(expectedState)
    expect([map.blocks, map.wanted.size]).toEqual([blocks.length, 0])
  }
})

it('keeps blocks whose changes the rules refuse, and applies the changes if new rules allow them', async () => {
  const author = new Model()
  const [block] = [author.commit([['/a', bytesOf('bad')], ['/a/b', bytesOf('good')]])] as [DeltaBlock]
  const store = new MemoryStore()
  const strict = await open(store)
  await strict.merge([block])
  expect(await contents(strict)).toEqual({ '/a/b': 'good' })
  expect(await strict.block(block.cid)).toEqual(block.bytes)

  const lenient = new StoredMap<Note>(
    { store, logger: silentLogger.forComponent('notes') },
    { namespace: '/notes', view: noteView, rules: { version: 2, refusal: () => undefined } }
  )
  await lenient.open()
  expect(await contents(lenient)).toEqual({ '/a': 'bad', '/a/b': 'good' })
  expect(await contents(await open(store, 1))).toEqual({ '/a/b': 'good' })
})
