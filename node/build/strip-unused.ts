/**
 * Removes library code that pinswarm never runs from browser builds. A bundler cannot find this code by itself, because
 * it is a method, or depends on an option. An application's own copies of these libraries are not affected.
 */
import type { ESTree, Plugin } from 'vite'
import { parseSync, Visitor } from 'vite'
import { blank } from './blank.ts'

/** The functions and methods that are never called, by module. Check the reasons when you upgrade one of the packages. */
const unused: Readonly<Record<string, readonly string[]>> = {
  // src/adder/unixfs-import.ts imports only files, and passes its own version of each of these steps.
  'ipfs-unixfs-importer/dist/src/tree-builder.js': ['defaultTreeBuilder'],
  'ipfs-unixfs-importer/dist/src/dag-builder/buffer-importer.js': ['defaultBufferImporter'],
  'ipfs-unixfs-importer/dist/src/dag-builder/dir.js': ['defaultDirBuilder'],
  'ipfs-unixfs-importer/dist/src/dag-builder/validate-chunks.js': ['defaultChunkValidator'],
  'ipfs-unixfs-importer/dist/src/layout/balanced.js': ['balanced'],
  // gossipsub has metrics only with the option `metricsRegister`, which pinswarm never sets.
  '@libp2p/gossipsub/dist/src/metrics.js': ['getMetrics'],
  '@libp2p/gossipsub/dist/src/gossipsub.js': ['onScrapeMetrics'],
  // src/transport/libp2p/pubsub.ts sets no score parameters for topics.
  '@libp2p/gossipsub/dist/src/score/peer-score-params.js': ['validateTopicScoreParams'],
  // gossipsub, the only user of this queue, appends at one end and removes at the other.
  'denque/index.js': ['remove', 'removeOne', 'splice', 'unshift', 'pop'],
  // The type `LruMap` does not have these methods.
  'tiny-lru/dist/tiny-lru.js': ['setWithEvicted', 'sizeByTTL', 'keysByTTL', 'valuesByTTL', 'cleanup'],
  // src/ipfs/helia/node.ts replaces Helia's pins, its garbage collector, and the layer that locks its blockstore.
  'helia/dist/src/pins.js': ['add', 'rm', 'ls', 'get', 'setMetadata'],
  'helia/dist/src/helia.js': ['gc'],
  'helia/dist/src/block-storage.js': ['put', 'putMany', 'get', 'getMany', 'delete', 'deleteMany', 'has', 'getAll']
}

/** Replaces the body of a function with a `throw`, so that a wrong entry in the list cannot go unnoticed. */
function withoutBody (code: string, { start, end }: ESTree.Span): string {
  const statement = "throw Error('not bundled')"
  const spaces = ' '.repeat(statement.length)
  const body = blank(code, start + 1, end - 1).slice(start, end)
  return body.includes(spaces) ? code.slice(0, start) + body.replace(spaces, statement) + code.slice(end) : code
}

function withoutUnused (path: string, source: string): string | undefined {
  const missing = new Set(unused[path.split('/node_modules/').at(-1) ?? ''])
  // protons generates a second, streaming decoder for each protobuf message. None of the libraries uses it.
  const hasStreamDecoders = /^import \{.*\bstreamMessage\b.*\} from 'protons-runtime'/m.test(source)
  // pinswarm passes no metrics registry to gossipsub or libp2p.
  const hasMetrics = /\/(?:gossipsub|libp2p\/dist\/src\/connection-manager\/index)\.js$/.test(path)
  if (missing.size === 0 && !hasStreamDecoders && !hasMetrics) return undefined
  let code = source
  const strip = (name: ESTree.Node | null, { body }: ESTree.Function | ESTree.ArrowFunctionExpression): void => {
    if (name?.type === 'Identifier' && body?.type === 'BlockStatement' && missing.delete(name.name)) {
      code = withoutBody(code, body)
    }
  }
  new Visitor({
    FunctionDeclaration: (node) => strip(node.id, node),
    FunctionExpression: (node) => strip(node.id, node),
    VariableDeclarator: ({ id, init }) => {
      if (init?.type === 'ArrowFunctionExpression') strip(id, init)
    },
    MethodDefinition: ({ key, value }) => strip(key, value),
    CallExpression: ({ callee, arguments: [, , decoder] }) => {
      if (!hasStreamDecoders || callee.type !== 'Identifier' || callee.name !== 'message') return
      if (decoder?.type === 'FunctionExpression' && decoder.generator) code = blank(code, decoder.start, decoder.end)
    },
    ExpressionStatement: ({ start, end }) => {
      const text = source.slice(start, end)
      const isUnused = hasStreamDecoders
        ? /^\w+\.stream = stream;$/.test(text)
        : hasMetrics && /^this\.metrics\?\.[^]*\);$/.test(text)
      // The semicolon stays, because the statement may be the body of an `if`.
      if (isUnused) code = blank(code, start, end - 1)
    }
  }).visit(parseSync(path, source).program)
  if (missing.size > 0) throw new Error(`${path} no longer has ${[...missing].join(', ')}. Update strip-unused.ts`)
  return code
}

export const stripUnused: Plugin = {
  name: 'strip-unused',
  enforce: 'pre',
  transform: {
    filter: { id: /\/node_modules\/.*\.js$/ },
    handler: (source, id) => {
      const code = withoutUnused(id, source)
      return code === undefined ? null : { code, map: null }
    }
  }
}
