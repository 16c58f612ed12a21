/** Tests the figures and the HTML of the page that a community can publish. */
import { multiaddr } from '@multiformats/multiaddr'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { renderPage } from '../../../../node/commands/ctl/rewards/page/render.ts'
import { invitationText } from '../../../../node/commands/service/join/invitation-text.ts'
import { summaryOf } from '../../../../src/features/rewards/owners/summary.ts'
import type { JoinLink } from '../../../../src/network/join/join-link.ts'
import { MemoryCommunity } from '../../../src/features/rewards/in-memory.ts'
import { contentOf, leavesOf } from '../../../src/features/rewards/values.ts'
import { ctlOf } from './ctl.ts'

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
  await community.found({ slots: 4, poolMicro: size, rules: 2, statements: { minimumMicro: 5e6, decimals: 2 } })
  await community.pin(content, [await community.admit('ann'), await community.admit('bob')])
  const summary = async () => await summaryOf(community.payer.context, await community.payer.reader.policy())
  expect(renderPage(await summary(), none)).toContain('No data yet')

  await community.closed(2)
  const figures = await summary()
  expect(figures).toMatchObject({ peers: 2, storedBytes: 2 * size, earned: { epochs: 2, microPerTB: String(1e12) } })
  const page = renderPage(figures, none)
  expect(page).toContain('<dt>One TB earned last month</dt><dd>1000000.00 EUR</dd><dd>In 2 epochs, 31 December 2030')
  expect(page).toContain('the pool covers only 500000.00 EUR')
  expect(page).toContain('A balance below 5.00 EUR is carried forward')
  expect(page).toContain('pinswarm join INVITATION --max-storage')
  expect(JSON.stringify(figures) + page).not.toContain('test:')

  const markup = '"><script>'
  for (const contact of [markup, `https://example.org/${markup}`, `${markup}@example.org`]) {
    const options = { ...none, contact, packageUrl: `https://example.org/${markup}` }
    expect(renderPage({ ...figures, clusterName: markup }, options)).not.toContain('<script')
  }
  expect(renderPage(figures, { ...none, contact: 'javascript:alert(1)' })).not.toContain('href')
})

it('includes the invitation only on request, as a follower and with a warning', { timeout: 60_000 }, async () => {
  const community = new MemoryCommunity()
  const folder = await mkdtemp(join(tmpdir(), 'pinswarm-page-'))
  onTestFinished(async () => await community.stop().then(async () => await rm(folder, { recursive: true })))
  await community.found()
  const ctl = await ctlOf(community.payer)
  const link = {
    ...community.payer.context.community,
    secret: 'ab'.repeat(32),
    addresses: [multiaddr(`/dns4/example.org/tcp/9096/p2p/${community.member('payer').id}`)],
    role: 'member',
    trustedPeers: [],
    allowLightPeers: false
  } as const
  const pageWith = async (changes: Partial<JoinLink>): Promise<string> => {
    await writeFile(join(folder, 'invitation'), `pinswarm join ${invitationText({ ...link, ...changes })}\n`)
    return await ctl(`page --invitation ${join(folder, 'invitation')}`)
  }
  expect(await ctl('page')).toMatch(/^<!doctype html>.*join INVITATION .*<\/html>\n$/s)
  const page = await pageWith({})
  expect(page).toContain(`join ${invitationText({ ...link, role: 'reader' })} `)
  expect(page).toMatch(/<\/html>\nWarning: .*cluster secret.*all content and all payout addresses become public/s)
  expect(await pageWith({ secret: undefined })).toMatch(/ and the cluster secret\..*<\/html>\n$/s)
  const invitation = { key: 'cd'.repeat(32), clusterKey: 'a'.repeat(16) }
  expect(await pageWith({ invitation })).toMatch(/join eyJ2Ijoz.*<\/html>\nWarning: /s)
  expect(await pageWith({ invitation: { ...invitation, expiresAt: 2e12 } })).toMatch(/^exit code 1: .*invite --public/)
  expect(await pageWith({ clusterName: 'other' })).toMatch(/^exit code 1: .*not for this community/)
})
