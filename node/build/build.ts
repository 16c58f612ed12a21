/**
 * npm run build: makes the package as it is installed. Programs and entry points become plain JavaScript in dist/, with
 * declarations beside them. Libraries are bundled in the versions that were tested (docs/design.md). With
 * `--if-changed` it builds only what is older than its sources.
 */
import type { BuildOptions, Plugin } from 'esbuild'
import { build } from 'esbuild'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { chmod, cp, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import type { Plugin as VitePlugin } from 'vite'
import { build as buildForBrowsers } from 'vite'
import { oneCopy } from './bundle-patches.ts'
import { notice } from './licenses.ts'
import { isPackageCurrent, lastBuilt } from './up-to-date.ts'

const root = join(import.meta.dirname, '../..')
const dist = join(root, 'dist')
const peers = ['pinswarm', 'ipfs-cluster-service', 'ipfs-cluster-follow']
const ctl = 'ipfs-cluster-ctl'

/** Imported from where they are installed: native addons, and the class of CIDs, which users compare with their own. */
const outside = /^(?:multiformats|node-datachannel|classic-level\/binding\.js)(?:\/|$)/
/** LevelDB itself is bundled: its binaries lie in dist/prebuilds. */
const level = { folder: join(root, 'node_modules/classic-level'), binding: join(root, 'node/build/level-binding.cjs') }

/** This package asks for its own package.json, which is not in the bundle. */
const ssdp = { path: /\/@achingbrain\/ssdp\/dist\/src\/ssdp\.js$/, manifest: "req('../../package.json')" }

const bundledModules = new Set<string>()
const bundled: Plugin = {
  name: 'bundled',
  setup: (builder) => {
    builder.onResolve({ filter: outside }, ({ path }) => ({ path, external: true }))
    builder.onResolve(
      { filter: /^\.\/binding$/ },
      ({ importer }) => dirname(importer) === level.folder ? { path: level.binding } : undefined
    )
    builder.onLoad({ filter: ssdp.path }, async ({ path }) => {
      const [code, manifest] = await Promise.all([
        readFile(path, 'utf8'),
        readFile(join(path, '../../../package.json'), 'utf8')
      ])
      if (!code.includes(ssdp.manifest)) throw new Error(`${path} has changed: its name and version cannot be put in`)
      return { contents: code.replace(ssdp.manifest, () => `(${manifest})`) }
    })
    builder.onEnd(({ metafile }) => {
      for (const path of Object.keys(metafile?.inputs ?? {})) bundledModules.add(join(root, path))
    })
  }
}

const bundledForBrowsers: VitePlugin = {
  name: 'bundled',
  moduleParsed: ({ id }) => {
    bundledModules.add(id)
  }
}

const common: BuildOptions = {
  absWorkingDir: root,
  outdir: dist,
  bundle: true,
  splitting: true,
  format: 'esm',
  target: 'es2024',
  plugins: [bundled],
  metafile: true,
  legalComments: 'none',
  logLevel: 'warning'
}
/** CommonJS packages inside the bundle ask for `require`. */
const forNode: BuildOptions = {
  ...common,
  platform: 'node',
  keepNames: true,
  banner: {
    js:
      "import { createRequire as createRequireOfNode } from 'node:module'; const require = createRequireOfNode(import.meta.url);"
  }
}
const doors = { index: 'src/index.ts', client: 'src/api/client.ts' }
const programs = (names: readonly string[]): Record<string, string> =>
  Object.fromEntries(names.map((name) => [`bin/${name}`, `node/bin/${name}.ts`]))

/**
 * The browser entry point holds all that it needs, resolved for browsers. So any bundler can use it, and a page can
 * load it directly.
 */
async function buildWebDoor (): Promise<void> {
  await buildForBrowsers({
    root,
    configFile: false,
    logLevel: 'warn',
    plugins: [oneCopy(), bundledForBrowsers],
    build: {
      outDir: dist,
      emptyOutDir: false,
      copyPublicDir: false,
      target: 'es2024',
      chunkSizeWarningLimit: 1500,
      rolldownOptions: {
        input: { web: join(root, 'web/index.ts') },
        preserveEntrySignatures: 'strict',
        output: { entryFileNames: '[name].js', chunkFileNames: 'chunks/web/[name]-[hash].js' }
      }
    }
  })
}

async function buildTypes (): Promise<void> {
  const tsc = spawn(process.execPath, [
    join(root, 'node_modules/typescript/bin/tsc'),
    '-p',
    join(root, 'tsconfig.build.json')
  ], { stdio: 'inherit' })
  const [code] = await once(tsc, 'exit') as [number | null]
  if (code !== 0) throw new Error('the declarations could not be made')
  // tsc leaves the extensions of the sources in declarations
  for (const entry of await readdir(join(dist, 'types'), { recursive: true, withFileTypes: true })) {
    if (!entry.isFile()) continue
    const path = join(entry.parentPath, entry.name)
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
    cp(join(level.folder, 'prebuilds'), join(dist, 'prebuilds'), { recursive: true }),
    build({
      ...forNode,
      entryPoints: { ...doors, node: 'node/index.ts', ...programs(peers) },
      chunkNames: 'chunks/node/[name]-[hash]'
    }),
    // `ctl` is run by hand and in loops. Built alone it has fewer files, and starts sooner.
    build({ ...forNode, entryPoints: programs([ctl]), chunkNames: 'chunks/ctl/[name]-[hash]' }),
    // The portable doors once more, for bundlers of pages.
    build({
      ...common,
      entryPoints: Object.fromEntries(Object.entries(doors).map(([name, path]) => [`browser/${name}`, path])),
      chunkNames: 'chunks/browser/[name]-[hash]',
      platform: 'browser'
    }),
    buildWebDoor(),
    buildForBrowsers({ configFile: join(root, 'vite.config.ts'), logLevel: 'warn', plugins: [bundledForBrowsers] })
  ])
  for (const name of [...peers, ctl]) await chmod(join(dist, 'bin', `${name}.js`), 0o755)
  await writeFile(lastBuilt, await notice(bundledModules))
}

if (!process.argv.includes('--if-changed') || !await isPackageCurrent()) await buildPackage()
