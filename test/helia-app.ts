/** Builds the Helia examples of the docs as a Vite app outside the repository, and runs it in browsers. */
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { Browser } from 'playwright'
import { build } from 'vite'
import { serveFolder } from './e2e/support/static-site.ts'
import { command } from './packed.ts'

const root = join(import.meta.dirname, '..')

/** The file that the example writes into its directory. */
export const exampleFile = { path: 'hello.txt', text: 'Hello from Helia' } as const

/** A second page, which prints the file of the directory whose CID is in the query. */
const reader = `
import { car } from '@helia/car'
import { dagCbor } from '@helia/dag-cbor'
import type { Helia } from '@helia/interface'
import { json } from '@helia/json'
import { unixfs } from '@helia/unixfs'
import { CID } from 'multiformats/cid'
import { createWebPeer } from 'pinswarm/web'

const peer = await createWebPeer({ join: location.hash, keepEverywhere: false })
await peer.start()
const helia: Helia = await peer.helia()
let text = ''
for await (const bytes of unixfs(helia).cat(CID.parse(location.search.slice(1)), { path: '${exampleFile.path}' })) {
  text += new TextDecoder().decode(bytes)
}
const note = await json(helia).add(text)
for await (const _ of car(helia).export(await dagCbor(helia).add({ note })));
console.log('read', await json(helia).get(note))
`

/** Tests what the library guide says about other modules. `router` is the guide's example for `@helia/ipns`. */
const modulesPage = (router: string): string => `
import { createVerifiedFetch } from '@helia/verified-fetch'
// @ts-expect-error OrbitDB has no type declarations
import { createOrbitDB } from '@orbitdb/core'
import { createWebPeer } from 'pinswarm/web'

const start = async (store: string) => {
  const peer = await createWebPeer({ join: location.hash, store, keepEverywhere: false })
  await peer.start()
  await peer.connected()
  return peer
}
const withRouter = async (peer: Awaited<ReturnType<typeof start>>) => {
${router.replaceAll(/^import .*\n/gm, '')}
  return names
}
${router.match(/^import .*\n/gm)?.join('')}
const [writer, reader] = [await start('writer'), await start('reader')]
const cid = await writer.put('${exampleFile.text}')
const local = await ipns(await writer.helia()).publish('without', cid)
const isRouterNeeded = await ipns(await reader.helia()).resolve(local.publicKey).next().then(() => false, () => true)
const { publicKey } = await (await withRouter(writer)).publish('site', cid)
while (!(await reader.names.list()[Symbol.asyncIterator]().next()).value) await new Promise((resolve) => setTimeout(resolve, 100))
let resolved = ''
for await (const { value } of (await withRouter(reader)).resolve(publicKey)) resolved = String(value)
const text = await (await (await createVerifiedFetch(await reader.helia()))(\`ipfs://\${String(cid)}\`)).text()
const orbit = await createOrbitDB({ ipfs: await reader.helia() })
  .then(async (orbitdb: { open: (name: string) => Promise<unknown> }) => await orbitdb.open('notes'))
  .then(() => 'works', (error: unknown) => /libp2p|peerId/.test(String(error)) ? 'needs libp2p' : String(error))
console.log('modules', JSON.stringify({ text, isRouterNeeded, isResolved: resolved.endsWith(String(cid)) || resolved.endsWith(String(cid.toV1())), orbit }))
`

