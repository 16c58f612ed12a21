/** Two customers who keep an encrypted folder with an upload token: one with the commands, and one with a web page. */
import { once } from 'node:events'
import { mkdir, mkdtemp, readFile, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import type { Browser, Page } from 'playwright'
import { encryptingPage } from '../../e2e/support/encrypting-page.ts'
import { Daemon } from '../daemon.ts'
import type { Host } from '../host.ts'
import type { Internet } from '../internet.ts'
import { launchBrowser } from '../tab.ts'

/** The text of each file, by its path. */
export type Files = Readonly<Record<string, string>>

export interface Access {
  /** The IP address of the server. */
  readonly ip: string
  readonly token: string
}

export interface Customer {
  readonly owner: string
  /** The private key. */
  readonly identity: string
  /** Publishes the folder for the first time, and waits until it is safe. */
  readonly publish: (files: Files) => Promise<void>
  /** Publishes new content for some of its files, and waits until it is safe. */
  readonly change: (files: Files) => Promise<void>
  /** Downloads and decrypts files of the current version. */
  readonly read: (paths: readonly string[]) => Promise<Files>
  /** Returns the bytes that the customer's account shows as used. */
  readonly usedBytes: () => Promise<number>
}

export const nameOf = (owner: string): string => `users/${owner}/documents`

export async function commandCustomer (internet: Internet, host: Host, { ip, token }: Access): Promise<Customer> {
  const user = new Daemon(internet, host, { CLUSTER_CREDENTIALS: token })
  const home = dirname(user.folder)
  const [name, folder, keyFile] = [nameOf(host.name), join(home, 'documents'), join(home, 'key.txt')]
  const pinswarm = async (...args: readonly string[]): Promise<string> =>
    await user.run(['pinswarm', '--force-http', '--host', `/ip4/${ip}/tcp/9094`, ...args])
  async function publish (files: Files, ...flags: readonly string[]): Promise<void> {
    for (const [path, text] of Object.entries(files)) {
      await mkdir(dirname(join(folder, path)), { recursive: true })
      await writeFile(join(folder, path), text)
    }
    await pinswarm('publish', '--name', name, '--wait', ...flags, folder)
  }
  await mkdir(home)
  const [recipient = ''] = /age1\w+/.exec(await user.run(['pinswarm', 'keygen', keyFile])) ?? []
  return {
    owner: host.name,
    identity: /AGE-SECRET-KEY-\w+/.exec(await readFile(keyFile, 'utf8'))?.[0] ?? '',
    publish: async (files) => await publish(files, '--encrypt-to', recipient),
    // The folder remembers its recipients.
    change: publish,
    read: async (paths) => {
      const copy = join(home, 'copy')
      await pinswarm('get', '--identity', keyFile, '--output', copy, name)
      const read = async (path: string) => [path, await readFile(join(copy, path), 'utf8')] as const
      return Object.fromEntries(await Promise.all(paths.map(read)))
    },
    usedBytes: async () => (JSON.parse(await pinswarm('--enc', 'json', 'account')) as { bytes: number }).bytes
  }
}

export interface App {
  readonly origin: string
  readonly browser: Browser
  readonly page: Page
}

/** Opens a page in Chromium on the host. It is served on that host's loopback address, which is a secure context. */
export async function openApp (internet: Internet, host: Host): Promise<App> {
  const folder = await encryptingPage(await mkdtemp(join(internet.folder, 'app-')))
  const module = JSON.stringify(import.meta.resolve('../../e2e/support/static-site.ts'))
  const script = `console.log((await (await import(${module})).serveFolder(process.argv[1])).url)`
  const server = host.spawn([process.execPath, '--input-type=module', '--eval', script, folder])
  const [[url], browser] = await Promise.all([once(server.stdout, 'data'), launchBrowser(internet, host)])
  const { origin } = new URL(String(url))
  const page = await browser.newPage()
  const failures: string[] = []
  page.on('requestfailed', (request) => failures.push(`${request.url()}: ${request.failure()?.errorText}`))
  page.on('pageerror', ({ message }) => failures.push(message))
  await page.goto(origin)
  if (!await page.evaluate(() => 'app' in globalThis)) throw new Error(`the page did not load: ${failures.join(', ')}`)
  return { origin, browser, page }
}

export async function browserCustomer ({ page }: App, owner: string, { ip, token }: Access): Promise<Customer> {
  const session = await page.evaluateHandle(async ({ url, name, ...credentials }) => {
    const { identity, recipient } = await app.generateKey()
    const [encryption, decryption] = [await app.encryptionTo([recipient]), await app.decryptionWith([identity])]
    const entriesOf = (files: Files) =>
      Object.entries(files).map(([path, text]) => ({ kind: 'file', path, content: new Blob([text]) } as const))
    const sealed = { encryption, nameCipher: await app.createNameCipher(encryption) }
    return { client: new app.ClusterClient({ url, credentials }), name, identity, sealed, decryption, entriesOf }
  }, { url: `http://${ip}:9094`, token, name: nameOf(owner) })
  return {
    owner,
    identity: await session.evaluate(({ identity }) => identity),
    publish: async (files) => {
      await session.evaluate(async ({ client, name, sealed, entriesOf }, given) => {
        const { version } = await client.names.publish(name, entriesOf(given), sealed)
        await client.account.waitUntilSafe(version)
      }, files)
    },
    change: async (files) => {
      await session.evaluate(async ({ client, name, sealed, entriesOf }, given) => {
        const edit = { kind: 'edit', entries: entriesOf(given) } as const
        await client.account.waitUntilSafe((await client.names.update(name, () => edit, sealed)).version)
      }, files)
    },
    read: async (paths) =>
      await session.evaluate(async ({ client: { names }, name, decryption }, wanted) => {
        const state = await names.get(name)
        if (state?.current.nameKey === undefined) throw new Error(`${name} does not exist, or shows its file names`)
        const nameCipher = await app.openNameCipher(state.current.nameKey, decryption)
        const read = async (path: string) =>
          [path, await (await names.read(state.current, { path, decryption, nameCipher })).text()] as const
        return Object.fromEntries(await Promise.all(wanted.map(read)))
      }, paths),
    usedBytes: async () => await session.evaluate(async ({ client }) => (await client.account.get()).bytes)
  }
}
