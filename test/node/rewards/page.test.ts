/** Tests the figures and the HTML of the page that a community can publish. */
import { expect, it, onTestFinished } from 'vitest'
import { renderPage } from '../../../node/commands/ctl/rewards/page/render.ts'
import { summaryOf } from '../../../src/rewards/owners/summary.ts'
import { MemoryCommunity } from '../../rewards/in-memory.ts'
import { contentOf, leavesOf } from '../../rewards/values.ts'

const none = { title: '', contact: '', packageUrl: '', invitation: '', hasSecret: false }

it('shows what one TB earned last month after deductions, and escapes all text', { timeout: 60_000 }, async () => {
  const community = new MemoryCommunity()
  onTestFinished(async () => await community.stop())
  const { clock } = community
  // Epochs 0 and 1 begin in December, and epoch 2 begins in January.
  await clock.advance(Date.UTC(2031, 0) - 50_000 - clock.now())
  const content = contentOf(leavesOf('page', 2))
  const size = [content.root, ...content.leaves].reduce((total, { bytes }) => total + bytes.length, 0)
  // The pool covers half of the rate, which is one millionth of a unit per byte and epoch.
  await community.found({ slots: 4, poolMicro: size })
  await community.pin(content, [await community.admit('ann'), await community.admit('bob')])
  const summary = async () => await summaryOf(community.payer.context, await community.payer.reader.policy())
  expect(renderPage(await summary(), none)).toContain('No data yet')

  await community.closed(2)
  const figures = await summary()
  expect(figures).toMatchObject({ peers: 2, storedBytes: 2 * size, earned: { epochs: 2, microPerTB: String(1e12) } })
  const page = renderPage(figures, none)
  expect(page).toContain('<dt>One TB earned last month</dt><dd>1000000.00 EUR</dd><dd>In 2 epochs, 31 December 2030')
  expect(page).toContain('pinswarm join INVITATION --max-storage')
  expect(JSON.stringify(figures) + page).not.toContain('test:')

  const markup = '"><script>'
  for (const contact of [markup, `https://example.org/${markup}`, `${markup}@example.org`]) {
    const options = { ...none, contact, packageUrl: `https://example.org/${markup}` }
    expect(renderPage({ ...figures, clusterName: markup }, options)).not.toContain('<script')
  }
  expect(renderPage(figures, { ...none, contact: 'javascript:alert(1)' })).not.toContain('href')
})
