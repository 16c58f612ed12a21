/**
 * Defines the substitutions that the build makes in dependencies, which are the only differences between the bundled
 * and the published packages. Each one affects a whole module or file, and is noted in the software bill of materials
 * (SBOM). No build step changes the body of a function.
 */
import type { Plugin } from 'esbuild'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { Plugin as VitePlugin } from 'vite'
import { locateModule } from './packages.ts'

/** Describes how a bundled package differs from the published one, by package name. */
export const substitutionNotes: Readonly<Record<string, string>> = {
  helia: 'Bundled without @helia/bitswap, @helia/http and @helia/libp2p. '
    + 'Only createHelia uses them, and pinswarm calls only createHeliaLight.',
  'classic-level': 'The module binding.js is replaced by one that loads the same binaries from dist/prebuilds.',
  '@achingbrain/ssdp': 'The package.json that dist/src/ssdp.js requires at run time is inlined.'
}

const name = 'substitutions'

/**
 * A stub that replaces Helia's network modules. Helia's only entry point imports them, so they would otherwise be
 * bundled, along with AutoTLS.
 */
const heliaNetwork = {
  modules: /^@helia\/(?:bitswap|http|libp2p)$/,
  contents: 'export let withBitswap, withHTTP, withLibp2p'
}
export const levelFolder = join(import.meta.dirname, '../../node_modules/classic-level')
/** The module that reads its package.json at run time. esbuild matches `path` against native paths. */
export const ssdp = {
  name: '@achingbrain/ssdp',
  path: /[\\/]@achingbrain[\\/]ssdp[\\/]dist[\\/]src[\\/]ssdp\.js$/,
  manifest: "req('../../package.json')"
}

/** Throws if the modules of a bundle include a package that needs a substitution, but is not in `substituted`. */
function requireSubstitutions (modules: Iterable<string>, substituted: ReadonlySet<string>): void {
  const bundled = new Set([...modules].map((path) => locateModule(path)?.name))
  const missed = Object.keys(substitutionNotes).filter((each) => bundled.has(each) && !substituted.has(each))
  if (missed.length > 0) {
    throw new Error(`the substitution in ${missed.join(' and ')} matched nothing. Update node/build/substitutions.ts`)
  }
}

/** Makes the substitutions for Node.js, and fails the build if one matches nothing. */
export const substitutionsForNode: Plugin = {
  name,
  setup: (builder) => {
    const substituted = new Set<string>()
    builder.initialOptions.metafile = true
    builder.onResolve({ filter: heliaNetwork.modules }, () => {
      substituted.add('helia')
      return { path: name, namespace: name }
    })
    builder.onLoad({ filter: /./, namespace: name }, () => ({ contents: heliaNetwork.contents }))
    builder.onResolve({ filter: /^\.\/binding$/ }, ({ importer }) => {
      if (locateModule(importer)?.name !== 'classic-level') return undefined
      substituted.add('classic-level')
      return { path: join(import.meta.dirname, 'level-binding.cjs') }
    })
    builder.onLoad({ filter: ssdp.path }, async ({ path }) => {
      const [code, manifest] = await Promise.all([
        readFile(path, 'utf8'),
        readFile(join(path, '../../../package.json'), 'utf8')
      ])
      if (code.includes(ssdp.manifest)) substituted.add(ssdp.name)
      return { contents: code.replace(ssdp.manifest, () => `(${manifest})`) }
    })
    builder.onEnd(({ metafile }) => requireSubstitutions(Object.keys(metafile?.inputs ?? {}), substituted))
  }
}

const stubId = `\0${name}`

/** Makes the substitutions for browsers, and fails the build if one matches nothing. */
export const substitutionsForBrowsers: VitePlugin = {
  name,
  enforce: 'pre',
  resolveId: (source) => heliaNetwork.modules.test(source) ? stubId : null,
  load: (id) => id === stubId ? heliaNetwork.contents : null,
  generateBundle () {
    const modules = [...this.getModuleIds()]
    requireSubstitutions(modules, new Set(modules.includes(stubId) ? ['helia'] : []))
  }
}
