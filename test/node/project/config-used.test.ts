import { readdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import type { Fields, Schema } from '../../../src/config/schema/schema.ts'
import { sections } from '../../../src/config/sections.ts'

const root = join(import.meta.dirname, '../../..')

/** Returns the names of a schema's properties, except those marked `unused`, which only cause a warning. */
const active = ({ fields }: Schema<Fields>): string[] =>
  Object.entries(fields).flatMap(([property, field]) =>
    'fields' in field ? active(field) : field.unused === undefined ? [property] : []
  )

test('every configuration key is either read by the code or marked as unused', async () => {
  let code = ''
  for (const folder of ['src', 'node']) {
    for (const entry of await readdir(join(root, folder), { recursive: true, withFileTypes: true })) {
      if (entry.isFile() && entry.name.endsWith('.ts') && !entry.parentPath.includes('src/config')) {
        code += await readFile(join(entry.parentPath, entry.name), 'utf8')
      }
    }
  }
  for (const { schema } of sections) {
    for (const property of active(schema)) expect(new RegExp(`\\b${property}\\b`).test(code), property).toBe(true)
  }
})
