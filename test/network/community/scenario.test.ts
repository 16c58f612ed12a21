/** Follows the manual from founding a rewards community to its second statement. */
import { existsSync } from 'node:fs'
import { mkdir, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest'
import type { BalanceJson, StatementJson, StatementsJson } from '../../../src/features/rewards/statements/views.ts'
import type { EpochJson, OverviewJson } from '../../../src/features/rewards/views.ts'
import { has, needs } from '../../prerequisites.ts'
import { randomContent } from '../../runs/repair/acceptance/content.ts'
import type { PeerJson } from '../daemon.ts'
import { Internet } from '../internet.ts'
import { addressOf, Community, factor, type Member, type Server, sumByAddress, until } from './community.ts'
import { startGoOwner } from './go-owner.ts'
import { documented } from './manual.ts'

const pins = 60
const prerequisites = ['network', 'go', 'kubo'] as const

let internet: Internet
let community: Community
let payer: Server
/** The admitted owners that have not been removed. */
let owners: readonly Member[]
let steady: Server
let careless: Server
let removed: Server
let stranger: Server

const server = async (name: string) => (await internet.server(name)).host

/** Expects that every pin has had at least this many intact replicas since the last call. */
async function expectReplicas (minimum: number): Promise<void> {
  const { replicas, cid } = await community.monitor.takeLow()
  expect(replicas, `fewest replicas of ${cid}`).toBeGreaterThanOrEqual(minimum)
}

async function publicAddressOf ({ daemon }: Server): Promise<string> {
  const { addresses } = await daemon.get<PeerJson>('/id')
  return addresses.find((address) => /^\/ip4\/11\.[\d.]+\/tcp\/9096\/p2p\/\w+$/.test(address)) ?? ''
}

/** Issues, prints and pays a statement as in "Pay a month", and has an owner verify it. */
async function pay (number: number, { epoch }: EpochJson, verifier: Server): Promise<StatementJson> {
  const period = { '--month 2027-01': `--through ${epoch}` }
  await payer.daemon.run(documented('docs/community.md', '# preview it', period))
  await payer.daemon.run(documented('docs/community.md', '# issue it', period))
  const csv = await payer.daemon.run(documented('docs/community.md', 'rewards payout', { '2027-01': String(number) }))
  await payer.daemon.run(documented('docs/community.md', 'rewards paid', { '2027-01': String(number) }))
  const statement = await until(async () => {
    const seen = await verifier.daemon.get<StatementJson>(`/rewards/statements/${number}`)
    expect(seen).toMatchObject({ state: 'verified', payment: { reference: 'SEPA batch 4711' } })
    return seen
  })
  await verifier.daemon.run(documented('docs/rewards.md', 'rewards verify'))
  for (const { operator, amountMicro } of statement.lines) expect(csv.includes(operator)).toBe(amountMicro !== '0')
  return statement
}

describe.runIf(has(...prerequisites))(`a rewards community${needs(...prerequisites)}`, () => {
  const statements: StatementJson[] = []

  beforeAll(async () => {
    internet = await Internet.create()
    community = await Community.create(internet, await Promise.all(Array.from({ length: pins }, randomContent)))
    payer = community.payer
  })

  afterEach(async () => await community.saveLogs('test-results/community'))

  afterAll(async () => {
    await community.stop()
    await internet.remove()
  })

  it('admits six owners, one behind NAT and one with Go, and pays each of them', async () => {
    steady = await community.join(await server('steady'))
    careless = await community.join(await server('careless'))
    removed = await community.join(await server('removed'))
    stranger = await community.join(await server('stranger'))
    const others = [
      await community.join(await server('spare')),
      await community.join(await (await internet.lan('router')).host('home'))
    ]
    const { cluster: { secret } } = JSON.parse(await payer.daemon.file('service.json')) as {
      cluster: { secret: string }
    }
    const go = await startGoOwner(internet, await server('go'), secret, await publicAddressOf(payer))
    community.members.push(go)
    owners = [steady, careless, removed, ...others, go]
    await community.admit(owners.filter((owner) => owner !== go))
    await payer.daemon.ctl('rewards', 'admit', '--pay-to', addressOf(go), go.id)

    await community.addContent()
    community.watch(() => [payer, ...owners])
    await community.earn(owners)
    await expect(steady.daemon.ctl('add', import.meta.filename)).rejects.toThrow(/follower/i)
    await steady.daemon.run(documented('docs/rewards.md', 'rewards audit'))
    await expectReplicas(factor)
  })

  it('gives a seventh owner a share of the existing pins, and pays it', async () => {
    const late = await community.join(await server('late'))
    await community.admit([late])
    owners = [...owners, late]
    const fairShare = pins * factor / (owners.length + 1)
    await until(async () => expect((await community.allocatedTo(late)).length).toBeGreaterThan(fairShare / 2))
    statements.push(await pay(1, await community.earn(owners), late))
    await community.settle()
    await expectReplicas(factor)
  })

  it('makes an owner that lost blocks raise an alert and repair the audited pin', async () => {
    const { blocks, daemon } = careless
    const damaged = await community.allocatedTo(careless)
    for (const content of damaged) for (const leaf of content.blocks.slice(1)) await rm(blocks.pathOf(leaf))
    await until(async () => {
      expect(await daemon.ctl('health', 'alerts')).toContain('audit')
      expect(damaged.some((content) => blocks.holds(content))).toBe(true)
    })
    await daemon.ctl('ipfs', 'verify', '--full', '--repair')
    await community.settle()
    await expectReplicas(factor - 1)
  })

  it('moves the pins of a removed owner, and ends its pay', async () => {
    await payer.daemon.run(documented('docs/community.md', 'rewards remove', { PEER: removed.id }))
    // The owner is still paid for the epoch of its removal.
    const firstUnpaid = await community.currentEpoch() + 1
    await payer.daemon.run(documented('docs/community.md', 'peers drain', { PEER: removed.id }))
    expect(await community.allocatedTo(removed)).toEqual([])
    await removed.daemon.stop()
    await rm(join(removed.daemon.folder, 'helia'), { recursive: true })
    owners = owners.filter((owner) => owner !== removed)
    await community.settle()
    const { lines } = await community.earn(owners, firstUnpaid)
    expect(lines.filter(({ peer, amountMicro }) => peer === removed.id && amountMicro !== '0')).toEqual([])
    // A drain keeps the minimum number of replicas. Rebalancing then restores the maximum.
    await expectReplicas(factor - 1)
  })

  it('restores the ledger and the pinset of a payer whose disk was replaced', async () => {
    const { daemon } = payer
    const before = await community.epochs()
    const backup = await Promise.all(
      ['identity.json', 'service.json'].map(async (name) => [name, await daemon.file(name)] as const)
    )
    await daemon.kill()
    await rm(daemon.folder, { recursive: true })
    // Gossip caches would otherwise still hold the payer's last announcements.
    await sleep(130_000)
    await mkdir(daemon.folder)
    for (const [name, text] of backup) await writeFile(join(daemon.folder, name), text, { mode: 0o600 })
    const member = { '/ip4/192.0.2.7/tcp/9096/p2p/12D3KooW…': await publicAddressOf(steady) }
    await daemon.launchCommand(documented('docs/community.md', '--bootstrap', member))
    await until(async () => {
      const overview = await daemon.get<OverviewJson>('/rewards')
      expect(overview.problems).toEqual([])
      expect(overview.owners.filter(({ state }) => state === 'admitted')).toHaveLength(owners.length)
    })
    expect((await community.epochs()).slice(0, before.length)).toEqual(before)
    expect(await daemon.get('/rewards/statements/1')).toEqual(statements[0])
    await community.settle()
    await expectReplicas(factor - 1)
  })

  it('pays in two statements exactly what the epochs add up to', async () => {
    const last = await community.earn(owners)
    const { open } = await payer.daemon.get<StatementsJson>('/rewards/statements')
    const outage = open.filter(({ state }) => state === 'unaudited')
    expect(outage).not.toEqual([])
    for (const range of outage) {
      await payer.daemon.run(
        documented('docs/community.md', 'rewards grant', { '12-14': `${range.first}-${range.last}` })
      )
    }
    const second = await pay(2, last, steady)
    statements.push(second)

    const epochs = (await community.epochs(steady)).filter(({ epoch }) => epoch <= last.epoch)
    const granted = second.grants.flatMap(({ like }) => epochs.find(({ epoch }) => epoch === like) ?? [])
    const earned = [...epochs, ...granted].flatMap(({ lines }) => lines)
    const paid = statements.flatMap(({ lines }) => lines)
    expect(sumByAddress([
      ...paid.map(({ operator, amountMicro }) => [operator, amountMicro] as const),
      ...second.lines.map(({ operator, carriedMicro }) => [operator, carriedMicro] as const)
    ])).toEqual(sumByAddress(earned.map(({ operator, amountMicro }) => [operator, amountMicro])))
    const first = epochs[0]?.epoch ?? 0
    expect(statements.flatMap((each) => each.epochs)).toEqual(
      Array.from({ length: last.epoch - first + 1 }, (_, index) => first + index)
    )

    const [account] = (await steady.daemon.get<BalanceJson>(`/rewards/peers/${steady.id}/balance`)).accounts
    const transfers = sumByAddress(paid.map(({ operator, amountMicro }) => [operator, amountMicro]))
    expect(account?.paidMicro).toBe(String(transfers[addressOf(steady)]))
    const balance = await steady.daemon.run(documented('docs/rewards.md', 'pinswarm rewards balance'))
    expect(balance).toContain('SEPA batch 4711')
    await expectReplicas(factor)
  })

  it('has never given the stranger a block or a payment', async () => {
    const blocks = community.contents.flatMap((content) => content.blocks)
    expect(blocks.filter((block) => existsSync(stranger.blocks.pathOf(block)))).toEqual([])
    expect(await community.allocatedTo(stranger)).toEqual([])
    expect(JSON.stringify(statements)).not.toContain(addressOf(stranger))
    const { owners: listed } = await stranger.daemon.get<OverviewJson>('/rewards')
    expect(listed.find(({ peer }) => peer === stranger.id)?.state).toBe('applicant')
  })
})
