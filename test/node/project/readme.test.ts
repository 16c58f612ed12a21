/** Checks the README and docs: examples run, commands exist, and links resolve. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { readdir, readFile, writeFile } from 'node:fs/promises'
import { dirname, join, relative, resolve } from 'node:path'
import { expect, test } from 'vitest'
import manifest from '../../../package.json' with { type: 'json' }
import type { Fields, Schema } from '../../../src/config/schema/schema.ts'
import { keyOf } from '../../../src/config/schema/schema.ts'
import { sections } from '../../../src/config/sections.ts'
import { run } from '../../processes.ts'
import { temporaryFolder } from '../temporary-folder.ts'

const root = join(import.meta.dirname, '../../..')
const names = [
  'README.md',
  ...(await readdir(join(root, 'docs'), { recursive: true })).filter((name) => name.endsWith('.md')).map((name) =>
    `docs/${name}`
  )
]
const pages = new Map(
  await Promise.all(names.map(async (name) => [name, await readFile(join(root, name), 'utf8')] as const))
)
const all = [...pages.values()].join('\n')
const blocks = (language: string): string[] =>
  [...all.matchAll(new RegExp(`\`\`\`${language}\n([\\s\\S]*?)\`\`\``, 'g'))].map(([, text = '']) => text)
const commands = blocks('sh').flatMap((block) => block.split('\n')).flatMap((line) =>
  line.replace(/\s+#.*$/, '').split(' && ')
).map((line) => line.trim()).filter((line) => line !== '')

test('the library example in the docs runs', async () => {
  const folder = await temporaryFolder()
  const env = { IPFS_CLUSTER_PATH: join(folder, 'peer'), CLUSTER_MDNSINTERVAL: '0s' }
  expect((await run('ipfs-cluster-service', ['init', '--ipfs', 'helia', '--randomports'], { env })).code).toBe(0)
  const example = blocks('ts').find((block) => block.includes("'pinswarm/node'")) ?? ''
  expect(example).toContain("from 'pinswarm/node'")
  await writeFile(
    join(folder, 'example.ts'),
    example.replace("'pinswarm/node'", JSON.stringify(join(root, 'node/index.ts')))
  )
  const child = spawn(process.execPath, ['example.ts'], { cwd: folder, stdio: ['ignore', 'pipe', 'inherit'] })
  let out = ''
  child.stdout.on('data', (data: Buffer) => {
    out += data.toString()
  })
  const [code] = await once(child, 'close') as [number | null]
  expect([code, out]).toEqual([0, expect.stringMatching(/^hello\.txt Qm\w{44}\nQm\w{44} \n$/)])
})

test('every npm script in the docs exists', () => {
  const scripts = commands.flatMap((command) => /^npm (?:run (?:-s )?)?([a-z:-]+)/.exec(command)?.[1] ?? []).filter((
    script
  ) => !['ci', 'install'].includes(script))
  expect(scripts).toEqual(expect.arrayContaining(['test', 'check', 'bench', 'test:all']))
  for (const script of scripts) expect(Object.keys(manifest.scripts)).toContain(script)
})

test('every ipfs-cluster-service command in the docs exists', async () => {
  const lines = commands.flatMap((command) =>
    /^(?:ipfs-cluster-service|pinswarm service|npm run -s service --) (.+)$/.exec(command)?.[1] ?? []
  )
  const named = new Set(
    lines.map((line) => line.split(' ').filter((word) => /^[a-z][a-z-]+$/.test(word) && word !== 'helia').join(' '))
  )
  expect(named.size).toBeGreaterThan(4)
  for (const name of named) {
    const { code, stderr } = await run('ipfs-cluster-service', [...name.split(' '), '--help'])
    expect(code, `${name}: ${stderr}`).toBe(0)
  }
})

test('the configuration reference marks every key that is accepted but has no effect', () => {
  const unused = (section: Schema<Fields>): readonly string[] =>
    Object.entries(section.fields).flatMap(([property, field]) =>
      'fields' in field ? unused(field) : field.unused === undefined ? [] : [keyOf(property)]
    )
  const keys = sections.flatMap(({ schema }) => unused(schema)).filter((key) => key !== 'enable_tracing')
  expect(keys.length).toBeGreaterThan(4)
  for (const key of keys) expect(pages.get('docs/reference/configuration.md')).toMatch(new RegExp(`${key}.*No effect`))
})

test('every link in the docs points to an existing file and heading', async () => {
  const others = await Promise.all(
    ['CHANGELOG.md', 'SECURITY.md'].map(async (name) => [name, await readFile(join(root, name), 'utf8')] as const)
  )
  const anchors = (page: string): readonly string[] =>
    [...page.matchAll(/^#+ (.+)$/gm)].map(([, heading = '']) =>
      heading.toLowerCase().replaceAll(/[^\p{L}\p{N} _-]/gu, '').replaceAll(' ', '-')
    )
  const broken = [...pages, ...others].flatMap(([name, page]) =>
    [...page.matchAll(/\]\(([^)\s]+)\)/g)].map(([, link = '']) => link).filter((link) => {
      if (/^https?:/.test(link)) return false
      const [path = '', anchor] = link.split('#')
      const target = path === '' ? name : relative(root, resolve(root, dirname(name), path))
      return !existsSync(join(root, target))
        || (anchor !== undefined && !anchors(pages.get(target) ?? '').includes(anchor))
    }).map((link) => `${name}: ${link}`)
  )
  expect(broken).toEqual([])
})

const linesOf = (page: string, language: string): readonly string[] =>
  [...(pages.get(page) ?? '').matchAll(/^```(\w+)\n([^]*?)\n```$/gm)]
    .flatMap(([, name, block = '']) => name === language ? block.split('\n') : [])

/** Checks for syntax that cmd or PowerShell lacks, or reads differently: comments, `&&`, variables, lists and so on. */
const needsPosix = (line: string): boolean =>
  /[$`]/.test(line) || /[#'~,;*]|&&|^\w+=/.test(line.replaceAll(/"[^"]*"/g, ''))

test('the commands of the README work in every shell, except for the one that has a variant for cmd', () => {
  expect(linesOf('README.md', 'sh').filter(needsPosix)).toEqual([expect.stringMatching(/^npm install /)])
  expect(linesOf('README.md', 'bat')).toEqual([expect.stringContaining(' npm install ')])
})

test('the examples in the help have no comments, variables, single quotes or unquoted lists', () => {
  const lines = linesOf('docs/reference/cli.md', 'text').filter((_, index, text) => text[index - 1]?.startsWith('# '))
  expect(lines.length).toBeGreaterThan(100)
  // On Windows, the program itself expands `~` in the paths of `add`.
  const others = lines.filter((line) => !line.includes(' completion ')).map((line) => line.replace(/( add .*)~/, '$1'))
  expect(others.filter(needsPosix)).toEqual([])
})