/** Installs the Helia modules into a project that has pinswarm, type-checks the app and builds it. Returns its folder. */
export async function buildHeliaApp (project: string): Promise<string> {
  const manual = await readFile(join(root, 'docs/library.md'), 'utf8')
  const [, example] = /```ts\n(import \{ unixfs \}[^]*?)```/.exec(manual) ?? []
  if (example === undefined) throw new Error('the library guide has no Helia example')
  const modules = ['unixfs', 'json', 'dag-cbor', 'car', 'interface', 'ipns@10', 'verified-fetch@8']
    .map((name) => `@helia/${name}`).concat('@orbitdb/core@4', 'events')
  command('npm', ['install', '--prefer-offline', '--no-audit', '--no-fund', '--loglevel=error', ...modules], project)

  const app = join(project, 'helia-app')
  await mkdir(app)
  const reference = await readFile(join(root, 'docs/reference/library-api.md'), 'utf8')
  const [, router = ''] = /```ts\n(import \{ ipns \}[^]*?)```/.exec(reference) ?? []
  const pages = { write: example, read: reader, modules: modulesPage(router) }
  for (const [name, code] of Object.entries(pages)) {
    await writeFile(join(app, `${name}.ts`), code)
    await writeFile(
      join(app, `${name}.html`),
      `<!doctype html><title>${name}</title><link rel="icon" href="data:,"><script type="module" src="./${name}.ts"></script>`
    )
  }
  const compilerOptions = { module: 'preserve', target: 'es2024', strict: true, noEmit: true, skipLibCheck: true }
  await writeFile(join(app, 'tsconfig.json'), JSON.stringify({ compilerOptions }))
  command(process.execPath, [join(root, 'node_modules/typescript/bin/tsc'), '-p', app], project)
  await build({
    root: app,
    configFile: false,
    logLevel: 'error',
    build: { rolldownOptions: { input: Object.keys(pages).map((name) => join(app, `${name}.html`)) } }
  })
  return join(app, 'dist')
}

/**
 * Opens a page of the app in a new browser profile, and returns the rest of the first console message that starts with
 * `prefix`. Throws if the page fails, or if it requests anything outside this machine.
 */
async function printedBy (browser: Browser, folder: string, path: string, prefix: string): Promise<string> {
  await using cleanup = new AsyncDisposableStack()
  const site = await serveFolder(folder)
  cleanup.defer(site.close)
  const context = cleanup.use(await browser.newContext())
  const { promise: failed, reject } = Promise.withResolvers<never>()
  const isOutside = ({ hostname }: URL): boolean => hostname !== '127.0.0.1'
  await context.route(isOutside, (route) => reject(new Error(`it requested ${route.request().url()}`)))
  await context.routeWebSocket(isOutside, (socket) => reject(new Error(`it connected to ${socket.url()}`)))
  const page = await context.newPage()
  page.on('pageerror', reject)
  const message = page.waitForEvent('console', {
    predicate: (each) => each.text().startsWith(prefix),
    timeout: 120_000
  })
  const [found] = await Promise.race([Promise.all([message, page.goto(`${site.url}${path}`)]), failed])
    .catch((cause: unknown) => {
      throw new Error(`the page ${path.replace(/[?#].*/, '')} failed`, { cause })
    })
  return found.text().slice(prefix.length)
}

/**
 * Runs the example in one browser profile and closes it. Then reads the file in a second profile, and returns the CID
 * of the directory. Throws if the bytes differ.
 */
export async function runHeliaApp (browser: Browser, folder: string, link: string): Promise<string> {
  const cid = await printedBy(browser, folder, `write.html#${link}`, 'pinned ')
  const text = await printedBy(browser, folder, `read.html?${cid}#${link}`, 'read ')
  if (text !== exampleFile.text) throw new Error(`the second browser read ${JSON.stringify(text)}`)
  return cid
}

/** Throws if the library guide is wrong about a module. The page publishes a name, so Go peers are not enough. */
export async function checkHeliaModules (browser: Browser, folder: string, link: string): Promise<void> {
  const modules = await printedBy(browser, folder, `modules.html#${link}`, 'modules ')
  const expected = { text: exampleFile.text, isRouterNeeded: true, isResolved: true, orbit: 'needs libp2p' }
  if (modules !== JSON.stringify(expected)) throw new Error(`the library guide is wrong about a module: ${modules}`)
}
