import { readdir, readFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { expect, it } from 'vitest'

const root = join(import.meta.dirname, '../../..')

/** Returns the imports between the files and subfolders of each folder, including type and dynamic imports. */
async function importsBetweenSiblings (): Promise<ReadonlyMap<string, ReadonlySet<string>>> {
  const imports = new Map<string, Set<string>>()
  for (const top of ['src', 'node', 'web']) {
    const names = (await readdir(join(root, top), { recursive: true })).filter((name) => /\.tsx?$/.test(name))
    for (const file of names.map((name) => join(top, name))) {
      const code = await readFile(join(root, file), 'utf8')
      for (const [, target = ''] of code.matchAll(/(?:\bfrom |\bimport\()'(\.[^']+)'/g)) {
        const paths = [file, join(dirname(file), target)].map((path) => path.split('/'))
        const depth = paths[0]?.findIndex((segment, index) => segment !== paths[1]?.[index]) ?? 0
        const [from = '', to = ''] = paths.map((segments) => segments.slice(0, depth + 1).join('/'))
        imports.set(from, (imports.get(from) ?? new Set()).add(to))
      }
    }
  }
  return imports
}

it('there are no import cycles between files or folders', async () => {
  const imports = await importsBetweenSiblings()
  expect(imports.get('src/cluster')).toContain('src/content')
  // Repeatedly remove the nodes that import no remaining node. Any node that is left is on a cycle or leads to one.
  const left = new Set(imports.keys())
  for (let size = -1; size !== left.size;) {
    size = left.size
    for (const node of left) if (![...imports.get(node) ?? []].some((other) => left.has(other))) left.delete(node)
  }
  expect([...left]).toEqual([])
})
