/** Checks the references between the code and the documentation. */
import { existsSync } from 'node:fs'
import { readdir, readFile } from 'node:fs/promises'
import { join, matchesGlob } from 'node:path'
import { expect, test } from 'vitest'
import { trackerStatusBits } from '../../../src/model/pin/status.ts'
import { bitswapProtocols } from '../../../src/network/exchange/bitswap-message.ts'
import { contentProtocol } from '../../../src/network/exchange/content-frames.ts'
import { methodSchemas } from '../../../src/network/rpc/method-schemas.ts'
import { rpcPolicy } from '../../../src/network/rpc/methods.ts'

const root = join(import.meta.dirname, '../../..')
const filesIn = async (folder: string): Promise<readonly string[]> =>
  (await readdir(join(root, folder), { recursive: true, withFileTypes: true }))
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name).slice(root.length + 1))
const code = (await Promise.all(['src', 'node', 'web', 'examples', 'test'].map(filesIn))).flat().filter((file) =>
  /\.(?:[cm]?[jt]sx?|html|css|proto)$/.test(file)
)
const pages = new Map(
  await Promise.all(
    (await filesIn('docs')).filter((file) => file.endsWith('.md')).map(async (file) =>
      [file, await readFile(join(root, file), 'utf8')] as const
    )
  )
)

test('every documentation page that the code cites exists', async () => {
  const missing: string[] = []
  let named = 0
  for (const file of code.filter((path) => !path.startsWith('test/'))) {
    const text = await readFile(join(root, file), 'utf8')
    // Ignore names inside a longer path, such as `Qm…/docs/readme.md`.
    for (const [page] of text.matchAll(/(?<![\w…/.-])[\w.-]+(?:\/[\w.-]+)*\.md\b/g)) {
      named++
      // Resolve `..` to the docs folder, because relative links come from doc comments that are copied into
      // docs/reference/configuration.md.
      if (!existsSync(join(root, page.replace(/^\.\./, 'docs')))) missing.push(`${file}: ${page}`)
    }
  }
  expect(missing).toEqual([])
  expect(named).toBeGreaterThan(0)
})

test('every source file that the docs cite exists', () => {
  const missing = [...pages].flatMap(([page, text]) =>
    [...text.matchAll(/`([\w./*{},-]+\.tsx?)`/g)].map(([, name = '']) => name)
      .filter((name) => !code.some((file) => matchesGlob(file, name) || matchesGlob(file, `**/${name}`)))
      .map((name) => `${page}: ${name}`)
  )
  expect(missing).toEqual([])
})

test('docs/contributors/protocol.md lists every protocol, status and RPC method with its access rule', () => {
  const page = pages.get('docs/contributors/protocol.md') ?? ''
  for (const protocol of [contentProtocol, bitswapProtocols[0]]) expect(page).toContain(`\`${protocol}\``)
  for (const [name, bit] of Object.entries(trackerStatusBits)) {
    if (bit !== 0) expect(page).toContain(`${bit} \`${name}\``)
  }
  const rows = [...page.matchAll(/^\| (`\w+\.\w+`.*?) \| (unary|stream) \|.*\| (open|trusted) \|$/gm)]
  const documented = rows.flatMap(([, names = '', kind, who]) =>
    [...names.matchAll(/`(\w+\.\w+)`/g)].map(([, name = '']) => `${name} ${kind} ${who}`)
  )
  const methods = Object.entries(methodSchemas).map(([name, { kind, inParts }]) =>
    `${name} ${inParts === undefined ? kind : 'unary'} ${rpcPolicy[name as keyof typeof rpcPolicy]}`
  )
  expect(documented.toSorted()).toEqual(methods.toSorted())
})

test('every example that enables the public network also sets `serve`, without which all files are public', () => {
  const examples = [...pages.values()].flatMap((text) => text.match(/^.*"helia".*"network": "public".*$/gm) ?? [])
  expect(examples).not.toEqual([])
  expect(examples.filter((line) => !line.includes('"serve": "shared"'))).toEqual([])
})
