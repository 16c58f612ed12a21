/**
 * Phones freeze hidden pages. If the leader tab (the tab that runs the peer) is frozen, it must not block other tabs,
 * and it must not corrupt data when it resumes.
 */
import type { Page } from '@playwright/test'
import { isLive } from '../support/dashboard.ts'
import { ctl, expect, joinTab, test } from '../support/fixtures.ts'

const roleOf = async (page: Page): Promise<string> => await page.evaluate(() => lab.peer.role)
const add = async (page: Page, name: string): Promise<string> =>
  await page.evaluate(async (given) => await lab.addBytes(given, new TextEncoder().encode(given)), name)

/**
 * A script that pauses the page at a moment when no IndexedDB transaction is open. Chromium does the same: it never
 * freezes a page while one of its transactions blocks other pages.
 */
const stopBetweenTransactions = `(async () => {
  const { transaction } = IDBDatabase.prototype
  let open = 0
  IDBDatabase.prototype.transaction = function (...given) {
    const begun = transaction.apply(this, given)
    open++
    for (const end of ['complete', 'abort']) begun.addEventListener(end, () => { open-- })
    return begun
  }
  // Lets the transactions that are already open finish, because they are not counted.
  await new Promise((resolve) => { setTimeout(resolve, 500) })
  while (open > 0) await new Promise((resolve) => { setTimeout(resolve, 1) })
  debugger
})()`

/**
 * Simulates a frozen page: pauses it in the debugger, so that it keeps its locks and connections but receives no
 * events. Returns a function that resumes the page. The debugger is needed because `Page.setWebLifecycleState` does not
 * freeze pages opened by Playwright.
 */
async function freeze (page: Page): Promise<() => Promise<void>> {
  const devtools = await page.context().newCDPSession(page)
  const paused = new Promise((resolve) => {
    devtools.once('Debugger.paused', resolve)
  })
  await devtools.send('Debugger.enable')
  await devtools.send('Runtime.evaluate', { expression: stopBetweenTransactions })
  await paused
  return async () => {
    await devtools.send('Debugger.disable')
  }
}

test('a second tab takes over from a frozen leader tab, and both can write once the frozen tab resumes', async ({ browser, cluster, tabs }) => {
  const node = await cluster.peer('node')
  const first = await tabs.open(browser)
  const id = await joinTab(first, { join: await cluster.link([node]) })
  const before = await add(first, 'before')

  const thaw = await freeze(first)
  const second = await tabs.another(first)
  expect(await joinTab(second, {})).toBe(id)
  const meanwhile = await add(second, 'meanwhile')
  expect(await roleOf(second)).toBe('leader')

  await thaw()
  const both = await Promise.all([add(first, 'woken'), add(second, 'awake')])
  expect([await roleOf(first), await roleOf(second)]).toEqual(['follower', 'leader'])
  const all = [before, meanwhile, ...both].toSorted()
  for (const page of [first, second]) {
    expect((await page.evaluate(async () => await lab.pins())).toSorted()).toEqual(all)
  }
  await expect.poll(async () => (await ctl(node, 'pin', 'ls')).match(/Qm\w{44}|baf\w{56}/g)?.toSorted()).toEqual(all)

  // Close the second tab, to check that the writes were saved to IndexedDB.
  await second.close()
  await expect.poll(async () => await roleOf(first)).toBe('leader')
  expect((await first.evaluate(async () => await lab.pins())).toSorted()).toEqual(all)
})

test('the dashboard in a second tab does not wait for a frozen tab or show a false offline warning', async ({ page, cluster }) => {
  const node = await cluster.peer('node')
  await page.goto(`${node.base}/webui/#${await cluster.link([node])}`)
  await page.getByRole('button', { name: 'Join' }).click()
  await isLive(page)
  const thaw = await freeze(page)

  const second = await page.context().newPage()
  await second.addInitScript(() => {
    const warnings = new Set<string>()
    Object.assign(globalThis, { warnings })
    new MutationObserver(() => {
      if (/no other machine is reachable/i.test(document.body?.textContent ?? '')) warnings.add('offline')
    }).observe(document, { subtree: true, childList: true, characterData: true })
  })
  await second.goto(`${node.base}/webui/`)
  await isLive(second)
  expect(await second.evaluate(() => [...(globalThis as unknown as { warnings: Set<string> }).warnings])).toEqual([])
  await thaw()
  await isLive(page)
})
