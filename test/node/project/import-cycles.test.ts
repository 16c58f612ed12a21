import { readdir, readFile } from 'node:fs/promises'
import { dirname, join, relative } from 'node:path'
import { fileURLToPath } from 'node:url'
import { expect, it } from 'vitest'

const src = fileURLToPath(new URL('../../../src', import.meta.url))
const statement = /^(?:import|export) (?!type )([^;'"]*?) from '(\.[^']+)'/gm
/** `{ type A, type B }` */
const isOfTypes = (names: string): boolean =>
  /^\{.*\}$/s.test(names.trim()) && names.trim().slice(1, -1).split(',').every((name) => /^\s*(type |$)/.test(name))

/** The folder below `src`; undefined for files of `src` itself, which lint keeps from circles. */
const roomOf = (path: string): string | undefined => {
  const [room = '', ...rest] = relative(src, path).split('/')
  return rest.length === 0 ? undefined : room
}

async function valuesImported (): Promise<ReadonlyMap<string, ReadonlySet<string>>> {
  const imports = new Map<string, Set<string>>()
  const files = (await readdir(src, { recursive: true })).filter((file) => file.endsWith('.ts'))
  for (const file of files) {
    const room = roomOf(join(src, file))
    if (room === undefined) continue
    for (const [, names = '', target = ''] of (await readFile(join(src, file), 'utf8')).matchAll(statement)) {
      const other = roomOf(join(src, dirname(file), target))
      if (other === undefined || other === room || isOfTypes(names)) continue
      imports.set(room, (imports.get(room) ?? new Set()).add(other))
    }
  }
  return imports
}

it('rooms use each other in one direction', async () => {
  const imports = await valuesImported()
  expect(imports.get('cluster')).toContain('tracker')
  // Rooms that import nothing more are taken away until none is left, or a circle.
  const left = new Set(imports.keys())
  for (let size = -1; size !== left.size;) {
    size = left.size
    for (const room of left) if (![...imports.get(room) ?? []].some((other) => left.has(other))) left.delete(room)
  }
  expect([...left]).toEqual([])
})
