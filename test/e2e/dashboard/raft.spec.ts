/** Browser tests for Raft: a voter's dashboard, and a tab that tries to join. */
import { idOf, run } from '../../processes.ts'
import { errorsOf, expectInside, taskOf } from '../support/dashboard.ts'
import { expect, test } from '../support/fixtures.ts'

test('the dashboard shows the Raft voters, and a tab cannot join a Raft cluster', async ({ page, browser, cluster, tabs }) => {
  const first = await cluster.peer('first', { consensus: 'raft' })
  const second = await cluster.peer('second', { consensus: 'raft' }, [
    '--bootstrap',
    (await idOf(first)).addresses.join()
  ])
  const errors = errorsOf(page)
  await page.goto(`${first.base}/webui/#/peers`)
  const voters = page.getByRole('table', { name: 'Voters' })
  await expect(voters.getByRole('row', { name: /(first|second) leader \d+ \d+ \d+ 0/ })).toBeVisible()
  await expect(voters.getByRole('row', { name: /(first|second) follower \d+ \d+ \d+ 0/ })).toBeVisible()
  await expect(voters.getByRole('row', { name: /second/ })).toBeVisible()
  await second.stop('SIGKILL')
  await page.setViewportSize({ width: 390, height: 800 })
  await expect(taskOf(page, 'Files cannot be added or removed'))
    .toContainText('There is no leader, so nothing can be pinned or unpinned. 1 of 2 voters')
  await expect(voters.getByRole('row', { name: /second unreachable/ })).toBeVisible()
  await expectInside(page)

  const invitation = (await run('ipfs-cluster-service', ['invite'], { env: first.env })).stdout.toString()
  const join = `#join=${/eyJ\S+/.exec(invitation)?.[0]}`
  await page.goto(`${first.base}/webui/${join}`)
  await expect(page.getByText('a browser cannot join a Raft cluster')).toBeVisible()
  await expect((await tabs.open(browser)).evaluate(async (link) => await lab.join({ join: link }), join)).rejects
    .toThrow('cannot join a Raft cluster')
  expect(errors).toEqual([])
})
