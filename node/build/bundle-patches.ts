/**
 * Reduces bundle size: includes each package version once, even if npm installed several copies, and removes unused
 * library code.
 */
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { Plugin } from 'vite'

/** Splits a path at the innermost `node_modules` into package folder, package name and remainder. */
const located = /^(.*\/node_modules\/((?:@[^/]+\/)?[^/]+))(\/.*)$/

/**
 * The peer scoring methods that gossipsub calls. The build replaces them with stubs, because every score is 0: all
 * score weights are zero, as in the Go implementation.
 */
export const scoreCalls: readonly string[] = [
  'start',
  'stop',
  'dumpPeerScoreStats',
  'messageFirstSeenTimestampMs',
  'addPenalty',
  'addPeer',
  'addIP',
  'removePeer',
  'graft',
  'prune',
  'validateMessage',
  'deliverMessage',
  'rejectInvalidMessage',
  'rejectMessage',
  'duplicateMessage'
]

/**
 * Stubs for unused gossipsub code: metrics (5 kB gzipped), scoring (3 kB) and score parameter validation (1 kB). In
 * each file, the code from `begin` to the end is replaced with `instead`.
 */
const stubs = [
  {
    file: '/@libp2p/gossipsub/dist/src/score/peer-score.js',
    begin: 'import ',
    instead: `export class PeerScore { score () { return 0 } }
for (const name of ${JSON.stringify(scoreCalls)}) PeerScore.prototype[name] = () => {}`
  },
  {
    file: '/@libp2p/gossipsub/dist/src/metrics.js',
    begin: 'export function getMetrics(',
    instead: 'export const getMetrics = () => null'
  },
  {
    file: '/@libp2p/gossipsub/dist/src/score/scoreMetrics.js',
    begin: 'export function computeAllPeersScoreWeights(',
    instead: 'export const computeAllPeersScoreWeights = () => null'
  },
  {
    file: '/@libp2p/gossipsub/dist/src/score/peer-score-params.js',
    begin: 'export function validatePeerScoreParams(',
    instead: 'export const validatePeerScoreParams = () => {}'
  }
]

/** Only `addAll` of @helia/unixfs is used. Removing the other commands saves 8 kB gzipped. */
const unixfs = {
  file: '/@helia/unixfs/dist/src/unixfs.js',
  unused: /^\.\/commands\/(cat|chmod|cp|ls|mkdir|rm|stat|touch)\.js$/
}
/** The importer's tree builder is left out of the bundle, because pinswarm builds directories itself. */
const fileImporter = { file: '/ipfs-unixfs-importer/dist/src/index.js', unused: './tree-builder.js' }
const omitted = '\0left-out:'

/**
 * The part of the `idb` package that the build removes: its shortcut methods and iterators. pinswarm does not need
 * them, because it uses IndexedDB directly once the database is open.
 */
const idbExtras = { file: '/idb/build/index.js', begin: 'const readMethods = ', end: 'export {' }
/** Browser replacement for @ipld/dag-json. */
const dagJson = { name: '@ipld/dag-json', instead: join(import.meta.dirname, '../../web/ipfs/dag-json.ts') }

/** Packages that have no side effects but do not declare it. Marking them enables tree shaking. */
const pure: ReadonlySet<string> = new Set(['@dnsquery/dns-packet', '@leichtgewicht/ip-codec', 'utf8-codec'])

/** Matches a compiled TypeScript enum or namespace, which bundlers keep even if it is unused. */
const namespaces = /^export (?:var|let) (\w+);\n\(function \(\1\) \{\n([\s\S]*?)\n\}\)\(\1 \|\| \(\1 = \{\}\)\);$/gm

/**
 * Rewrites enums and namespaces as pure calls, so that the bundler can drop them if they are unused. An enum or
 * namespace that is declared more than once is left unchanged.
 */
const markPure = (code: string): string =>
  code.replaceAll(
    namespaces,
    (whole, name: string, body: string) =>
      code.split(`(${name} || (${name} = {}))`).length > 2
        ? whole
        : `export var ${name} = /* @__PURE__ */ (function (${name}) {\n${body}\nreturn ${name};\n})({});`
  )

/** Matches the streaming decoders in libp2p's protobuf code. They are unused, and removing them saves 4 kB gzipped. */
const fieldReaders = /^( +)\}, function\* \(reader, length, prefix, opts = \{\}\) \{\n[\s\S]*?\n\1\}\);/gm

/** Matches libp2p's trace-level log statements. No option of pinswarm enables that log level. */
const traceLogs = /^ +(?:\w+\.)*log\??\.trace\(.*\);$/gm

export function shrinkBundle (): Plugin {
  const versions = new Map<string, Promise<string>>()
  /** Maps `name@version` to the folder of the one copy that is bundled. */
  const chosen = new Map<string, string>()
  const versionOf = async (folder: string): Promise<string> => {
    const known = versions.get(folder)
      ?? readFile(`${folder}/package.json`, 'utf8').then((text) =>
        (JSON.parse(text) as { readonly version: string }).version
      )
    versions.set(folder, known)
    return await known
  }
  return {
    name: 'one-copy',
    enforce: 'pre',
    async resolveId (source, importer, options) {
      if (importer?.endsWith(fileImporter.file) === true && source === fileImporter.unused) {
        return `${omitted}defaultTreeBuilder`
      }
      const [, command] = importer?.endsWith(unixfs.file) === true ? unixfs.unused.exec(source) ?? [] : []
      if (command !== undefined) return omitted + command
      if (source === dagJson.name) return dagJson.instead
      if (importer === undefined || /^[./\0]/.test(source)) return null
      const found = await this.resolve(source, importer, { ...options, skipSelf: true })
      const [, folder, name, rest] = located.exec(found?.id ?? '') ?? []
      if (found === null || folder === undefined || name === undefined || rest === undefined) return found
      const key = `${name}@${await versionOf(folder)}`
      const first = chosen.get(key) ?? folder
      chosen.set(key, first)
      return { ...found, id: first + rest, ...pure.has(name) ? { moduleSideEffects: false } : {} }
    },
    load (id) {
      if (!id.startsWith(omitted)) return null
      const name = id.slice(omitted.length)
      return `export const ${name} = function () { throw new Error('${name} is not included in this bundle') }`
    },
    transform (code, id) {
      if (id.endsWith(idbExtras.file)) {
        const [from, to] = [code.indexOf(idbExtras.begin), code.lastIndexOf(idbExtras.end)]
        if (from < 0 || to < from) throw new Error(`${id} has changed: cannot remove its unused helpers`)
        return { code: code.slice(0, from) + code.slice(to), map: null }
      }
      const end = stubs.find(({ file }) => id.endsWith(file))
      if (end === undefined) {
        const lean = /\/node_modules\/@?libp2p\//.test(id)
          ? code.replaceAll(fieldReaders, '$1});').replaceAll(traceLogs, ';')
          : code
        const changed = id.includes('/node_modules/') ? markPure(lean) : lean
        return changed === code ? null : { code: changed, map: null }
      }
      const at = code.indexOf(end.begin)
      if (at < 0) throw new Error(`${id} has changed: cannot replace its code with the stub`)
      return { code: `${code.slice(0, at)}${end.instead}\n`, map: null }
    }
  }
}
