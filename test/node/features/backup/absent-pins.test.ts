/** Tests the backup of a cluster that has pins whose content no machine has. */
import * as fc from 'fast-check'
import { CID } from 'multiformats/cid'
import { sha256 } from 'multiformats/hashes/sha2'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, it, vi } from 'vitest'
import { runClient } from '../../../../node/commands/client.ts'
import { decodeAbsent, encodeAbsent } from '../../../../node/features/backup/absent-record.ts'
import { createApi } from '../../../../src/api/api.ts'
import { backupRoutes } from '../../../../src/api/routes/backup.ts'
import { inventoryRoutes } from '../../../../src/api/routes/inventory.ts'
import { systemClock } from '../../../../src/base/component.ts'
import type { Block } from '../../../../src/model/blocks/connector.ts'
import type { Member } from '../../../src/cluster/test-cluster.ts'
import { EditingCluster, factors } from '../../../src/features/editing/editing-cluster.ts'
import { watched } from '../../../src/features/repair/watched.ts'
import { runInProcess } from '../../commands/run-in-process.ts'
import { interceptMessages } from '../../folders/job-messages.ts'
import { serveApi } from '../../http/serve-api.ts'
import { temporaryFolder } from '../../temporary-folder.ts'

/** Starts two servers, with one ordinary file. Requests for missing blocks fail at once. */
async function twoServers () {
  const [cluster, folder] = [await EditingCluster.of(factors(1), factors(1)), await temporaryFolder()]
  const [near, far] = [cluster.at(0), cluster.at(1)]
  const absent = new Set<string | undefined>()
  for (const { connector } of [near, far]) {
    connector.before('pin', (cid) => {
      if (absent.has(cid?.toString())) throw new Error('no provider')
    })
  }
  const clock = { ...systemClock, sleep: vi.fn(systemClock.sleep) }
  const routes = [...backupRoutes, ...inventoryRoutes((await watched(near)).inventory)]
  const { host } = await serveApi(createApi(near.peer, { routes, clock }))
  const messages = interceptMessages()
  await cluster.pinnedOn(1, await cluster.add('kept', { name: 'kept', userAllocations: [near.id] }))
  async function run (args: readonly string[], job?: string) {
    clock.sleep.mockClear()
    const env = job === undefined ? {} : { PINSWARM_JOB: job, PINSWARM_JOB_INTERVAL: '86400000' }
    return {
      ...await runInProcess(runClient, ['--host', host, ...args], { env }),
      messages: messages.splice(0).filter((message) => message !== 'progress'),
      longSearches: clock.sleep.mock.calls.filter(([ms]) => ms === 60_000).length
    }
  }
  return {
    cluster,
    near,
    far,
    folder,
    run,
    job: async (kind = 'repeat') => await run(['backup', folder], kind),
    accept: async () => await run(['backup', '--accept-loss', folder]),
    /** Pins a CID without its content, and waits until the holder has tried to fetch it. */
    pinAbsent: async (name: string, holder = near) => {
      const bytes = new TextEncoder().encode(name)
      const cid = CID.createV1(0x55, await sha256.digest(bytes))
      absent.add(cid.toString())
      await near.peer.pin(cid, { name, userAllocations: [holder.id] })
      await cluster.until(async () =>
        expect((await near.peer.status(cid)).peerMap.get(holder.id.toString())?.status).toBe('pin_error')
      )
      return { cid, bytes }
    },
    supply: async ({ connector }: Member, block: Block) => {
      connector.addBlock(block)
      absent.delete(block.cid.toString())
      await near.peer.recover(block.cid)
      await cluster.pinnedOn(1, block.cid)
    },
    disconnect: async () => {
      cluster.network.partition([near.id], [far.id])
      await cluster.clock.advance(120_000)
    }
  }
}

