/**
 * Defines the substitutions that the build makes in dependencies, which are the only differences between the bundled
 * and the published packages. Each one affects a whole module or file, and is noted in the software bill of materials
 * (SBOM). No build step changes the body of a function.
 */
import type { Plugin } from 'esbuild'
import { readFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import type { Plugin as VitePlugin } from 'vite'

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
const ssdp = { path: /\/@achingbrain\/ssdp\/dist\/src\/ssdp\.js$/, manifest: "req('../../package.json')" }

export const substitutionsForNode: Plugin = {
  name,
  setup: (builder) => {
    builder.onResolve({ filter: heliaNetwork.modules }, () => ({ path: name, namespace: name }))
    builder.onLoad({ filter: /./, namespace: name }, () => ({ contents: heliaNetwork.contents }))
    builder.onResolve(
      { filter: /^\.\/binding$/ },
      ({ importer }) =>
        dirname(importer) === levelFolder ? { path: join(import.meta.dirname, 'level-binding.cjs') } : undefined
    )
    builder.onLoad({ filter: ssdp.path }, async ({ path }) => {
      const [code, manifest] = await Promise.all([
        readFile(path, 'utf8'),
        readFile(join(path, '../../../package.json'), 'utf8')
      ])
      if (!code.includes(ssdp.manifest)) throw new Error(`${path} has changed: cannot inline its package.json`)
      return { contents: code.replace(ssdp.manifest, () => `(${manifest})`) }
    })
  }
}

export const substitutionsForBrowsers: VitePlugin = {
  name,
  enforce: 'pre',
  resolveId: (source) => heliaNetwork.modules.test(source) ? `\0${name}` : null,
  load: (id) => id === `\0${name}` ? heliaNetwork.contents : null
}
