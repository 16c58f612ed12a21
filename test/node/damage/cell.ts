/** Runs one cell of the fault table on a copy of a prepared cluster. */
import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import { expect } from 'vitest'
import { errorText } from '../../../src/base/component.ts'
import type { Access } from './access.ts'
import type { Cluster } from './cluster.ts'
import {
  collectGarbage,
  expectAccess,
  expectExplanation,
  expectHonestReports,
  expectNothingDeleted,
  expectOnlyKnownPaths,
  expectRecovered,
  intactLeaves
} from './expectations.ts'
import { type Fault, flip, freeze, remove, replace } from './faults.ts'
import { addFile, leavesOn, type StoredFile } from './files.ts'
import type { Outcome, Part, RemedyContext } from './outcomes.ts'
import { type Prepared, untilReady } from './prepare.ts'
import { until } from './until.ts'

export interface CellRun {
  readonly cluster: Cluster
  readonly prepared: Prepared
  readonly part: Pick<Part, 'paths' | 'flip'>
  readonly outcome: Outcome
  readonly seed: number
}

/** What the operator was told, and what was on the disks when the fault began. */
interface Facts {
  readonly files: readonly StoredFile[]
  readonly ended: readonly Access[]
  readonly leaves: readonly string[]
}

async function startOrRefuse ({ cluster, outcome }: CellRun): Promise<void> {
  const { subject, other } = cluster
  await subject.start().catch(() => {})
  await other?.start()
  if (outcome.refuses === true) await until(() => expect(subject.isRunning, 'the server runs').toBe(false))
  else expect(subject.isRunning, 'the server runs').toBe(true)
}

async function expectSafe ({ cluster, outcome }: CellRun, { files, ended, leaves }: Facts): Promise<void> {
  const { subject } = cluster
  await expectExplanation(cluster, outcome)
  await expectHonestReports(cluster, files, outcome)
  if (subject.isRunning) {
    await expectAccess(cluster, ended, outcome)
    await collectGarbage(cluster)
  }
  await expectNothingDeleted(cluster, files, leaves)
  await expectOnlyKnownPaths(cluster)
}

async function applyRemedy ({ cluster, prepared, part, outcome }: CellRun, facts: Facts): Promise<void> {
  const { subject, root } = cluster
  const { files, ended, leaves } = facts
  const context: RemedyContext = {
    cluster,
    files,
    restore: async (paths = part.paths) => {
      await subject.stop()
      await cluster.load(prepared.current, join(root, 'backup'))
      await replace(subject.folder, paths, join(root, 'backup/subject'))
    },
    remove: async () => {
      await subject.stop()
      await remove(subject.folder, part.paths)
    }
  }
  const wasRunning = subject.isRunning
  for (const step of outcome.remedy ?? []) {
    await (typeof step === 'string' ? subject.must(step.replaceAll('$ROOT', root)) : step(context))
  }
  await subject.start()
  await expectRecovered(cluster, files)
  if (wasRunning && outcome.remedy === undefined) return
  if (!wasRunning) await expectAccess(cluster, ended, outcome)
  await collectGarbage(cluster)
  await expectNothingDeleted(cluster, files, leaves)
  await expectOnlyKnownPaths(cluster)
}

/** Damages the part while the cluster is stopped. */
async function runDamaged (run: CellRun, fault: Exclude<Fault, 'unwritable'> | 'none'): Promise<void> {
  const { cluster, prepared: { older, current, accesses, removed }, part: { paths, flip: place }, seed } = run
  const { root, subject: { folder } } = cluster
  const { files } = current
  await cluster.load(current)
  if (fault === 'missing') await remove(folder, paths)
  if (fault === 'older') {
    await cluster.load(older, join(root, 'older'))
    await replace(folder, paths, join(root, 'older/subject'))
  }
  if (fault === 'flipped') {
    if (place === undefined) throw new Error('the row has no place for a flipped bit')
    await flip(folder, paths, typeof place === 'function' ? place(files) : place, seed)
  }
  const facts = { files, ended: accesses, leaves: await intactLeaves(cluster, files) }
  await startOrRefuse(run)
  await expectSafe(run, facts)
  await applyRemedy(run, facts)
  // Without a fault, the collection does delete, and the search notices it.
  if (fault === 'none') await until(async () => expect(await leavesOn(cluster, cluster.subject, [removed])).toEqual([]))
}

/** Makes a day's changes. Any of them may fail, but those that are acknowledged must last. */
async function makeChanges ({ cluster, prepared: { older, accesses, removed }, outcome }: CellRun): Promise<Facts> {
  const { subject, other, setup } = cluster
  const failures: string[] = []
  const attempt = async <T>(change: Promise<T>): Promise<readonly T[]> =>
    await change.then((result) => [result], (error: unknown) => {
      failures.push(errorText(error))
      return []
    })
  const files = [...older.files, ...await attempt(addFile(subject, 'late-1', true))]
  // With rewards, only the payer changes files.
  if (other !== undefined && setup !== 'rewards') files.push(...await attempt(addFile(other, 'late-2')))
  const ended: Access[] = []
  for (const access of accesses.filter(({ needsRestart }) => needsRestart !== true)) {
    ended.push(...await attempt(access.end(cluster).then(() => access)))
  }
  if ((await attempt(subject.must(`pin erase ${removed.cid}`))).length > 0) {
    expect(await leavesOn(cluster, subject, [removed]), 'erased blocks').toEqual([])
  }
  await attempt(subject.must('settings set upload-limit=1GB/s'))
  subject.messages += failures.join('\n')
  if (outcome.says === undefined) expect(failures, 'failed changes').toEqual([])
  return { files, ended, leaves: await intactLeaves(cluster, files) }
}

/** The part becomes unwritable while the server runs, and stays so during a restart. */
async function runUnwritable (run: CellRun): Promise<void> {
  const { cluster, prepared: { older }, part } = run
  const { subject } = cluster
  await cluster.load(older)
  await cluster.start()
  await untilReady(cluster)
  await expectRecovered(cluster, older.files)
  const before = await intactLeaves(cluster, older.files)
  const thaw = await freeze(subject.folder, part.paths)
  let facts: Facts
  try {
    const changed = await makeChanges(run)
    facts = { ...changed, leaves: [...before, ...changed.leaves] }
    await expectSafe(run, facts)
    await subject.stop()
    await startOrRefuse(run)
    if (subject.isRunning) await expectAccess(cluster, facts.ended, {})
    await subject.stop()
  } finally {
    thaw()
  }
  // A lock that could not be deleted would have ended with its process.
  await rm(join(subject.folder, 'cluster.lock'), { force: true })
  await applyRemedy(run, facts)
}

export async function runCell (run: CellRun, fault: Fault | 'none'): Promise<void> {
  const { cluster, prepared, seed } = run
  cluster.limit = `${prepared.limit}B`
  try {
    await (fault === 'unwritable' ? runUnwritable(run) : runDamaged(run, fault))
  } catch (cause) {
    const messages = cluster.servers.map((server) => [...new Set(server.messages.split('\n'))].join('\n'))
    throw new Error(
      `${errorText(cause)}\nFAULT_SEED=${seed}. Messages:\n${messages.join('\nOn the other server:\n')}`,
      {
        cause
      }
    )
  } finally {
    await cluster.stop()
  }
}
