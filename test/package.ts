/**
 * npm run check:package: checks the package as it would be published.
 *
 * - publint and arethetypeswrong report no problems.
 * - Type declarations import only dependencies. The code imports only multiformats and packages with exact versions.
 * - An application gets one copy of each class, can tree-shake, and has source maps and a valid SBOM.
 * - All programs start and all entry points can be imported.
 * - A consumer project type-checks for Node and for bundlers.
 * - The Helia examples of the library guide and its reference work as a Vite app.
 * - The smoke test passes for this clone, and for the README's global installation.
 *
 * The installed programs and entry points also run on the oldest supported Node.js.
 *
 * With `--from-git`, checks the installations from a git URL instead. Each of them builds the package again.
 */
import { spawnSync } from 'node:child_process'
import { mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { isBuiltin } from 'node:module'
import { tmpdir } from 'node:os'
import { basename, delimiter, dirname, join, normalize } from 'node:path'
import { chromium } from 'playwright'
import { publint } from 'publint'
import { formatMessage } from 'publint/utils'
import { needBrowser } from './browser.ts'
import { buildHeliaApp, checkHeliaModules, runHeliaApp } from './helia-app.ts'
import { joinLinkOf } from './join-link.ts'
import { oldestNode } from './oldest-node.ts'
import { checkContents } from './package-contents.ts'
import {
  checkInstallation,
  command,
  gitUrl,
  install,
  installAsDocumented,
  pack,
  programs,
  refuseGlobalFromGit
} from './packed.ts'
import { createPeerProcess } from './processes.ts'
import { smokeTest } from './smoke.ts'

const root = join(import.meta.dirname, '..')
const folder = await mkdtemp(join(tmpdir(), 'pinswarm-package-'))

const consumerSource = `
import { createReadStream } from 'node:fs'
import { Readable } from 'node:stream'
import { createNodePeer } from 'pinswarm/node'
import type { NodePeer } from 'pinswarm/node'
import { ClusterClient } from 'pinswarm/client'
import { createWebPeer } from 'pinswarm/web'
import * as core from 'pinswarm'

type IsAny<T> = 0 extends 1 & T ? true : false
export const known: { node: IsAny<typeof createNodePeer>, peer: IsAny<NodePeer>, client: IsAny<ClusterClient>, web: IsAny<Awaited<ReturnType<typeof createWebPeer>>>, core: IsAny<typeof core> } =
  { node: false, peer: false, client: false, web: false, core: false }

export async function names (client: ClusterClient): Promise<string[]> {
  const found: string[] = []
  for await (const pin of client.pins()) found.push(pin.name + String(pin.cid))
  return found
}
export async function streams (client: ClusterClient, peer: NodePeer, response: Response): Promise<void> {
  const file = createReadStream('a')
  for (const content of [file, Readable.toWeb(file), response.body, process.stdin, client.cat('cid')]) {
    for (const target of [client, peer, await createWebPeer()]) {
      target.add(content)
      target.add([{ kind: 'file', path: 'a', content }])
      await target.names.publish('a', content)
      await target.names.update('a', () => content)
    }
    await peer.put(content)
  }
  // @ts-expect-error a stream of numbers is no content
  await peer.put(new ReadableStream<number>())
}
export const start = async (path: string): Promise<NodePeer> => await createNodePeer({ folder: path })
// @ts-expect-error the folder is a path
export const wrong = createNodePeer({ folder: 7 })
`

const packageOf = (specifier: string): string =>
  specifier.split('/').slice(0, specifier.startsWith('@') ? 2 : 1).join('/')

interface Installed {
  readonly dependencies: Readonly<Record<string, string>>
  readonly optionalDependencies: Readonly<Record<string, string>>
  readonly exports: Readonly<Record<string, { readonly types?: string }>>
}
const manifestOf = async (installed: string): Promise<Installed> =>
  JSON.parse(await readFile(join(installed, 'package.json'), 'utf8')) as Installed

/**
 * Returns the imported packages that are not pinned to an exact version. multiformats is exempt: only with a version
 * range does npm share it with the application.
 */
async function untested (consumer: string): Promise<readonly string[]> {
  const installed = join(consumer, 'node_modules/pinswarm')
  const { dependencies, optionalDependencies } = await manifestOf(installed)
  const imported = new Set<string>()
  for (const entry of await readdir(join(installed, 'dist'), { recursive: true, withFileTypes: true })) {
    if (!entry.isFile() || !entry.name.endsWith('.js')) continue
    const text = await readFile(join(entry.parentPath, entry.name), 'utf8')
    for (const [, from = ''] of text.matchAll(/^(?:import|export)\b[^'"\n]*["']([^."'][^"']*)["'];?$/gm)) {
      if (!isBuiltin(from)) imported.add(packageOf(from))
    }
  }
  if (!imported.delete('multiformats')) throw new Error('failed to find the imports in the built code')
  return [...imported].filter((name) => !/^\d/.test({ ...dependencies, ...optionalDependencies }[name] ?? ''))
}

/**
 * Returns the packages that the public type declarations import, directly or indirectly, but that are missing from
 * `dependencies`.
 */
async function missingTypes (consumer: string): Promise<readonly string[]> {
  const installed = join(consumer, 'node_modules/pinswarm')
  const { dependencies, exports } = await manifestOf(installed)
  const reached = Object.values(exports).flatMap(({ types }) => types ?? [])
  const missing = new Set<string>()
  for (const file of reached) {
    // The examples in comments have imports too.
    const text = (await readFile(join(installed, file), 'utf8')).replaceAll(/\/\*\*[^]*?\*\//g, '')
    for (const [, from = ''] of text.matchAll(/(?:from |import\()['"]([^'"]+)/g)) {
      const own = from.startsWith('.') ? normalize(join(dirname(file), from.replace(/\.js$/, '.d.ts'))) : undefined
      const name = packageOf(from)
      if (own === undefined && !from.startsWith('node:') && !Object.hasOwn(dependencies, name)) {
        missing.add(`${name}, in ${file}`)
      }
      if (own !== undefined && !reached.includes(own)) reached.push(own)
    }
  }
  if (reached.length < 20) throw new Error('failed to find the type declarations of the entry points')
  return [...missing]
}

async function typeCheck (consumer: string, module: 'nodenext' | 'preserve'): Promise<void> {
  await writeFile(join(consumer, 'use.ts'), consumerSource)
  await writeFile(
    join(consumer, 'tsconfig.json'),
    JSON.stringify({
      compilerOptions: {
        module,
        target: 'es2024',
        strict: true,
        noEmit: true,
        skipLibCheck: true,
        types: ['node'],
        typeRoots: [join(root, 'node_modules/@types')],
        lib: ['ES2024', 'DOM', 'DOM.Iterable', 'ESNext.Disposable']
      },
      files: ['use.ts']
    })
  )
  const tsc = [join(root, 'node_modules/typescript/bin/tsc'), '-p', 'tsconfig.json']
  command(process.execPath, tsc, consumer)
  // Check the declarations themselves too, but ignore the errors in those of other packages.
  const { status, stdout, stderr } = spawnSync(process.execPath, [...tsc, '--skipLibCheck', 'false'], {
    cwd: consumer,
    encoding: 'utf8'
  })
  if (status !== 0 && !/ error TS\d+:/.test(stdout)) throw new Error(`tsc failed without a result: ${stdout}${stderr}`)
  const errors = stdout.split('\n').filter((line) => line.startsWith('node_modules/pinswarm/dist/'))
  if (errors.length > 0) throw new Error(`the type declarations have errors:\n${errors.join('\n')}`)
}

/** Runs the Helia example against a daemon from the same installation. */
async function checkHeliaApp (consumer: string): Promise<void> {
  const app = await buildHeliaApp(consumer)
  const program = join(consumer, 'node_modules/pinswarm/dist/bin/ipfs-cluster-service.js')
  const secret = 'ab'.repeat(32)
  const peer = await createPeerProcess({ name: 'server', secret, ipfs: 'helia', program })
  const browser = await chromium.launch({ executablePath: needBrowser({ prefersShell: true }), args: ['--no-sandbox'] })
  try {
    await peer.start()
    const link = await joinLinkOf([peer])
    await runHeliaApp(browser, app, link)
    await checkHeliaModules(browser, app, link)
  } finally {
    await browser.close()
    await peer.stop()
    await peer.remove()
  }
}

const prefix = join(folder, 'global')
const withPrefix = { PATH: `${join(prefix, 'bin')}${delimiter}${process.env['PATH']}` }

async function checkFromGit (): Promise<void> {
  refuseGlobalFromGit(prefix)
  await installAsDocumented('docs/setup.md', prefix, folder)
  await smokeTest('pinswarm', folder, withPrefix)
  await smokeTest('npx --no -- pinswarm', await install(folder, gitUrl, { flags: ['--prefer-offline'] }))
  process.stdout.write('The smoke test passed for a global and a local installation from git\n')
}

async function checkTarball (): Promise<void> {
  const { tarball, files } = pack(folder)
  for (const wanted of [
    'README.md',
    'CHANGELOG.md',
    'LICENSE-MIT',
    'LICENSE-APACHE',
    'dist/LICENSES.txt',
    'dist/web.js',
    'dist/media-worker.js',
    'docs/raft.md',
    'docs/upgrade.md',
    'docs/reference/recovery.md',
    'docs/ipfs-cluster.service',
    ...['pinswarm', ...programs].map((name) => `dist/bin/${name}.js`)
  ]) if (!files.includes(wanted)) throw new Error(`${wanted} is not in the package`)
  const strays = files.filter((path) =>
    !/^(?:dist\/|docs\/.+\.(?:md|service)$|[^/]+$)/.test(path) || /\.test\.|\.env|\.log$/.test(path)
  )
  if (strays.length > 0) throw new Error(`unexpected files in the package: ${strays.join(', ')}`)

  const { messages } = await publint({ strict: true, pack: { tarball: (await readFile(tarball)).buffer } })
  const manifest = JSON.parse(await readFile(join(root, 'package.json'), 'utf8')) as Record<string, unknown>
  if (messages.length > 0) {
    throw new Error(`publint: ${messages.map((message) => formatMessage(message, manifest)).join('\n')}`)
  }
  // The package is ESM only: it supports neither CommonJS nor Node before 12.
  process.stdout.write(
    command(process.execPath, [
      join(root, 'node_modules/@arethetypeswrong/cli/dist/index.js'),
      tarball,
      '--profile',
      'esm-only',
      '--no-emoji',
      '--no-color'
    ], root)
  )

  const consumer = await install(folder, tarball)
  const missing = await missingTypes(consumer)
  if (missing.length > 0) throw new Error(`declarations need packages that are not installed: ${missing.join('; ')}`)
  const loose = await untested(consumer)
  if (loose.length > 0) {
    throw new Error(`imported packages that are neither bundled nor pinned to an exact version: ${loose.join(', ')}`)
  }
  const oldest = oldestNode()
  for (const node of [process.execPath, oldest]) checkInstallation(consumer, node)
  await checkContents(consumer)
  for (const module of ['nodenext', 'preserve'] as const) await typeCheck(consumer, module)
  await checkHeliaApp(consumer)
  await smokeTest('npm start --', root)
  await installAsDocumented('README.md', prefix, root)
  // That command leaves a copy of the tarball in the clone.
  await rm(join(root, basename(tarball)))
  await smokeTest('pinswarm', folder, withPrefix)
  await smokeTest('pinswarm', folder, { PATH: `${dirname(oldest)}${delimiter}${withPrefix.PATH}` })
  process.stdout.write(
    `${files.length} files; publint, arethetypeswrong, programs, entry points, types and the Helia app passed; the smoke test passed for this clone and the README's installation, which also ran on the oldest supported Node.js\n`
  )
}

try {
  await (process.argv.includes('--from-git') ? checkFromGit() : checkTarball())
} finally {
  await rm(folder, { recursive: true, force: true })
}
