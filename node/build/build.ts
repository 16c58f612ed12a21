/**
 * Implements `npm run build`. Compiles the programs and entry points to JavaScript and type declarations in dist/.
 * Dependencies are bundled at the tested versions (docs/contributors/design.md). With `--if-changed`, builds only if the output is
 * out of date.
 */
import type { BuildOptions, Plugin } from 'esbuild'
import { build } from 'esbuild'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { chmod, cp, mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import type { Plugin as VitePlugin } from 'vite'
import { build as buildForBrowsers } from 'vite'
import { browserPlugins } from './browser-plugins.ts'
import { requireImportable, requireKnownPackages } from './check-output.ts'
import { notice } from './licenses.ts'
import { packagesOf, readPackage, withSlashes } from './packages.ts'
import { sbom } from './sbom.ts'
import { encodeSourceTable } from './source-table.ts'
import { levelFolder, substitutionsForNode } from './substitutions.ts'
import { isCurrent, recordBuild, wholePackage } from './up-to-date.ts'

const root = join(import.meta.dirname, '../..')
const dist = join(root, 'dist')
const programs = ['pinswarm', 'ipfs-cluster-service', 'ipfs-cluster-follow', 'ipfs-cluster-ctl', 'supervisor']

/** Matches the native addons, which are never bundled. */
const addons = /^(?:node-datachannel|classic-level\/binding\.js)(?:\/|$)/
/** Also matches multiformats, which stays external so that pinswarm and the application use the same CID class. */
const externals = new RegExp(`${addons.source}|^multiformats(?:/|$)`)

const bundledModules = new Set<string>()
const bundled = (external: RegExp): Plugin => ({
  name: 'bundled',
  setup: (builder) => {
    builder.onResolve({ filter: external }, ({ path }) => ({ path, external: true }))
    builder.onEnd(({ metafile }) => {
      for (const path of Object.keys(metafile?.inputs ?? {})) bundledModules.add(join(root, path))
    })
  }
})

const bundledForBrowsers: VitePlugin = {
  name: 'bundled',
  moduleParsed: ({ id }) => {
    bundledModules.add(id)
  }
}

/** Build options for Node.js. The banner defines `require` for bundled CommonJS packages. */
const forNode: BuildOptions = {
  absWorkingDir: root,
  outdir: dist,
  bundle: true,
  splitting: true,
  format: 'esm',
  target: 'es2024',
  plugins: [substitutionsForNode, bundled(externals)],
  metafile: true,
  legalComments: 'none',
  logLevel: 'warning',
  sourcemap: true,
  // Enough for stack traces. The sources would add 20 MB.
  sourcesContent: false,
  platform: 'node',
  keepNames: true,
  banner: {
    js:
      "import { createRequire as createRequireOfNode } from 'node:module'; const require = createRequireOfNode(import.meta.url);"
  }
}
const entries = { index: 'src/index.ts', client: 'src/api/client.ts' }
const programEntries = Object.fromEntries(programs.map((name) => [`bin/${name}`, `node/bin/${name}.ts`]))

/**
 * Bundles a module of `node/bin` into one script, which `node/bin/bundles.ts` loads. Modules and native addons
 * are initialized on first use. The script has its own multiformats, because it shares no CIDs with an application.
 */
async function buildBundle (name: 'client' | 'daemon'): Promise<void> {
  const { outputFiles } = await build({
    ...forNode,
    outdir: join(dist, 'chunks'),
    outExtension: { '.js': '.cjs' },
    entryPoints: [`node/bin/${name}.ts`],
    plugins: [substitutionsForNode, bundled(addons)],
    format: 'cjs',
    splitting: false,
    supported: { 'dynamic-import': false },
    define: { 'import.meta': 'importMeta' },
    banner: {
      js:
        "'use strict'; const importMeta = { dirname: __dirname, url: require('node:url').pathToFileURL(__filename).href };"
    },
    sourcemap: 'external',
    // `keepNames` would slow down the creation of every closure.
    keepNames: false,
    // V8 keeps the source in memory. Names are not shortened, so that stack traces stay readable.
    minifyWhitespace: true,
    lineLimit: 120,
    write: false
  })
  const [script, map] = ['.cjs', '.map'].map((suffix) => outputFiles.find(({ path }) => path.endsWith(suffix)))
  if (script === undefined || map === undefined) throw new Error(`the ${name} bundle is missing`)
  if (/\b(?:_Sequence|Sequence\d+)\s*=\s*class\b/.test(script.text)) {
    throw new Error('the class Sequence was renamed, but @peculiar/asn1-schema recognizes it by its name')
  }
  // esbuild leaves non-ASCII characters in regular expressions. A single one would double the source's memory.
  const ascii = script.text.replaceAll(
    /[^\0-\x7f]/g,
    (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`
  )
  await mkdir(dirname(script.path), { recursive: true })
  await writeFile(script.path, ascii)
  await writeFile(`${script.path}.lines`, encodeSourceTable(map.text))
}

/** Returns the output name of a browser module. Libraries go to `vendor/`, which `sideEffects` in package.json lists. */
const browserFile = ({ name }: { readonly name: string }): string =>
  `${withSlashes(name).replace(/^(?:node_modules|_virtual)\//, 'vendor/').replaceAll('node_modules/', '')}.js`

/**
 * Builds the entry points for an application's bundler. They are built together, so that they share their classes.
 * Each module stays a file of its own, so that the bundler can leave out the unused ones.
 */
async function buildBrowserEntries (): Promise<void> {
  await buildForBrowsers({
    root,
    configFile: false,
    logLevel: 'warn',
    plugins: [...browserPlugins(), bundledForBrowsers],
    define: { 'process.env.NODE_ENV': '"production"' },
    build: {
      lib: { entry: { ...entries, age: 'src/age.ts', web: 'web/index.ts' }, formats: ['es'] },
      outDir: join(dist, 'browser'),
      copyPublicDir: false,
      target: 'es2024',
      minify: false,
      sourcemap: true,
      reportCompressedSize: false,
      rolldownOptions: {
        external: externals,
        output: { preserveModules: true, preserveModulesRoot: root, entryFileNames: browserFile }
      }
    }
  })
}

/** Builds an entry point as one file without imports, for pages that have no bundler. */
async function buildSelfContained (source: string, file: string): Promise<void> {
  await buildForBrowsers({
    root,
    configFile: false,
    logLevel: 'warn',
    plugins: [...browserPlugins(), bundledForBrowsers],
    build: {
      outDir: dist,
      emptyOutDir: false,
      copyPublicDir: false,
      target: 'es2024',
      reportCompressedSize: false,
      chunkSizeWarningLimit: Infinity,
      rolldownOptions: {
        input: join(root, source),
        preserveEntrySignatures: 'strict',
        output: { entryFileNames: file, codeSplitting: false }
      }
    }
  })
}

/** `pinswarm/web` as Node.js imports it, for example during server-side rendering. It shares the client's classes. */
const webForNode = `export * from './browser/web.js'
export { ApiError, ClusterClient, HeadsChangedError } from './client.js'
`

async function buildTypes (): Promise<void> {
  const tsc = spawn(process.execPath, [
    join(root, 'node_modules/typescript/bin/tsc'),
    '-p',
    join(root, 'tsconfig.build.json')
  ], { stdio: 'inherit' })
  const [code] = await once(tsc, 'exit') as [number | null]
  if (code !== 0) throw new Error('failed to generate the type declarations')
  // tsc keeps the .ts import extensions in declarations, so rewrite them to .js.
  for (const name of await readdir(join(dist, 'types'), { recursive: true })) {
    if (!name.endsWith('.d.ts')) continue
    const path = join(dist, 'types', name)
    await writeFile(
      path,
      (await readFile(path, 'utf8')).replaceAll(/(from |import\()(['"])(\.{1,2}\/[^'"]+)\.ts\2/g, '$1$2$3.js$2')
    )
  }
}

async function buildPackage (): Promise<void> {
  await rm(dist, { recursive: true, force: true })
  await Promise.all([
    buildTypes(),
    cp(join(levelFolder, 'prebuilds'), join(dist, 'prebuilds'), { recursive: true }),
    build({
      ...forNode,
      entryPoints: { ...entries, 'age-node': 'node/age.ts', node: 'node/index.ts', ...programEntries },
      chunkNames: 'chunks/node/[name]-[hash]'
    }),
    buildBundle('daemon'),
    buildBundle('client'),
    buildBrowserEntries(),
    buildSelfContained('web/index.ts', 'web.js'),
    buildSelfContained('src/age.ts', 'age.js'),
    cp(join(root, 'web/dashboard/public/media-worker.js'), join(dist, 'media-worker.js')),
    buildForBrowsers({
      configFile: join(root, 'vite.config.ts'),
      logLevel: 'warn',
      plugins: [bundledForBrowsers]
    })
  ])
  for (const name of programs) await chmod(join(dist, 'bin', `${name}.js`), 0o755)
  await writeFile(join(dist, 'web-node.js'), webForNode)
  const packages = await packagesOf(bundledModules)
  requireKnownPackages(packages)
  await writeFile(join(dist, 'sbom.cdx.json'), `${JSON.stringify(sbom(await readPackage(root), packages), null, 2)}\n`)
  await writeFile(join(dist, 'LICENSES.txt'), await notice(packages))
  const loaded = [
    'index.js',
    'client.js',
    'node.js',
    'web-node.js',
    'age-node.js',
    'chunks/client.cjs',
    'chunks/daemon.cjs'
  ]
  await requireImportable(loaded.map((file) => join(dist, file)))
}

if (!process.argv.includes('--if-changed') || !isCurrent(wholePackage)) {
  process.stderr.write('Building pinswarm…\n')
  await recordBuild(wholePackage, buildPackage)
}
