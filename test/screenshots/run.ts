/** Takes screenshots of the dashboard of a real cluster, and checks each page for accessibility. */
import AxeBuilder from '@axe-core/playwright'
import { once } from 'node:events'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { type Browser, chromium, type Page } from 'playwright'
import { ClusterClient } from '../../src/api/client.ts'
import type { Pin } from '../../src/model/pin/pin.ts'
import { decodeJoinLink, encodeJoinFragment } from '../../src/network/join/join-link.ts'
import { needBrowser } from '../browser.ts'
import { chromiumOptions } from '../launch-options.ts'
import type { PeerProcess } from '../processes.ts'
import { addContent, createServers, generateFiles, startServers, until } from './cluster.ts'

const usage = `Usage: node test/screenshots/run.ts [OPTIONS] [FOLDER]

Starts three servers and a tab, adds generated files and each entry of FOLDER, and writes STATE-VIEW-WIDTH-SCHEME.png for every
combination. Exits with 1 if a page has an accessibility finding or logs an error. Lists are separated by commas.

  --views LIST    overview, details, files, add, settings, invite, pin (one page per entry of FOLDER),
                  or a route such as '#/pins?q=notes' (default: all but routes)
  --states LIST   healthy, dead (default: both)
  --widths LIST   default: 1440,390
  --schemes LIST  default: light,dark
  --pins N        the number of generated files (default: 5000)
  --tab           show a peer in the browser instead of a server
  --out FOLDER    default: test-results/screenshots
  --readme        use only ordinary files, and also write the healthy overview to docs/dashboard.png
  --serve         take no screenshots: print the servers' addresses, and run until interrupted`

const { values: options, positionals: [folder] } = parseArgs({
  allowPositionals: true,
  options: {
    views: { type: 'string', default: 'overview,details,files,add,settings,invite,pin' },
    states: { type: 'string', default: 'healthy,dead' },
    widths: { type: 'string', default: '1440,390' },
    schemes: { type: 'string', default: 'light,dark' },
    pins: { type: 'string', default: '5000' },
    tab: { type: 'boolean', default: false },
    out: { type: 'string', default: 'test-results/screenshots' },
    readme: { type: 'boolean', default: false },
    serve: { type: 'boolean', default: false },
    help: { type: 'boolean', default: false }
  }
})

const generated = generateFiles(Number(options.pins), !options.readme)

interface View {
  readonly name: string
  readonly route: string
  /** The name of a button to click once the page has loaded. */
  readonly button?: string
}

const fixedViews: readonly View[] = [
  { name: 'overview', route: '#/overview' },
  { name: 'details', route: '#/overview?details=1' },
  { name: 'files', route: '#/pins' },
  { name: 'add', route: '#/add' },
  { name: 'settings', route: '#/settings' },
  { name: 'invite', route: '#/pins', button: 'Invite' }
]

const slug = (text: string): string => text.toLowerCase().match(/[a-z\d]+/g)?.join('-') ?? 'unnamed'

async function selectedViews (client: ClusterClient): Promise<readonly View[]> {
  const withoutPage = new Set(generated.toSpliced(5, 1).map(({ name }) => name))
  const pins: Pin[] = []
  for await (const pin of client.pins()) if (!withoutPage.has(pin.name)) pins.push(pin)
  return options.views.split(',').flatMap((view) => {
    if (view.startsWith('#')) return { name: slug(view), route: view }
    if (view === 'pin') {
      return pins.map(({ name, cid }) => ({ name: `pin-${slug(name)}`, route: `#/pins/${cid.toString()}` }))
    }
    const found = fixedViews.find(({ name }) => name === view)
    if (found === undefined) throw new Error(`unknown view: ${view}`)
    return found
  })
}

const print = (line: string): void => void process.stdout.write(`${line}\n`)

function report (finding: string): void {
  process.exitCode = 1
  process.stderr.write(`${finding}\n`)
}

/** Waits until no loading indicator is left, and then for images and transitions. */
async function settle (page: Page): Promise<void> {
  await page.waitForTimeout(1000)
  await page.waitForFunction(() => document.querySelector('.spinner') === null)
    .catch(() => report(`${page.url()} is still loading`))
  await page.waitForTimeout(1000)
}

