/** Tests that the build understands the paths of every system, and fails instead of leaving a broken package. */
import { build } from 'esbuild'
import { mkdir, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { build as buildForBrowsers } from 'vite'
import { expect, it } from 'vitest'
import { requireImportable, requireKnownPackages } from '../../../node/build/check-output.ts'
import { locateModule } from '../../../node/build/packages.ts'
import { ssdp, substitutionsForBrowsers, substitutionsForNode } from '../../../node/build/substitutions.ts'
import { temporaryFolder } from '../temporary-folder.ts'

async function folderWith (files: Readonly<Record<string, string>>): Promise<string> {
  const folder = await temporaryFolder()
  for (const [name, text] of Object.entries(files)) {
    await mkdir(dirname(join(folder, name)), { recursive: true })
    await writeFile(join(folder, name), text)
  }
  return folder
}

/** Bundles one module of a package for Node.js, and returns the code. */
async function bundled (file: string, code: string, others: Readonly<Record<string, string>> = {}): Promise<string> {
  const { outputFiles } = await build({
    absWorkingDir: await folderWith({ [file]: code, ...others }),
    entryPoints: [file],
    bundle: true,
    platform: 'node',
    external: ['node-gyp-build', 'classic-level/binding.js', 'pinswarm/package.json'],
    plugins: [substitutionsForNode],
    write: false,
    logLevel: 'silent'
  })
  return outputFiles.map(({ text }) => text).join('')
}

it.each([
  ['/app/node_modules/a/node_modules/@b/c/dist/d.js', '/app/node_modules/a/node_modules/@b/c'],
  ['C:\\app\\node_modules\\a\\node_modules\\@b\\c\\dist\\d.js', 'C:/app/node_modules/a/node_modules/@b/c'],
  ['C:/app/node_modules/@b/c\\dist\\d.js', 'C:/app/node_modules/@b/c'],
  ['node_modules/@b/c/dist/d.js', 'node_modules/@b/c']
])('finds the package of %s', (path, folder) => {
  expect(locateModule(path)).toEqual({ folder, name: '@b/c', file: 'dist/d.js' })
})

it('finds no package for a module of the project', () => {
  expect(locateModule('C:\\my_node_modules\\app\\src\\index.ts')).toBeUndefined()
})

it('inlines the manifest of ssdp, also if its path has backslashes', async () => {
  const code = "export const manifest = req('../../package.json')"
  const manifest = { 'node_modules/@achingbrain/ssdp/package.json': '{ "version": "9.8.7" }' }
  expect(await bundled('node_modules/@achingbrain/ssdp/dist/src/ssdp.js', code, manifest)).toContain('9.8.7')
  expect('C:\\app\\node_modules\\@achingbrain\\ssdp\\dist\\src\\ssdp.js').toMatch(ssdp.path)
})

it.each(['helia', 'classic-level', '@achingbrain/ssdp'])(
  'fails if the substitution in %s matches nothing',
  async (name) => {
    await expect(bundled(`node_modules/${name}/moved.js`, 'export const a = 1')).rejects.toThrow(
      `the substitution in ${name} matched nothing`
    )
  }
)

it('fails if a substitution for browsers matches nothing', async () => {
  const root = await folderWith({ 'node_modules/helia/index.js': 'export const a = 1' })
  await expect(buildForBrowsers({
    root,
    configFile: false,
    logLevel: 'silent',
    plugins: [substitutionsForBrowsers],
    build: { write: false, lib: { entry: 'node_modules/helia/index.js', formats: ['es'], fileName: 'a' } }
  })).rejects.toThrow('the substitution in helia matched nothing')
})

it('fails if a built module cannot be imported', async () => {
  const folder = await folderWith({ 'good #1.mjs': '', 'bad.mjs': "import './missing.mjs'" })
  const [good, bad] = [join(folder, 'good #1.mjs'), join(folder, 'bad.mjs')]
  await requireImportable([good])
  await expect(requireImportable([good, bad])).rejects.toThrow('the built package cannot be imported')
})

it('fails if the SBOM would lack the packages that only one of the bundlers reports', () => {
  expect(() => requireKnownPackages([{ name: 'helia' }, { name: 'preact' }])).toThrow(
    'the SBOM would lack classic-level, @achingbrain/ssdp'
  )
})
