/** Revokes running servers from the command line and the dashboard, with default settings. */
import { sleep } from '../../contract/waiting.ts'
import { editConfig } from '../../processes.ts'
import { expectAccessible, expectInside } from '../support/dashboard.ts'
import { expect, joinTab, test } from '../support/fixtures.ts'

test.setTimeout(800_000)
const wait = { timeout: 120_000, intervals: [250] }

test('one command locks out a running server, and its copies are replaced', async ({ machines, browser, tabs }) => {
  const first = await machines.start('first')
  const withSecret = await first.pinswarm('invite --with-secret')
  const [second, rogue] = [await machines.join('second', first), await machines.join('rogue', first)]
  const connectedAt = performance.now()
  const tab = await tabs.open(browser)
  await joinTab(tab, { join: /http\S+#\S+/.exec(await first.pinswarm('invite --uses 1'))?.[0] ?? '' })
  const tabPins = async (): Promise<readonly string[]> => (await tab.evaluate(async () => await lab.pins())).toSorted()
  await expect.poll(first.servers, wait).toBeGreaterThanOrEqual(3)
  const kept = await first.add('kept', '--copies=2', `--allocations=${await first.id()},${await rogue.id()}`, '--wait')
  const onSecond = async (): Promise<string | undefined> =>
    (await first.client.status(kept)).peerMap.get(await second.id())?.status
  await expect.poll(onSecond, wait).toBe('remote')
  await expect.poll(tabPins, wait).toEqual([kept])
  const sleeper = await machines.join('sleeper', first)
  await expect.poll(sleeper.files, wait).toEqual(['kept'])
  await sleeper.stop()
  // A server repairs nothing until it has been connected for five minutes.
  await sleep(connectedAt + 310_000 - performance.now())

  const start = performance.now()
  // Durations depend on the load, so they are reported but not asserted.
  const report = (what: string): void =>
    void process.stdout.write(`${what} after ${((performance.now() - start) / 1000).toFixed(1)} s\n`)
  const printed = await first.pinswarm('peers rm --revoke rogue')
  report('revocation confirmed')
  expect(printed).toContain('It cannot read new files')
  expect(printed).toContain('Not confirmed yet by: sleeper.')
  await expect.poll(onSecond, wait).toBe('pinned')
  report('copy replaced')

  await expect(rogue.pinswarm('pin rm kept')).rejects.toThrow('lost its access')
  // The lockout must not depend on the revoked server, whose owner can turn off the member list.
  await rogue.stop()
  await editConfig(rogue, 'cluster', { member_list_key: '' })
  await editConfig(rogue, 'consensus.crdt', { trusted_peers: ['*'] })
  await rogue.start()
  await rogue.client.unpin(kept)
  const fresh = await second.add('fresh')
  const renamed = await machines.start('renamed', 'join', withSecret)
  await renamed.pinswarm(`pin add --no-status --rmin=-1 --rmax=-1 --name intruder ${kept}`)
  await sleeper.start()
  await Promise.all([rogue, renamed].map(async ({ pinswarm, files, client }) => {
    await expect(pinswarm(`cat ${fresh}`)).rejects.toThrow('not found')
    expect(await files()).not.toContain('fresh')
    expect((await client.metrics('freespace')).map(({ peer }) => String(peer))).not.toContain(await first.id())
  }))
  await expect.poll(sleeper.roles, wait).toMatchObject({ rogue: 'revoked' })
  const fromTab = await tab.evaluate(async () => (await lab.peer.put('text', { name: 'tab' })).toString())
  for (const { files } of [first, second, sleeper]) await expect.poll(files, wait).toEqual(['fresh', 'kept', 'tab'])
  await expect.poll(tabPins, wait).toEqual([kept, fresh, fromTab].toSorted())
})

test('the dashboard asks about unlisted machines, and forces a revocation only on request', async ({ machines, page }) => {
  const first = await machines.start('first')
  const laptop = await machines.join('laptop', first)
  const attic = await machines.start('attic', 'join', await first.pinswarm('invite --with-secret'))
  await expect.poll(first.servers, wait).toBe(3)
  await first.add('single', '--copies=1', `--allocations=${await laptop.id()}`, '--wait')
  await expect(first.pinswarm('peers mode closed')).rejects.toThrow(/attic +unlisted.*nothing was changed/s)

  await page.goto((await first.pinswarm('settings link')).trim())
  await page.getByRole('link', { name: 'Overview' }).click()
  await page.getByRole('button', { name: 'Access…' }).click()
  const dialog = page.getByRole('dialog')
  const row = dialog.getByRole('listitem').filter({ hasText: 'laptop' })
  await expect(dialog).toContainText(/open: any machine [^.]*\. current mode/)
  await expectAccessible(page)
  await page.setViewportSize({ width: 360, height: 740 })
  await expectInside(page)
  await row.getByRole('button', { name: 'Revoke…' }).click()
  await expect(dialog).toContainText('The cluster will be closed')
  const revoke = dialog.getByRole('button', { name: 'Revoke', exact: true })
  await expect(revoke).toBeDisabled()
  await dialog.getByLabel('Role of attic').selectOption('Member')
  await revoke.click()
  await expect(dialog).toContainText(/last (?:replica|copy)/)
  await dialog.getByLabel('Force the change').check()
  await revoke.click()
  await expect(dialog).toContainText('Revoked laptop.')
  await dialog.getByRole('button', { name: 'Done' }).click()
  await expect(row).toContainText('revoked')
  await expect.poll(attic.roles, wait).toEqual({ first: 'manager', attic: 'member', laptop: 'revoked' })

  await first.pinswarm('peers set laptop --role reader')
  await expect.poll(laptop.roles, wait).toMatchObject({ laptop: 'reader' })
  expect(await first.pinswarm('cat single')).toBe('single')
})
