/**
 * Simulates one seed of the content workload: peers with the real embedded store add, move and remove files under
 * faults, while an oracle checks the stored bytes. See docs/contributors/development-runs.md.
 */
import { every } from '../../../src/base/component.ts'
import { seededRandom } from '../../doubles/random.ts'
import type { Outcome } from '../outcome.ts'
import { RandomSource } from '../simulation/scenario.ts'
import { SimCluster } from '../simulation/sim-cluster.ts'
import { FullPinsets } from './disks/full-pinset.ts'
import { firstPackSeed, packSteps } from './disks/pack-actions.ts'
import { PackDisks } from './disks/pack-disks.ts'
import { StoreFaults, storeFaultsOf } from './disks/store-faults.ts'
import { EmbeddedIpfs, gracePeriod } from './embedded-ipfs.ts'
import { withSimulatedGlobals } from './globals.ts'
import { watchBin } from './oracles/bin-oracle.ts'
import { HealthCheck } from './oracles/health-check.ts'
import { Oracle, type Rule, type Violate } from './oracles/oracle.ts'
import { UnclaimedOracle } from './oracles/unclaimed-oracle.ts'
import { Actions, type Member } from './workloads/actions.ts'
import { createFile, type SimFile } from './workloads/files.ts'
import { expectNoneRetained, hubOnlyMembers, signingKeys, useHubOnly } from './workloads/hub-only.ts'
import { JobActions } from './workloads/jobs.ts'
import { LinkActions } from './workloads/links.ts'
import { NameActions } from './workloads/names.ts'
import { inviteAll, Revocations, useMemberList } from './workloads/revocation.ts'
import { Rotation } from './workloads/rotation.ts'

/**
 * The optional parts of a run. A seed uses only a few of them, which reaches rare combinations sooner and keeps the
 * trace of a failure short.
 */
export const features = [
  'sharded',
  'direct',
  'expiry',
  'batching',
  'set',
  'remove',
  'gc',
  'drain',
  'budget',
  'repair-off',
  'restart',
  'crash',
  'pause',
  'death',
  'partition',
  'slow-links',
  'full-disk',
  'failed-storage',
  'replaced-disk',
  'corruption',
  'clock',
  'small-store',
  'rotation',
  'erase',
  'backup',
  'names',
  'links',
  'revocation',
  'full-pinset',
  'packs',
  'rollback',
  'wrong-reads',
  'outgrown',
  'encryption',
  'unattended',
  'hub-only',
  'daily'
] as const
export type Feature = typeof features[number]

const removesPins: readonly Feature[] = ['expiry', 'remove', 'erase', 'backup', 'small-store']

type Step = (member: Member) => void | Promise<void>

