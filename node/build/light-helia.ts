/**
 * Leaves Helia's network stack, with AutoTLS, out of the package. The only entry point of `helia` imports that stack
 * for `createHelia`, but pinswarm uses only `createHeliaLight`.
 */
import type { Plugin } from 'esbuild'
import type { Plugin as VitePlugin } from 'vite'

const name = 'light-helia'
const networkStack = /^@helia\/(?:bitswap|http|libp2p)$/
const contents = 'export let withBitswap, withHTTP, withLibp2p'

export const lightHelia: Plugin = {
  name,
  setup: (builder) => {
    builder.onResolve({ filter: networkStack }, () => ({ path: name, namespace: name }))
    builder.onLoad({ filter: /./, namespace: name }, () => ({ contents }))
  }
}

export const lightHeliaForBrowsers: VitePlugin = {
  name,
  enforce: 'pre',
  resolveId: (source) => networkStack.test(source) ? `\0${name}` : null,
  load: (id) => id === `\0${name}` ? contents : null
}
