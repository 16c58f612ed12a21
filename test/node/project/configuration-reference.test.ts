/**
 * Generates docs/reference/configuration.md from the schemas in src/config/sections and their doc comments. Run this
 * test with `--update` to rewrite the page.
 */
import { readdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import type { Field, Fields, Schema } from '../../../src/config/schema/schema.ts'
import { isSchema, keyOf, variableOf } from '../../../src/config/schema/schema.ts'
import { anyKind } from '../../../src/config/schema/value-types.ts'
import { allGroups, optionalSections, prefixOf, sections } from '../../../src/config/sections.ts'
import { foreignSchema } from '../../../src/config/sections/datastore.ts'

const folder = join(import.meta.dirname, '../../../src/config/sections')
const page = join(import.meta.dirname, '../../../docs/reference/configuration.md')

/** Returns the text of the doc comment directly above `code`. Throws if there is none. */
function commentAbove (code: string, source: string): string {
  const text = new RegExp(String.raw`/\*\*((?:(?!\*/).)+)\*/\s+${code}`, 's').exec(source)?.[1]
  if (text === undefined) throw new Error(`add a doc comment above "${code}" in src/config/sections`)
  return text.replaceAll(/\n +\*? ?/g, ' ').trim()
}

/** Returns a schema's description and the source code that defines its fields. */
async function sourceOf (schema: Schema<Fields>): Promise<{ description: string, source: string }> {
  for (const file of await readdir(folder)) {
    const [name] = Object.entries(await import(join(folder, file)) as object).find(([, value]) => value === schema)
      ?? []
    if (name === undefined) continue
    const text = await readFile(join(folder, file), 'utf8')
    // Several schemas can share a file. If a function builds the schema, search the whole file for its fields.
    const source = text.split('\n\n').find((block) => block.includes(`const ${name} = schema(`)) ?? text
    return { description: commentAbove(`export const ${name} =`, text), source }
  }
  throw new Error('export the schema from a file in src/config/sections')
}

function defaultText (field: Field<unknown>): string {
  // Add a space after each comma, so that long lists can wrap in the table.
  const json = (value: unknown): string => `\`${JSON.stringify(field.kind.encode(value)).replaceAll('","', '", "')}\``
  if (field.required === true) return field.default === '' ? 'required' : `${json(field.default)}; required`
  return json(field.default) + ('whenMissing' in field ? `; ${json(field.whenMissing)} if absent` : '')
}

const rows = ({ fields }: Schema<Fields>, source: string, prefix: string, parent = ''): string[] =>
  Object.entries(fields).flatMap(([property, field]) => {
    const [key, variable] = [parent + keyOf(property), variableOf(prefix, property)]
    // Search from the start of the nested schema, because two of them may have a key with the same name.
    const start = Math.max(0, source.indexOf(`${property}: schema(`))
    if (isSchema(field)) return rows(field, source.slice(start), variable, `${key}.`)
    const [description, initial = defaultText(field)] = commentAbove(`${property}:`, source).split(' @default ')
    const name = `\`${key}\`<br>${field.kind.expected === anyKind.expected ? 'no variable' : `\`${variable}\``}`
    const type = field.kind.expected.replaceAll(/^an? | such as.*/g, '')
    const notes = (field.extension === true ? ' **Not in Go.**' : '')
      + (field.unused === undefined ? '' : ` **No effect:** ${field.unused}.`)
    return `| ${name} | ${type} | ${initial} | ${description}${notes} |\n`
  })

test('the configuration reference is up to date and describes every key', async () => {
  let text = (await readFile(page, 'utf8')).replace(/(?<=-->\n).*/s, '')
  const others = [
    { path: ['datastore', 'pebble'], schema: foreignSchema, prefix: prefixOf('pebble') },
    ...optionalSections.map(([key, schema]) => ({ path: [key], schema, prefix: prefixOf(key) }))
  ]
  for (const { path, schema, prefix } of [...sections, ...others]) {
    const { description, source } = await sourceOf(schema)
    const absent = allGroups.find(({ key }) => key === path[0])?.sections.get(path[1] ?? '')?.absent
    const note = absent === 'off' ? ' Disabled if the section is absent.' : ''
    text += `\n## \`${path.join('.')}\`\n\n${description}${note}\n\n`
      + `| Key and variable | Type | Default | Description |\n|---|---|---|---|\n${
        rows(schema, source, prefix).join('')
      }`
  }
  await expect(text).toMatchFileSnapshot(page)
})
