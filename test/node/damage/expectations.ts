/** The four expectations that hold in every cell of the fault table. */
import { readFile } from 'node:fs/promises'
import { join, matchesGlob, relative } from 'node:path'
import { expect } from 'vitest'
import { isOutdated } from '../../../src/features/repair/reconciler/report.ts'
import { collect } from '../../contract/values.ts'
import type { Access } from './access.ts'
import { type Cluster, secondDisk } from './cluster.ts'
import { contentOf, filesIn, fileSize, leavesOf, leavesOn, type StoredFile } from './files.ts'
import type { Outcome } from './outcomes.ts'
import { knownPaths } from './parts.ts'
import type { Server } from './server.ts'
import { until } from './until.ts'

/** Lists the intact leaves with their server. Repair may move a file that has one copy, so its server is left out. */
export async function intactLeaves (cluster: Cluster, files: readonly StoredFile[]): Promise<readonly string[]> {
  const [single, everywhere] = [true, false].map((wanted) => files.filter(({ isOnlyCopy }) => isOnlyCopy === wanted))
  const lists = cluster.servers.map(async (server, index) => [
    ...await leavesOn(cluster, server, single ?? []),
    ...(await leavesOn(cluster, server, everywhere ?? [])).map((leaf) => `${leaf} on server ${index}`)
  ])
  return (await Promise.all(lists)).flat()
}

/** Makes the subject delete all that it considers garbage: first for an upload that does not fit, then on request. */
export async function collectGarbage ({ subject }: Cluster): Promise<void> {
  const content = contentOf('too large', 2 * fileSize)
  const upload = subject.client.add([{ kind: 'file', path: 'too large', content }], { local: true, noPin: true })
  await collect(upload).catch(() => {})
  await subject.run('ipfs gc --local')
}

export async function expectNothingDeleted (
  cluster: Cluster,
  files: readonly StoredFile[],
  before: readonly string[]
): Promise<void> {
  const now = await intactLeaves(cluster, files)
  expect(before.filter((leaf) => !now.includes(leaf)), 'deleted blocks').toEqual([])
}

const listedBy = async ({ peer }: Server, files: readonly StoredFile[]): Promise<readonly StoredFile[]> => {
  const pins = await collect(peer.pins())
  return files.filter(({ cid }) => pins.some((pin) => pin.cid.equals(cid)))
}

async function lackingCopies (cluster: Cluster, files: readonly StoredFile[]): Promise<readonly StoredFile[]> {
  const stored = await Promise.all(cluster.servers.map(async (server) => await leavesOn(cluster, server, files)))
  return files.filter(({ name, isOnlyCopy }) => {
    const copies = stored.filter((leaves) => leavesOf(name).every((_, index) => leaves.includes(`${name}/${index}`)))
    return copies.length < (isOnlyCopy ? 1 : cluster.servers.length)
  })
}

/** Each server must report the files that lack copies. One that misses a file must not exit with 0. */
export async function expectHonestReports (
  cluster: Cluster,
  files: readonly StoredFile[],
  { manual }: Outcome
): Promise<void> {
  const servers = cluster.servers.filter(({ isRunning }) => isRunning)
  await until(async () => {
    const lists = await Promise.all(servers.map(async (server) => await listedBy(server, files)))
    const lacking = await lackingCopies(cluster, files)
    for (const [index, server] of servers.entries()) {
      const listed = lists[index] ?? []
      // Only the server with the fault can know of files that no server lists.
      const known = server === cluster.subject && manual === undefined ? files : lists.flat()
      const report = await server.client.replication()
      expect(report.caveats).not.toContain('starting')
      // A server whose report is outdated refuses to list the pins.
      if (!isOutdated(report)) {
        const reported = (await collect(server.client.replicationPins('under_replicated'))).map(({ cid }) => cid)
        const unreported = lacking.filter((file) => listed.includes(file) && !reported.includes(String(file.cid)))
        expect(unreported.map(({ name }) => name), `called safe by server ${index}`).toEqual([])
        if (known.every((file) => listed.includes(file) && !lacking.includes(file))) continue
      }
      expect((await server.run('health replication')).code, `exit code on server ${index}`).not.toBe(0)
    }
  })
}

export async function expectAccess (
  cluster: Cluster,
  ended: readonly Access[],
  { returns = [] }: Outcome
): Promise<void> {
  await until(async () => {
    const working: string[] = []
    for (const { name, works } of ended) if (await works(cluster)) working.push(name)
    expect(working.sort(), 'access that has returned').toEqual(returns.toSorted())
  })
}

export async function expectExplanation ({ subject }: Cluster, { foundBy, says, manual }: Outcome): Promise<void> {
  await until(async () => {
    if (foundBy !== undefined) await subject.run(foundBy)
    if (says !== undefined) expect(subject.messages).toMatch(says)
  })
  if (manual === undefined) return
  expect(await readFile(join(import.meta.dirname, '../../../docs/reference/recovery.md'), 'utf8')).toContain(manual)
}

export async function expectRecovered (cluster: Cluster, files: readonly StoredFile[]): Promise<void> {
  await until(async () => {
    expect((await lackingCopies(cluster, files)).map(({ name }) => name), 'files without their copies').toEqual([])
    for (const server of cluster.servers) {
      const listed = await listedBy(server, files)
      expect((await server.client.replication()).caveats).not.toContain('pinset_lost')
      const reported = (await collect(server.client.replicationPins('under_replicated'))).map(({ cid }) => cid)
      const unsafe = files.filter((file) => !listed.includes(file) || reported.includes(String(file.cid)))
      expect(unsafe.map(({ name }) => name), 'files that are not listed as safe').toEqual([])
    }
  })
  for (const { cid, name } of files) {
    expect(Buffer.concat(await collect(cluster.subject.client.cat(cid))).equals(contentOf(name)), name).toBe(true)
  }
}

/** Fails if a server has stored something that the table does not name. */
export async function expectOnlyKnownPaths ({ servers, root }: Cluster): Promise<void> {
  for (const { folder } of servers) {
    const files = (await Promise.all([folder, join(root, secondDisk)].map(filesIn))).flat()
    const unknown = files.map((path) => relative(folder, path))
      .filter((path) => !knownPaths.some((pattern) => matchesGlob(path, pattern)))
    expect(unknown, 'files without a row in parts.ts').toEqual([])
  }
}