async function capture (page: Page, state: string, { name, route, button }: View): Promise<void> {
  await page.evaluate((hash) => void (location.hash = hash), route)
  if (button !== undefined) await page.getByRole('button', { name: button, exact: true }).click()
  await settle(page)
  for (const width of options.widths.split(',').map(Number)) {
    for (const scheme of options.schemes.split(',')) {
      const file = `${state}-${name}-${width}-${scheme}.png`
      const height = width < 700 ? 844 : 900
      await page.emulateMedia({ colorScheme: scheme === 'dark' ? 'dark' : 'light' })
      await page.setViewportSize({ width, height })
      await page.waitForTimeout(400)
      if (options.readme && file === 'healthy-overview-1440-light.png') {
        await page.screenshot({ path: join(import.meta.dirname, '../../docs/dashboard.png') })
      }
      // The main element scrolls instead of the page, so a full-page screenshot needs a taller window.
      const hidden = await page.getByRole('main', { includeHidden: true }).evaluate((main) =>
        main.scrollHeight - main.clientHeight
      )
      await page.setViewportSize({ width, height: height + Math.min(hidden, 3000) })
      await page.screenshot({ path: join(options.out, file) })
      print(join(options.out, file))
      for (const { id, nodes } of (await new AxeBuilder({ page }).analyze()).violations) {
        report(`${file}: ${id}: ${nodes.map(({ html }) => html).join('\n')}`)
      }
    }
  }
  if (button !== undefined) await page.keyboard.press('Escape')
}

async function open (browser: Browser, server: PeerProcess, isTab: boolean): Promise<Page> {
  const page = await (await browser.newContext({ locale: 'en-US' })).newPage()
  page.setDefaultTimeout(60_000)
  page.on('pageerror', (error) => report(`${page.url()}: ${error.message}`))
  page.on('console', (message) => {
    if (message.type() === 'error') report(`${page.url()}: ${message.text()} ${message.location().url}`)
  })
  await page.goto(`${server.base}/webui/${isTab ? await joinFragment(server) : ''}`)
  if (isTab) await page.getByRole('button', { name: 'Join' }).click()
  await page.getByRole('navigation', { name: 'Main' }).waitFor()
  return page
}

async function joinFragment ({ base, env }: PeerProcess): Promise<string> {
  const { fragment } = await new ClusterClient({ url: base }).invite({ secret: false })
  const link = decodeJoinLink(fragment)
  return link === undefined ? '' : `#${encodeJoinFragment({ ...link, secret: env['CLUSTER_SECRET'] })}`
}

async function main (): Promise<void> {
  const servers = await createServers()
  const [first, fragile] = [servers[0], servers.at(-1)]
  if (first === undefined || fragile === undefined) return
  await using cleanup = new AsyncDisposableStack()
  for (const server of servers) cleanup.defer(server.remove)
  // Kills all servers at once, because an interrupted run can exit before the cleanup has finished.
  cleanup.defer(async () => void await Promise.all(servers.map(async (server) => await server.stop('SIGKILL'))))
  for (const signal of ['SIGINT', 'SIGTERM']) {
    process.once(signal, () => void cleanup.disposeAsync().finally(() => process.exit(1)))
  }
  await startServers(first, servers.slice(1))
  await addContent(first, fragile, { generated, folder })
  if (options.serve) {
    for (const { env, base, pid } of servers) print(`${env['CLUSTER_PEERNAME']}: ${base}/ (process ${pid()})`)
    await once(process, 'exit')
  }
  const client = new ClusterClient({ url: first.base })
  const views = await selectedViews(client)
  const browser = await chromium.launch({ ...chromiumOptions, executablePath: needBrowser() })
  cleanup.defer(async () => await browser.close())
  const tab = await open(browser, first, true)
  await until('the tab', async () => (await client.members()).length > servers.length)
  const page = options.tab ? tab : await open(browser, first, false)
  for (const state of ['healthy', 'dead'].filter((each) => options.states.split(',').includes(each))) {
    if (state === 'dead') {
      await fragile.stop('SIGKILL')
      await until('the failure', async () => (await client.replication()).counts.under_replicated > 0)
    }
    for (const view of views) await capture(page, state, view)
  }
}

if (options.help) print(usage)
else await main()