it('backs up the rest without a long search, lists each pin once, and lets a first run save its job', async () => {
  const { far, near, folder, run, job, accept, pinAbsent } = await twoServers()
  for (let at = 0; at < 40; at++) await pinAbsent(`typo${at}`, at % 10 === 0 ? far : near)
  const first = await job('first')
  expect(first).toMatchObject({ code: 1, longSearches: 0, messages: [{ leftOut: { length: 40 } }, 'stored'] })
  expect(first.stdout).toContain('Backed up 1 file as snapshot 1')
  expect(first.stderr.match(/^typo\d+@\w+: no machine has its content$/gm)).toHaveLength(40)
  expect(first.stderr).toContain(`backup --accept-loss ${folder}`)

  expect((await accept()).stdout).toContain('Accepted 40 losses')
  const later = await job()
  expect(later).toMatchObject({ code: 0, longSearches: 0, messages: [] })
  expect(later.stderr).not.toContain('typo')
  expect(later.stdout).toContain('Left out 40 files whose loss you have accepted')
  expect(JSON.parse((await run(['--enc=json', 'backup', folder])).stdout))
    .toMatchObject({ complete: 1, incomplete: 40, accepted: 40 })
  expect(JSON.parse((await run(['--enc=json', 'backup', '--verify', folder])).stdout))
    .toMatchObject({ never_copied: 40, lost_files: 0 })

  await pinAbsent('another')
  expect(await job()).toMatchObject({
    code: 1,
    messages: [{ leftOut: [expect.stringMatching(/^another@/)] }, 'stored']
  })
})

it('copies an accepted pin once its content has arrived', async () => {
  const { near, folder, run, job, accept, pinAbsent, supply } = await twoServers()
  const block = await pinAbsent('late')
  await job('first')
  await accept()
  await supply(near, block)
  expect(await job()).toMatchObject({ code: 0, stdout: expect.stringMatching(/^Backed up 2 files.*\n$/) as string })
  expect((await run(['cat', '--backup', folder, 'late'])).stdout).toBe('late')
  expect((await accept()).stdout).toBe('The backup has no known loss.\n')
})

it.for(['near', 'far'] as const)('accepts no pin of the %s server while the far one is offline', async (holder) => {
  const servers = await twoServers()
  await servers.pinAbsent('unsure', servers[holder])
  await servers.disconnect()
  expect(await servers.job('first')).toMatchObject({ code: 1, longSearches: 1, messages: [] })
  expect((await servers.accept()).stdout).toBe('The backup has no known loss.\n')
  expect(await servers.job()).toMatchObject({ code: 1, messages: [] })
})

it('does not take a holder that has just become unreachable for one without the content', async () => {
  const { cluster, near, far, job, accept, pinAbsent } = await twoServers()
  await pinAbsent('unsure', far)
  cluster.network.partition([near.id], [far.id])
  expect(await cluster.run(job('first'))).toMatchObject({ code: 1, messages: [] })
  expect((await accept()).stdout).toBe('The backup has no known loss.\n')
})

it('fails for an accepted pin only while its own holder is offline', async () => {
  const { cluster, far, job, accept, pinAbsent, disconnect } = await twoServers()
  await pinAbsent('here')
  await pinAbsent('there', far)
  await job('first')
  await accept()
  await disconnect()
  const { code, stderr, messages } = await job()
  expect([code, messages, stderr.match(/^\w+(?=@)/gm)]).toEqual([1, [], ['there']])
  cluster.network.heal()
  await cluster.network.connectAll()
  await cluster.clock.advance(60_000)
  expect((await job()).code).toBe(0)
})

it('is no success if another file fails, whose holder reports a copy', async () => {
  const { far, job, accept, pinAbsent, supply } = await twoServers()
  await pinAbsent('typo')
  await supply(far, await pinAbsent('remote', far))
  expect(await job('first')).toMatchObject({ code: 1, longSearches: 1, messages: [] })
  expect((await accept()).stderr).toMatch(/^typo@\w+: no machine has its content\n$/)
})

it('keeps an acceptance after the backup of a selection, but not in a damaged record', async () => {
  const { folder, run, job, accept, pinAbsent } = await twoServers()
  const { cid } = await pinAbsent('typo')
  await job('first')
  await accept()
  expect([(await run(['backup', folder, 'kept'])).code, (await job()).code]).toEqual([0, 0])
  await writeFile(join(folder, 'absent-pins'), `${cid.toString()} accept`)
  expect((await job()).code).toBe(1)
})

it('accepts a pin only for an intact line of the record', async () => {
  const word = fc.oneof(fc.constantFrom('bafkqaaa', ' accepted', ' found', '\n', ' '), fc.string({ maxLength: 3 }))
  await fc.assert(
    fc.property(fc.array(word, { maxLength: 20 }), (words) => {
      const record = decodeAbsent(words.join(''))
      for (const entry of record) expect(words.join('').split('\n')).toContain(entry.join(' '))
      expect(decodeAbsent(encodeAbsent(record))).toEqual(record)
    }),
    { seed: 1, numRuns: 500 }
  )
})
