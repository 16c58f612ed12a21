/** Tests the merge rules and the size of the example. test/e2e/examples/shared-notes.spec.ts runs it in browsers. */
import * as fc from 'fast-check'
import { readdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { merge, type Note, parseNotes, revise } from '../../../examples/shared-notes/page/notes.ts'

const saved = (note: Note | undefined, text: string): Note => ({ ...revise(note, { text }), state: undefined })
const textsOf = (notes: readonly Note[]): string[] => notes.map(({ text }) => text).sort()

test('every edit survives, in any order of edits, syncs and lost responses', async () => {
  const action = fc.constantFrom('edit', 'edit', 'edit', 'receive', 'send', 'send and lose the response')
  const steps = fc.array(fc.tuple(fc.nat(2), action, fc.nat(3)), { maxLength: 200, size: 'max' })
  const property = fc.property(steps, (steps) => {
    const people = [0, 1, 2].map(() => ({ received: [] as Note[], queued: [] as Note[] }))
    const words: string[] = []
    let published = '[]'
    const publish = (queued: Note[]) => published = JSON.stringify(merge([...parseNotes(published), ...queued]))
    for (const [index, action, position] of steps) {
      const person = people[index] as typeof people[number]
      if (action === 'edit') {
        const note = merge([...person.received, ...person.queued])[position]
        words.push(`w${words.length}`)
        person.queued.push(saved(note, `${note?.text ?? ''} ${words.at(-1)}`))
      } else if (action === 'receive') person.received = parseNotes(published)
      else publish(person.queued)
      if (action === 'send') person.received = merge([...person.received, ...person.queued.splice(0)])
    }
    for (const { queued } of people) publish(queued)
    const kept = new Set(parseNotes(published).flatMap(({ text }) => text.split(' ')))
    expect(words.filter((word) => !kept.has(word))).toEqual([])
  })
  await fc.assert(property, { seed: 1, numRuns: 50 })
})

test('a note does not grow with the number of its saves, and heads merge without duplicates', () => {
  const revisions = [saved(undefined, 'text')]
  while (revisions.length < 100) revisions.push(saved(revisions.at(-1), 'text'))
  const [older, newer] = [merge(revisions.slice(0, 95)), merge(revisions)]
  expect(JSON.stringify(newer)).toHaveLength(JSON.stringify(merge(revisions.slice(0, 20))).length)
  expect(merge([...newer, ...older, ...newer])).toEqual(revisions.slice(-1))
  expect(textsOf(merge([...newer, saved(older[0], 'other')]))).toEqual(['other', 'text'])
})

test('notes in an unknown format are refused', () => {
  const note = saved(undefined, 'text')
  expect(parseNotes(JSON.stringify([note]))).toEqual([note])
  for (const change of [{ text: { type: 'script' } }, { files: ['name'] }, { state: 'queued' }, { color: 'red' }]) {
    expect(() => parseNotes(JSON.stringify([{ ...note, ...change }]))).toThrow('Invalid')
  }
})

test('the example has at most 350 lines', async () => {
  const folder = join(import.meta.dirname, '../../../examples/shared-notes')
  const names = (await readdir(folder, { recursive: true })).filter((name) => /\.(?!md$)\w+$/.test(name))
  const texts = await Promise.all(names.map(async (name) => await readFile(join(folder, name), 'utf8')))
  expect(names).toContain('start.ts')
  expect(texts.join('').match(/\n/g)?.length).toBeLessThanOrEqual(350)
})
