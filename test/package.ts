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
import { mkdtemp, readdir, readFile, rm } from 'node:fs/promises'
import { isBuiltin } from 'node:module'
import { tmpdir } from 'node:os'
import { basename, delimiter, dirname, join } from 'node:path'
import { chromium } from 'playwright'
import { publint } from 'publint'
import { formatMessage } from 'publint/utils'
import { needBrowser } from './browser.ts'
import { buildHeliaApp, checkHeliaModules, runHeliaApp } from './helia-app.ts'
import { joinLinkOf } from './join-link.ts'
import { nodeProgram, oldestVersion } from './node-builds.ts'
import { checkContents } from './package-contents.ts'
import { checkDeclarations } from './package-declarations.ts'
import {
  checkInstallation,
  command,
  gitUrl,
  install,
  installAsDocumented,
  manifestOf,
  pack,
  packageOf,
  programs,
  refuseGlobalFromGit
} from './packed.ts'
import { createPeerProcess } from './processes.ts'
import { smokeTest } from './smoke.ts'

const root = join(import.meta.dirname, '..')
const folder = await mkdtemp(join(tmpdir(), 'pinswarm-package-'))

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
    'dist/age.js',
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
  const loose = await untested(consumer)
  if (loose.length > 0) {
    throw new Error(`imported packages that are neither bundled nor pinned to an exact version: ${loose.join(', ')}`)
  }
  const oldest = await nodeProgram(oldestVersion)
  for (const node of [process.execPath, oldest]) checkInstallation(consumer, node)
  await checkContents(consumer)
  await checkDeclarations(consumer)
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
