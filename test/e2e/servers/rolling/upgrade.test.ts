/**
 * Upgrades three servers of the last release one at a time, while clients add and read files with two copies. All timers
 * have their defaults, so the test waits twice for 5 minutes. CLUSTER_REPLICATION_GRACEPERIOD=6m shortens that to 30 s.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { beforeAll, describe, expect, test, type TestContext } from 'vitest'
import { toArray } from '../../../../src/base/async/to-array.ts'
import { ownVersion } from '../../../../src/base/version.ts'
import { timingFor } from '../../../../src/cluster/holders/timing.ts'
import { programFolder } from '../../../built.ts'
import { has, needs } from '../../../prerequisites.ts'
import { buildRelease, lastRelease } from '../../../releases.ts'
import { Machines } from '../../support/machines.ts'
import { eventually } from '../../support/servers.ts'
import { copiesOf } from '../../support/stored-bytes.ts'
import { type AcknowledgedFile, Clients, read, type Server } from './clients.ts'

type Consensus = 'crdt' | 'raft'

/** Starts a cluster of the last release. Returns its servers by peer ID, so the first one is the reconciler. */
async function startCluster (machines: Machines, consensus: Consensus): Promise<Server[]> {
  const servers: Server[] = []
  for (const name of ['a', 'b', 'c']) {
    const [machine, inviter] = [await machines.create(`${consensus}-${name}`), servers[0]]
    machine.install(await buildRelease(lastRelease))
    if (inviter === undefined && consensus === 'raft') {
      await machine.pinswarm('service init --consensus raft --ipfs helia')
    }
    await machine.start(...inviter === undefined ? [] : ['join', await inviter.pinswarm('invite --uses 1')])
    await machine.pinswarm('settings set copies=2 repair=on')
    servers.push({ ...machine, peer: await machine.id() })
  }
  return servers.sort((one, other) => one.peer < other.peer ? -1 : 1)
}

const versionOf = async ({ url }: Server): Promise<string> => await (await fetch(`${url}/version`)).text()

/** Waits for two scans of this reconciler. The second one starts after the writes that the first one would cause. */
async function scanned ({ client, peer }: Server, offline: readonly Server[] = []): Promise<void> {
  for (let count = 0; count < 2; count++) {
    const since = Date.now()
    await eventually(async () => {
      const report = await client.replication()
      expect(report).toMatchObject({
        reconciler: { id: peer },
        basis: 'statuses',
        offline: offline.map((server) => ({ id: server.peer }))
      })
      expect(report.scannedAt).toBeGreaterThan(since)
    })
  }
}

/** Checks that a server has the pin of each file, with the allocations of its add. */
async function expectOriginalAllocations ({ client, name }: Server, files: readonly AcknowledgedFile[]): Promise<void> {
  const allocated = await eventually(async () => {
    const pins = await toArray(client.pins())
    const all = new Map(pins.map(({ cid, allocations }) => [cid.toString(), allocations.map(String).toSorted()]))
    expect(files.map(({ cid }) => cid).filter((cid) => !all.has(cid)), `pins that ${name} lacks`).toEqual([])
    return all
  })
  for (const { cid, holders } of files) {
    expect(holders, `acknowledged holders of ${cid}`).toHaveLength(2)
    expect(allocated.get(cid), `allocations of ${cid} on ${name}`).toEqual(holders)
  }
}

/** Checks that a server's disk has the bytes of its own files, and of no others. A pack keeps deleted bytes too. */
async function expectOnlyOwnCopies ({ folder, peer, name }: Server, files: readonly AcknowledgedFile[]): Promise<void> {
  for (const file of files) {
    const isHolder = file.holders.includes(peer)
    if (!isHolder && file.isReadEverywhere) continue
    expect((await copiesOf(folder, file)).length > 0, `${name} stores ${file.cid}`).toBe(isHolder)
  }
}

async function upgradeCluster (consensus: Consensus, context: TestContext): Promise<void> {
  const [machines, clients] = [new Machines(), new Clients()]
  context.onTestFailed(() => machines.printLogs())
  context.onTestFinished(async () => await machines.remove())
  const servers = await startCluster(machines, consensus)
  context.onTestFinished(async () => await clients.detach(...servers))
  const [first, second, third] = servers as [Server, Server, Server]
  const timing = timingFor((await first.client.replication()).gracePeriod)

  const connected = async (): Promise<void> =>
    await eventually(async () => {
      for (const server of servers) {
        expect([await server.servers(), (await fetch(`${server.url}/health/ready`)).status]).toEqual([3, 200])
      }
    })
  const served = async (): Promise<void> => {
    const [files, reads] = [clients.files.length, clients.reads]
    await eventually(async () => {
      expect(Math.min(clients.files.length - files, clients.reads - reads), clients.failures.at(-1)).toBeGreaterThan(10)
    })
  }
  /** A reconciler writes nothing until it has been connected for a scan interval, and no report shows that time. */
  const repairPermitted = async (): Promise<void> => {
    clients.isBusy = false
    await sleep(timing.scan + 2 * timing.tick)
    clients.isBusy = true
    await served()
  }
  const upgrade = async (server: Server, reconciler: Server): Promise<void> => {
    expect(await versionOf(server)).toContain(`pinswarm.${lastRelease}`)
    await clients.detach(server)
    // An upload may be on its way to the server.
    clients.excused = servers
    await server.stop()
    clients.excused = []
    await Promise.all([scanned(reconciler, [server]), served()])
    server.install(programFolder)
    await server.start()
    expect(await versionOf(server)).toContain(`pinswarm.${ownVersion}`)
    await connected()
    clients.attach(server)
    await Promise.all([scanned(first), served()])
    for (const each of servers) await expectOriginalAllocations(each, [...clients.files])
  }

  await connected()
  for (const server of servers) clients.attach(server)
  // The old reconciler sees a server leave, and return with the new release.
  await repairPermitted()
  await upgrade(third, first)
  // The reconciler itself is upgraded, and an old server takes over in the meantime.
  await upgrade(first, second)
  // The new reconciler scans an old server, and then sees it leave and return.
  await repairPermitted()
  await scanned(first)
  await upgrade(second, first)

  await clients.detach(...servers)
  const { files, reads, shortAdds, failures } = clients
  const short = [third, first, second].map(({ name }) => shortAdds.filter((each) => each === name).length)
  await context.annotate(`${files.length} adds, ${reads} reads; short adds by order of upgrade: ${short.join(', ')}`)
  expect(failures).toEqual([])
  await eventually(async () =>
    expect((await first.client.replication()).states?.safe).toBe(files.length + shortAdds.length)
  )
  await Promise.all(servers.map(async (server) => {
    await expectOriginalAllocations(server, files)
    await expectOnlyOwnCopies(server, files)
    for (const file of files) await read(server, file)
  }))
}

describe.runIf(has('history'))(`a rolling upgrade from ${lastRelease}${needs('history')}`, () => {
  beforeAll(async () => void await buildRelease(lastRelease), 1_200_000)
  test.concurrent.for(['crdt', 'raft'] as const)(
    'loses nothing, and makes no needless copy, with %s',
    { timeout: 2_400_000 },
    async (consensus, context) => await upgradeCluster(consensus, context)
  )
})