/** Returns the steps that each feature adds. The other features change how files are added. */
function stepsOf (
  cluster: SimCluster<EmbeddedIpfs>,
  actions: Actions,
  names: NameActions,
  links: LinkActions,
  revocations: Revocations,
  faults: StoreFaults,
  hasPacks: boolean
): Partial<Record<Feature, readonly Step[]>> {
  const { dice } = cluster
  const shared = (...acts: ReadonlyArray<Parameters<typeof cluster.act>[0]>): Step[] =>
    acts.map((name) => (member) => cluster.act(name, member))
  const gc: Step = (member) => actions.collectGarbage(member)
  const publish: Step = (member) => names.publish(member)
  const often: Step = async (member) => await names.publishOften(member)
  const wait: Step = async () => await cluster.clock.advance(gracePeriod)
  const packs = packSteps(cluster, actions)
  const restart: Step = (member) => actions.restart(member)
  const crash: Step = async (member) => await actions.crash(member, dice.chance(0.5))
  const copy: Step = async (member) => await faults.copyFolder(member)
  const loseRecords: Step = async (member) => await faults.loseRecords(member)
  const whileMisreading = [gc, restart, ...hasPacks ? packs : []]
  return {
    rollback: [copy, copy, async (member) => await faults.rollBack(member), ...hasPacks ? [loseRecords] : []],
    'wrong-reads': Array.from({ length: 4 }, () => async (member) => await faults.misread(member, whileMisreading)),
    names: [
      ...Array.from({ length: 8 }, () => publish),
      (member) => names.removeCurrent(member),
      (member) => names.restore(member)
    ],
    // Retention acts only after a grace period.
    outgrown: [publish, publish, publish, wait],
    encryption: [
      ...Array.from({ length: 12 }, () => publish),
      (member) => names.removeCurrent(member),
      (member) => names.restore(member)
    ],
    daily: [...Array.from({ length: 12 }, () => often), wait],
    packs,
    links: [(member) => links.create(member), (member) => links.create(member), (member) => links.revoke(member)],
    revocation: [async (member) => await revocations.revoke(member)],
    set: [(member) => actions.set(member)],
    remove: [(member) => actions.remove(member), (member) => actions.restore(member)],
    erase: [(member) => actions.erase(member), (member) => actions.dropOrphans(member)],
    backup: [
      (member) => {
        actions.backUp(member)
        names.backUp(member)
      },
      (member) => actions.remove(member),
      (member) => {
        actions.restoreBackup(member)
        names.restoreBackup(member)
      }
    ],
    gc: [gc, gc, (member) => actions.emptyBin(member)],
    'small-store': [(member) => actions.limit(member), (member) => actions.remove(member)],
    drain: [(member) => actions.drain(member)],
    budget: [(member) => {
      const budget = dice.of([0, 100, 3000])
      actions.restart(member, `set a budget of ${budget} bytes`, () => member.ipfs.settings.budget = budget)
    }],
    'repair-off': [(member) => {
      const repair = dice.chance(0.3)
      actions.restart(member, `turn repair ${repair ? 'on' : 'off'}`, () => member.ipfs.settings.repair = repair)
    }],
    restart: [restart],
    crash: [crash, ...shared('start', 'start')],
    pause: shared('pause', 'resume', 'resume'),
    death: [async (member) => await actions.die(member), (member) => actions.giveUp(member)],
    partition: shared('part', 'join', 'cut'),
    'slow-links': shared('weather'),
    'full-disk': [(member) => actions.setStorage(member, 'full'), ...shared('disk')],
    'failed-storage': [(member) => actions.setStorage(member, 'failed')],
    'replaced-disk': [(member) => actions.replaceDisk(member), (member) => actions.acceptDisk(member)],
    corruption: [(member) => actions.corrupt(member)],
    clock: [(member) => actions.skew(member)]
  }
}

