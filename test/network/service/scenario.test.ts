/** Runs a storage service: a payer, two paid owners behind NAT, and two customers whose files the owners cannot read. */
import { randomBytes } from 'node:crypto'
import { mkdir, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { expect, it, onTestFailed, onTestFinished } from 'vitest'
import { minVersionBytes } from '../../../src/content/versions/names.ts'
import type { Terms } from '../../../src/features/rewards/policy.ts'
import type { StatementJson } from '../../../src/features/rewards/statements/views.ts'
import type { EpochJson, OverviewJson } from '../../../src/features/rewards/views.ts'
import { has, needs } from '../../prerequisites.ts'
import { editConfig } from '../../processes.ts'
import { addressOf, sumByAddress } from '../community/community.ts'
import { documented } from '../community/manual.ts'
import { Daemon } from '../daemon.ts'
import type { Host } from '../host.ts'
import { Internet } from '../internet.ts'
import { eventually } from '../schedule.ts'
import { browserCustomer, commandCustomer, type Customer, type Files, nameOf, openApp } from './customers.ts'
import { countAgeFiles, filesBelow, found, type Traces, tracesOf } from './search.ts'

const credentials = 'operator:a-long-password'
/** An epoch takes 12 seconds instead of a day, and the rate is so high that a megabyte reaches the minimum payout. */
const shortTerms = {
  rateMicroPerTiB: 3_333_333_333_333,
  poolMicro: 1_000_000_000,
  slots: 2,
  slotSeconds: 6,
  minAgeSeconds: 0,
  deadlineMs: 4000,
  retryAfterMs: [],
  closeAfterMs: 5000
} satisfies Partial<Terms>
/** The manual's `--minimum-payout`, in millionths of the unit. A smaller balance is carried over instead of paid. */
const minimumPayout = 5_000_000

const textOf = (bytes: number): string => randomBytes(bytes / 2).toString('hex')
const sizeOf = (files: Files): number => Object.values(files).join('').length

/** Starts the payer as in "Start a community", with an API that customers can reach. */
async function startPayer (payer: Daemon, origin: string): Promise<void> {
  await payer.run(documented('docs/community.md', 'pinswarm service init'))
  await payer.run(documented('docs/community.md', 'rewards init'))
  const [user = '', password] = credentials.split(':')
  await editConfig(payer, 'api.restapi', {
    http_listen_multiaddress: '/ip4/0.0.0.0/tcp/9094',
    basic_auth_credentials: { [user]: password },
    cors_allowed_origins: [origin],
    cors_allowed_methods: ['GET', 'POST', 'DELETE'],
    cors_allowed_headers: ['Authorization', 'Content-Type']
  })
  // Only the owners store files, so that every read depends on a machine behind NAT.
  await editConfig(payer, 'cluster', { pin_only_on_untrusted_peers: true })
  const terms = { ...JSON.parse(await payer.file('rewards.json')) as Terms, ...shortTerms, start: Date.now() }
  await writeFile(join(payer.folder, 'rewards.json'), JSON.stringify(terms))
  await payer.launchCommand(documented('docs/community.md', 'pinswarm service daemon'))
  await payer.ready()
}

/** Starts the owners as in "Offer storage", and admits them. */
async function admitOwners (payer: Daemon, owners: readonly Daemon[]): Promise<void> {
  const invitation = await payer.invitation()
  const ids = await Promise.all(owners.map(async (owner) => {
    const values = { 'eyJ2Ijox…': invitation, 'iban:DE89370400440532013000': addressOf(owner) }
    await owner.launchCommand(documented('docs/rewards.md', 'pinswarm join', values))
    await owner.ready()
    return await owner.peerId()
  }))
  await eventually(async () => {
    expect((await payer.get<OverviewJson>('/rewards')).owners.map(({ peer }) => peer).toSorted()).toEqual(
      ids.toSorted()
    )
  })
  await payer.run(documented('docs/community.md', 'rewards admit', { 'PEER1 PEER2 PEER3': ids.join(' ') }))
}

/** Waits until every owner has earned the minimum payout, and pays them as in "Pay a month". */
async function pay (payer: Daemon, owners: readonly Daemon[]): Promise<void> {
  const addresses = owners.map(addressOf).toSorted()
  const paidIn = (lines: ReadonlyArray<{ readonly operator: string, readonly amountMicro: string }>) =>
    lines.filter(({ amountMicro }) => amountMicro !== '0').map(({ operator }) => operator).toSorted()
  const epoch = await eventually(async () => {
    const agreed = (await payer.get<OverviewJson>('/rewards')).epochs.filter(({ state }) => state === 'agreed')
    const epochs = await Promise.all(
      agreed.map(async (each) => await payer.get<EpochJson>(`/rewards/epochs/${each.epoch}`))
    )
    const lines = epochs.flatMap((each) => each.lines)
    const earned = sumByAddress(lines.map(({ operator, amountMicro }) => [operator, amountMicro]))
    for (const address of addresses) {
      expect(earned[address] ?? 0n, JSON.stringify(lines)).toBeGreaterThanOrEqual(minimumPayout)
    }
    return agreed[0]?.epoch
  })
  await payer.run(
    documented('docs/community.md', '# issue it', { '--month 2027-01': `--through ${epoch} --skip-open` })
  )
  const csv = await payer.run(documented('docs/community.md', 'rewards payout', { '2027-01': '1' }))
  await payer.run(documented('docs/community.md', 'rewards paid', { '2027-01': '1' }))
  for (const owner of owners) {
    expect(csv).toContain(addressOf(owner))
    await eventually(async () => {
      const statement = await owner.get<StatementJson>('/rewards/statements/1')
      expect(statement).toMatchObject({ state: 'verified', payment: { reference: 'SEPA batch 4711' } })
      expect(paidIn(statement.lines)).toEqual(addresses)
    })
  }
}

/** A customer's folder, as it is published first, and the file that changes then. */
const folderOf = (customer: Customer) => ({
  customer,
  first: { 'notes.txt': textOf(3000), 'scanned/passport.txt': textOf(1_500_000), 'taxes.txt': textOf(40_000) },
  change: { 'notes.txt': textOf(5000) }
})

it.runIf(has('network'))(`customers keep private files with paid owners${needs('network')}`, async () => {
  const internet = await Internet.create()
  onTestFinished(async () => await internet.remove())
  const home = async (name: string): Promise<Host> => await (await internet.lan(`${name}-router`)).host(name)
  const site = await internet.server('payer')
  const logging = { IPFS_CLUSTER_LOG_LEVEL: 'debug' }
  const payer = new Daemon(internet, site.host, { ...logging, CLUSTER_CREDENTIALS: credentials })
  const north = new Daemon(internet, await home('north'), logging)
  const owners = [north, new Daemon(internet, await home('south'), logging)]
  const servers = [payer, ...owners]
  onTestFailed(async () => {
    await mkdir('test-results/service', { recursive: true })
    for (const { name, log } of servers) await writeFile(`test-results/service/${name}.log`, log)
  })
  const app = await openApp(internet, await home('ben'))
  onTestFinished(async () => await app.browser.close())
  await startPayer(payer, app.origin)
  await admitOwners(payer, owners)

  async function accessOf (owner: string) {
    const token = await payer.run(documented('docs/web-apps.md', 'token create', { ana: owner }))
    return { ip: site.ip4, token: token.trim() }
  }
  const folders = [
    folderOf(await commandCustomer(internet, await home('ana'), await accessOf('ana'))),
    folderOf(await browserCustomer(app, 'ben', await accessOf('ben')))
  ]

  // Every owner stores each file once, and a second publish adds only the changed file.
  let ageFiles = 0
  async function expectStored (files: Files): Promise<void> {
    ageFiles += Object.keys(files).length
    for (const { name, folder } of owners) expect(countAgeFiles(await filesBelow(folder)), name).toBe(ageFiles)
  }
  for (const { customer, first, change } of folders) {
    await customer.publish(first)
    await expectStored(first)
    await customer.change(change)
    await expectStored(change)
  }

  // The first version counts in full, and the second as the minimum. Add 16 bytes for each 64 KiB, and the headers of the files and the blocks.
  const { customers } = await payer.get<{ readonly customers: readonly object[] }>('/customers')
  for (const [index, { customer, first }] of folders.entries()) {
    const bytes = await customer.usedBytes()
    const overhead = bytes - sizeOf(first) - minVersionBytes
    expect([overhead > 0, overhead < 8000], `${overhead} bytes of overhead`).toEqual([true, true])
    expect(customers[index]).toMatchObject({ owner: customer.owner, names: 1, versions: 2, bytes })
  }

  // The search below must find this file, which takes the same path without encryption.
  const control = textOf(3000)
  const controlFolder = join(internet.folder, 'control')
  await mkdir(controlFolder)
  await writeFile(join(controlFolder, 'notes.txt'), control)
  await payer.run(['pinswarm', 'publish', '--name=control', '--wait', controlFolder])

  await pay(payer, owners)

  // The payer has none of the files, so it must fetch them from the remaining owner.
  expect(countAgeFiles(await filesBelow(payer.folder))).toBe(0)
  await north.kill()
  for (const { customer, first, change } of folders) {
    // `toEqual` would print megabytes.
    const files = await customer.read(Object.keys(first))
    for (const [path, text] of Object.entries({ ...first, ...change })) expect(files[path] === text, path).toBe(true)
  }

  const backup = join(internet.folder, 'backup')
  await payer.run(['pinswarm', 'backup', backup])

  const tracesIn = ({ customer: { owner, identity }, first, change }: typeof folders[number]): Traces =>
    Object.assign(
      { [`key of ${owner}`]: [identity.slice(-32), identity.slice(-32).toLowerCase()] },
      ...Object.entries({ ...first, 'changed notes.txt': change['notes.txt'] })
        .map(([path, text]) => tracesOf(`${owner}'s ${path}`, text))
    ) as Traces
  const fileNames = { 'file names': ['scanned/', 'passport.txt', 'taxes.txt'] }
  const secrets = Object.assign(fileNames, ...folders.map(tracesIn)) as Traces
  for (const server of servers) if (server.isRunning) await server.stop()
  // The payer has cached the files that it has read for the customers and for the backup.
  for (const folder of [backup, ...servers.map((server) => dirname(server.folder))]) {
    const files = await filesBelow(folder)
    expect([found(files, { ...secrets, ...tracesOf('control', control) }), countAgeFiles(files)], folder)
      .toEqual([['text of control', 'hash of control'], ageFiles])
  }
  // The published names are not secret, so they serve as the control for the logs.
  const logs = servers.map(({ log }) => Buffer.from(log))
  expect(found(logs, { ...secrets, name: [encodeURIComponent(nameOf('ana'))] })).toEqual(['name'])
  // The search also finds a key, and the hashes that `publish` keeps, where they belong.
  expect(found(await filesBelow(join(internet.folder, 'ana')), secrets))
    .toEqual(expect.arrayContaining(['key of ana', "text of ana's taxes.txt", "hash of ana's taxes.txt", 'file names']))
})
