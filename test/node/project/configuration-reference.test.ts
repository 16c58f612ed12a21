/**
 * Generates docs/reference/configuration.md from the schemas in src/config/sections, their doc comments, and the files
 * that `init` writes. Run this test with `--update` to rewrite the page.
 */
import { readdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { runService } from '../../../node/commands/service/program.ts'
import { isObject } from '../../../src/base/encoding/object-fields.ts'
import type { Json } from '../../../src/config/json.ts'
import type { Field, Fields, Schema } from '../../../src/config/schema/schema.ts'
import { isSchema, keyOf, variableOf } from '../../../src/config/schema/schema.ts'
import { anyKind } from '../../../src/config/schema/value-types.ts'
import { allGroups, optionalSections, prefixOf, sections } from '../../../src/config/sections.ts'
import { foreignSchema } from '../../../src/config/sections/datastore.ts'
import { runInProcess } from '../commands/run-in-process.ts'
import { temporaryFolder } from '../temporary-folder.ts'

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

/** Returns the `service.json` that `init` writes with these flags. */
async function writtenBy (...flags: readonly string[]): Promise<Json> {
  const env = { IPFS_CLUSTER_PATH: await temporaryFolder() }
  expect(await runInProcess(runService, ['init', ...flags], { env })).toMatchObject({ code: 0 })
  return JSON.parse(await readFile(join(env.IPFS_CLUSTER_PATH, 'service.json'), 'utf8')) as Json
}

/** A part of the files that `init` writes with the embedded store and with kubo. Undefined where a file lacks it. */
type Written = readonly [embedded: Json | undefined, kubo: Json | undefined]

const valueAt = (part: Json | undefined, [key, ...deeper]: readonly string[]): Json | undefined =>
  key === undefined ? part : valueAt(isObject(part) ? part[key] : undefined, deeper)
const below = ([embedded, kubo]: Written, ...path: readonly string[]): Written => [
  valueAt(embedded, path),
  valueAt(kubo, path)
]

/** Describes the values that differ between runs of `init`, by their environment variable. */
const generated: Readonly<Record<string, string>> = {
  CLUSTER_PEERNAME: 'the host name',
  CLUSTER_SECRET: 'a random secret'
}

/** Adds a space after each comma, so that long lists can wrap in the table. */
const json = (value: Json): string => `\`${JSON.stringify(value).replaceAll('","', '", "')}\``

/** Describes a key's value in new files, and in a file that lacks it. The tag `@default` can replace the latter. */
function defaultText (field: Field<unknown>, written: Written, variable: string, tag: string | undefined): string {
  const absent = tag ?? json(field.kind.encode('whenMissing' in field ? field.whenMissing : field.default))
  const [embedded, kubo] = written.map((value) => value === undefined ? absent : generated[variable] ?? json(value))
  const parts = [embedded, ...kubo === embedded ? [] : [`${kubo} with kubo`]]
  if (field.required === true) return written[0] === undefined ? 'required' : `${parts.join('; ')}; required`
  if (kubo !== embedded && kubo === absent) return `${embedded}; ${absent} with kubo, or if absent`
  return [...parts, ...embedded === absent ? [] : [`${absent} if absent`]].join('; ')
}

const rows = ({ fields }: Schema<Fields>, source: string, prefix: string, written: Written, parent = ''): string[] =>
  Object.entries(fields).flatMap(([property, field]) => {
    const [key, variable] = [parent + keyOf(property), variableOf(prefix, property)]
    const values = below(written, keyOf(property))
    // Search from the start of the nested schema, because two of them may have a key with the same name.
    const start = Math.max(0, source.indexOf(`${property}: schema(`))
    if (isSchema(field)) return rows(field, source.slice(start), variable, values, `${key}.`)
    const [description, tag] = commentAbove(`${property}:`, source).split(' @default ')
    const name = `\`${key}\`<br>${field.kind.expected === anyKind.expected ? 'no variable' : `\`${variable}\``}`
    const type = field.kind.expected.replaceAll(/^an? | such as.*/g, '')
    const notes = (field.extension === true ? ' **Not in Go.**' : '')
      + (field.unused === undefined ? '' : ` **No effect:** ${field.unused}.`)
    return `| ${name} | ${type} | ${defaultText(field, values, variable, tag)} | ${description}${notes} |\n`
  })

test('the configuration reference is up to date and describes every key', async () => {
  let text = (await readFile(page, 'utf8')).replace(/(?<=-->\n).*/s, '')
  const files: Written[] = []
  for (const flags of [[], ['--consensus', 'raft']]) {
    files.push([await writtenBy('--ipfs', 'helia', ...flags), await writtenBy(...flags)])
  }
  const others = [
    { path: ['datastore', 'pebble'], schema: foreignSchema, prefix: prefixOf('pebble') },
    ...optionalSections.map(([key, schema]) => ({ path: [key], schema, prefix: prefixOf(key) }))
  ]
  for (const { path, schema, prefix } of [...sections, ...others]) {
    const { description, source } = await sourceOf(schema)
    // Only one of the files has the section of an IPFS connector, and only those for Raft have its section.
    const [embedded, kubo] = files.map((file) => below(file, ...path)).find((parts) => parts.some(Boolean))
      ?? []
    const absent = allGroups.find(({ key }) => key === path[0])?.sections.get(path[1] ?? '')?.absent
    const note = absent === 'off' ? ' Disabled if the section is absent.' : ''
    text += `\n## \`${path.join('.')}\`\n\n${description}${note}\n\n`
      + `| Key and variable | Type | Default | Description |\n|---|---|---|---|\n${
        rows(schema, source, prefix, [embedded ?? kubo, kubo ?? embedded]).join('')
      }`
  }
  await expect(text).toMatchFileSnapshot(page)
})