/** Runs one seed. `chosen` replaces the features that the seed would draw. */
export async function simulateContent (seed: number, chosen?: readonly Feature[]): Promise<Outcome> {
  const dice = new RandomSource(seed)
  // These features take no random number, so that the recorded seeds keep their events.
  const fixed: Partial<Record<Feature, boolean>> = {
    revocation: [2, 8].includes(seed % 10),
    'full-pinset': [4, 7, 9].includes(seed % 20),
    packs: seed >= firstPackSeed,
    // Its oracle needs a run in which no fault or user removes a copy, so it must be chosen.
    outgrown: false,
    // It changes the files of the feature `names`, and adds to its steps.
    encryption: false,
    // It adds crashes and partitions of its own.
    unattended: false,
    // It changes the number and the IDs of the peers.
    'hub-only': false,
    // It needs shorter days and a lower limit of versions, which name-history.test.ts sets.
    daily: false,
    ...storeFaultsOf(seed)
  }
  const drawn = features.filter((name) => fixed[name] ?? dice.chance(0.25))
  const used = chosen ?? drawn
  const isHubOnly = used.includes('hub-only')
  // A step of the feature `daily` is a series of publishes, which makes its runs slow.
  const [members, steps] = used.includes('daily') && !isHubOnly
    ? [3, 20]
    : [isHubOnly ? hubOnlyMembers : dice.between(3, 6), dice.between(15, 40)]
  const batching = used.includes('batching') ? { maxBatchSize: 100, maxBatchAge: 5_000 } : undefined
  const scenario = {
    members,
    keys: isHubOnly ? await signingKeys() : undefined,
    crdtOf: () => ({ sync: true, batching })
  }
  const cluster = new SimCluster(
    seed,
    dice,
    scenario,
    ({ clock, random }) =>
      new EmbeddedIpfs(clock, random, used.includes('packs') ? new PackDisks(clock, random) : undefined)
  )
  if (!used.includes('slow-links')) cluster.healNetwork()
  const kinds = ['recursive', ...used.filter((name) => name === 'sharded' || name === 'direct')] as const
  const files = await Promise.all(
    [1, 2, 3, 4, 5].map(async (number) => await createFile(number, dice.of<SimFile['kind']>(kinds)))
  )

  const { clock, trace } = cluster
  /** The first violation of each rule. The run continues, so that a wrong report does not hide a later loss. */
  const violations = new Map<Rule, string>()
  const violate: Violate = (rule, text) => {
    if (violations.has(rule)) return
    violations.set(rule, `${rule}: ${text}`)
    cluster.note(`FAILED: ${rule}: ${text}`)
  }
  const disks = new Map(cluster.members.map(({ name, ipfs }) => [name, ipfs.blocks]))
  const oracle = new Oracle(files, disks, clock.now, violate)
  for (const { name, ipfs } of cluster.members) ipfs.onUnpin = (cid) => oracle.unpinned(name, cid)
  for (const member of cluster.members) watchBin(member, clock, violate)
  const actions = new Actions(cluster, oracle, files)
  const names = new NameActions(cluster, oracle, actions, violate)
  if (isHubOnly) useHubOnly(cluster)
  if (used.includes('outgrown')) names.useSmallHolders()
  if (used.includes('encryption')) names.useEncryption()
  if (used.includes('daily')) names.useDailyVersions()
  const links = new LinkActions(cluster, actions, files)
  const revocations = new Revocations(cluster, actions, violate)
  const revokes = used.includes('revocation')
  if (revokes) useMemberList(cluster)
  const health = new HealthCheck(cluster, oracle, actions, violate)
  const add: Step = (member) => actions.add(member, used.includes('expiry'))
  const faults = new StoreFaults(cluster, actions, new UnclaimedOracle(cluster.members, oracle, violate))
  faults.onRollback = (member) => links.rolledBack(member)
  const optional = stepsOf(cluster, actions, names, links, revocations, faults, used.includes('packs'))
  const fullPinsets = new FullPinsets(cluster, oracle, actions, violate)
  optional['full-pinset'] = [async (member) => await fullPinsets.fill(member)]
  if (used.includes('unattended')) {
    const jobs = new JobActions(cluster, actions, violate)
    const [run, race]: [Step, Step] = [(member) => jobs.run(member), async (member) => await jobs.race(member)]
    optional.unattended = [run, run, run, race, race, race]
  }
  const others = used.flatMap((name) => optional[name] ?? [])
  const step = async (): Promise<void> =>
    await (others.length === 0 || dice.chance(0.3) ? add : dice.of(others))(dice.of(actions.members))

  let agreedAfter = Number.NaN
  await withSimulatedGlobals(clock, seededRandom(seed + 0x20000), async () => {
    const observing = new AbortController()
    const onError = (error: unknown): void => cluster.fail(`the health check failed: ${String(error)}`)
    void every(clock, 30_000, async () => await health.observe(), { signal: observing.signal, onError })
    if (used.includes('links')) {
      void every(clock, 5000, async () => await links.observe(), { signal: observing.signal, onError })
    }
    try {
      const delays = [0, 10, 200, 1_000, 5_000, 20_000, 60_000, 180_000]
      await cluster.start()
      if (revokes) await cluster.complete('invitations', inviteAll(cluster))
      // Most faults matter only once there is content, and an allocation needs the metrics of the other peers.
      await clock.advance(40_000)
      for (const _ of files) await add(dice.of(actions.members))
      await clock.advance(10_000)
      await cluster.runSteps(steps, delays, step)
      for (const member of actions.members) member.clock.skew = 0
      await cluster.heal(actions.members)
      for (const member of actions.members) actions.acceptDisk(member)
      await cluster.heal(actions.members)
      await names.expectSpares()
      const healedAt = clock.now()
      await health.expectRepair()
      agreedAfter = clock.now() - healedAt
      if (isHubOnly) await expectNoneRetained(cluster, actions.members, violate)
      await health.expectQuiet()
      await cluster.complete('reading the files', health.expectReadable())
      if (revokes) await revocations.expectEnforced()
      await names.expectKept()
      await links.expectAgreement(used.some((name) => removesPins.includes(name)))
      // Whatever is unpinned by mistake is lost at the next collection.
      cluster.note('collect garbage on each peer')
      const errors: string[] = []
      for (const { peer } of actions.members) {
        const reports = peer.repoGc({ local: true })
        await cluster.complete('garbage collection', reports)
        errors.push(...[...(await reports).values()].map(({ error }) => error))
      }
      // A store deletes nothing while the faults have destroyed every copy of a pinned block with links.
      const isBlocked = errors.some((error) => error.includes('is unreadable'))
      if (used.includes('rotation') && !isBlocked) await new Rotation(cluster, actions, violate).run()
    } catch (error) {
      cluster.fail(error instanceof Error ? error.stack ?? error.message : String(error))
    } finally {
      observing.abort()
      await cluster.end()
    }
  })
  const { begun: operations, acknowledged } = actions.adds
  const text = `${members} peers, ${steps} steps, features: ${used.join() || 'none'}`
  const failures = [...violations.values(), ...cluster.failures]
  return { failures, trace, agreedAfter, text, operations, acknowledged, pins: oracle.kept().length }
}
