/**
 * Puts three real servers through a series of states. In each, every command, the alerts and the dashboard's data must
 * give the same answer to the question whether the files are safe. The tests share the cluster, and run in order.
 */
import { ClassicLevel } from 'classic-level'
import { CID } from 'multiformats/cid'
import { mkdtemp, rename, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, beforeEach, expect, it, onTestFinished, vi } from 'vitest'
import { runCtl } from '../../../node/commands/ctl/program.ts'
import { folderAt } from '../../../node/folder/folder.ts'
import { setUpFolder } from '../../../node/folder/setup.ts'
import type { FileState } from '../../../src/api/client.ts'
import { headlineOf } from '../../../src/api/overview/headline.ts'
import { stateTexts } from '../../../src/api/overview/phrases.ts'
import { createPinsvcApi } from '../../../src/api/pinsvc/pinsvc.ts'
import { fileStates } from '../../../src/features/repair/inventory/report.ts'
import { untilCandidates } from '../../candidates.ts'
import { MemoryCluster } from '../../src/api/memory-cluster.ts'
import { runInProcess, type RunResult } from '../commands/run-in-process.ts'
import { serveApi } from '../http/serve-api.ts'
import { restUrl } from '../stored/content.ts'
import { contentOf } from './files.ts'
import { Server } from './server.ts'
import { until } from './until.ts'

type States = Readonly<Record<string, FileState>>

let root: string
let a: Server
let b: Server
let c: Server
let probes = 0

const allSafe: States = { notes: 'safe', photos: 'safe', triple: 'safe', single: 'safe' }
const flat = (text: string): string => text.replaceAll(/\s+/g, ' ')

async function write (name: string, size = 1000, seed = name): Promise<string> {
  await writeFile(join(root, name), contentOf(seed, size))
  return join(root, name)
}

/** Runs a command as a person does, and returns its output without line breaks. */
async function onTerminal (server: Server, line: string): Promise<RunResult> {
  const before = process.stdout.isTTY
  process.stdout.isTTY = true
  const { code, stdout, stderr } = await server.run(line, 120).finally(() => process.stdout.isTTY = before)
  return { code, stdout: flat(stdout), stderr: flat(stderr) }
}

async function listed (server: Server, name = ''): Promise<States> {
  const output = await server.must(`--enc json ls ${name}`.trim())
  const rows = JSON.parse(`[${output.replaceAll(/\}\s*\{/g, '},{')}]`) as Array<{ name: string, state: FileState }>
  return Object.fromEntries(rows.map((row) => [row.name, row.state]))
}

/** Waits until every source gives these states, and returns what `status` prints. */
async function expectStates (states: States, server = a): Promise<string> {
  const counts = Object.fromEntries(
    fileStates.map((state) => [state, Object.values(states).filter((each) => each === state).length])
  ) as Record<FileState, number>
  const short = counts.at_risk + counts.unavailable
  return await until(async () => {
    expect(await listed(server), 'ls').toEqual(states)
    for (const [name, state] of Object.entries(states)) expect(await listed(server, name)).toEqual({ [name]: state })

    const inventory = await server.client.inventory()
    expect(inventory.states, 'the inventory').toMatchObject(
      Object.fromEntries(fileStates.map((state) => [state, { files: counts[state] }]))
    )
    expect((await server.client.replication()).items?.states, 'the report').toEqual(counts)
    const status = await onTerminal(server, 'status')
    expect(status.stdout).toContain(headlineOf({ kind: 'loaded', inventory }).sentence)

    const health = await onTerminal(server, 'health replication')
    expect([health.code, (await server.run('health replication')).code]).toEqual(short === 0 ? [0, 0] : [4, 4])
    expect(health.stdout).toContain(`Items: ${Object.keys(states).length} `)
    for (const state of fileStates.filter((each) => counts[each] > 0)) {
      expect(health.stdout).toContain(` ${stateTexts[state]}: ${counts[state]} `)
    }
    // The remedies contain a countdown and the free space, which may change between the two commands.
    const [, remedies = ''] = /What to do: (.*?)(?: Monitoring:|$)/.exec(status.stdout.replaceAll(/[\d.]+/g, '')) ?? []
    if (short > 0) expect(health.stdout.replaceAll(/[\d.]+/g, '')).toContain(remedies.trim())

    const alerts = flat((await server.run('health problems')).stdout)
    const alerted = (text: string): number => Number(new RegExp(`(\\d+) items? ha\\w+ ${text}`).exec(alerts)?.[1] ?? 0)
    expect([alerted('too few copies'), alerted('no reachable copy')], alerts).toEqual([short, counts.unavailable])
    return status.stdout
  })
}

/** Adds a new file with `--wait`, checks its state against the exit code, and removes it again. */
async function probe (size?: number): Promise<RunResult> {
  const name = `probe-${++probes}`
  const result = await a.run(`add --wait ${await write(name, size)}`)
  // While a holder retries a failed pin, the file is `pending` for a moment.
  const expected = result.code === 4 ? ['at_risk', 'pending'] : ['safe']
  expect(expected, result.stderr).toContain((await listed(a, name))[name])
  await a.must(`rm ${name}`)
  return result
}

beforeAll(async () => {
  root = await mkdtemp(join(tmpdir(), 'pinswarm-verdict-'))
  ;[a, b, c] = [await Server.at(root, 'a'), await Server.at(root, 'b'), await Server.at(root, 'c')]
  await setUpFolder(folderAt(a.folder), { ipfs: 'helia', repair: true, manager: true, environment: a.environment })
  await a.start()
  await a.peer.ready()
  for (const server of [b, c]) {
    const [invitation] = /eyJ\S+/.exec(await a.must('invite --uses 1 --role member')) ?? []
    await server.must(`service join --yes ${invitation}`)
    await server.start()
  }
  await untilCandidates(a.peer.cluster, 3)
  for (const version of ['1', '2']) {
    await a.must(`publish --wait --name notes ${await write('notes', 1000, `notes ${version}`)}`)
    await a.must(`publish --wait --name photos --copies 3 ${await write('photos', 1000, `photos ${version}`)}`)
  }
  await a.must(`add --wait --copies 3 ${await write('triple')}`)
  // The backup comes first, because it would leave a spare copy of the next file on this server.
  expect((await onTerminal(a, `backup ${root}/backup`)).stdout).toContain('Backed up 3 items and 2 older versions')
  await a.must(`add --wait --copies 1 --allocations ${c.peer.peerId.toString()} ${await write('single')}`)
}, 120_000)

// After a failure, the state of the cluster is unknown, and each further test would only wait for its timeout.
beforeEach(({ task: { file } }) => {
  expect(file.tasks.filter(({ result }) => result?.state === 'fail').map(({ name }) => name), 'failed earlier').toEqual(
    []
  )
})

afterAll(async () => {
  await Promise.all([a, b, c].map(async (server) => await server.stop()))
  await rm(root, { recursive: true, force: true })
})

it('all copies are on one computer', async () => {
  expect(await expectStates(allSafe)).toContain('3 items (3.0 kB) have 3 copies each, but all on one computer')
  expect(await a.must('ls notes')).toContain('safe, one computer')
  expect(await a.must('health replication')).toContain('3 items have all copies on one computer')
  expect(await probe()).toMatchObject({ code: 0, stderr: '' })
})

it('an expiring file is added again without an expiry', async () => {
  await a.must(`add --expire-in 1h ${await write('brief')}`)
  expect((await a.run(`add --wait ${join(root, 'brief')}`)).stderr).toContain('is now kept permanently')
  expect((await a.run(`add ${join(root, 'brief')}`)).stderr).toBe('already stored as brief\n')
  await a.must('rm brief')
})

it('a server is dead', async () => {
  await b.stop()
  const states: States = { ...allSafe, photos: 'at_risk', triple: 'at_risk' }
  expect(await expectStates(states)).toMatch(/^2 items have too few copies: b has been offline/)
  await expectStates(states, c)
  expect(await probe()).toMatchObject({ code: 0, stderr: '' })
})

it('all other servers are dead', async () => {
  await c.stop()
  const states: States = { notes: 'at_risk', photos: 'at_risk', triple: 'at_risk', single: 'unavailable' }
  await expectStates(states)
  await until(async () => expect((await a.client.inventory()).caveats).toContain('isolated'))
  expect(await probe()).toMatchObject({
    code: 4,
    stderr: expect.stringMatching(
      /1 of 2 copies, because 2 machines are offline\. The content is stored, and will be copied/
    ) as string
  })

  const late = await write('late')
  const warned = {
    code: 0,
    stderr: expect.stringMatching(/warning: the content (has|can get only) 1 of 2 copies/) as string
  }
  expect(await a.run(`add ${late}`)).toMatchObject(warned)
  expect(await runInProcess(runCtl, ['--host', restUrl(a.peer), 'add', '--wait', '--name', 'late', late]))
    .toMatchObject(warned)
  expect(await a.run(`add --wait --wait-timeout 5s ${late}`))
    .toMatchObject({ code: 62, stderr: expect.stringContaining('waiting: the content has 1 of 2 copies') as string })
  const cid = await a.must(`add -Q ${late}`)
  expect([
    (await a.run(`pin add --wait --name late ${cid}`)).code,
    (await a.run(`pin add --wait --wait-limit 1 --name late ${cid}`)).code
  ])
    .toEqual([4, 0])
  await expect(a.client.waitFor(cid, 'pinned', { safe: true }))
    .rejects.toMatchObject({ name: 'NotSafeError', file: { state: 'at_risk', copies: 1 } })
  await expect(a.peer.put('library', { name: 'library', safe: true })).rejects.toThrow('1 of 2 copies')
  const publish = `publish --name notes ${join(root, 'notes')}`
  expect([(await a.run(publish)).code, (await a.run(`${publish} --wait`)).code]).toEqual([0, 4])
  expect((await a.run(`restore ${root}/backup notes`)).code).toBe(4)
  const remote = new MemoryCluster()
  await remote.pin(CID.parse(cid))
  const pinImport = `pin import --service ${(await serveApi(createPinsvcApi(remote))).base} --token any`
  expect(await a.run(`${pinImport} --no-wait`)).toMatchObject(warned)
  expect((await a.run(pinImport)).code).toBe(4)

  // A dead machine does not hold the files that were added after its death.
  await until(async () => {
    const { peers } = await a.client.inventory()
    expect(peers.find(({ peername }) => peername === 'b')).toMatchObject({ files: 5, held: { files: 3 } })
  })
  await a.must('rm late library')
})

it('the servers have returned, on separate computers', async () => {
  const waiting = a.run(`add --wait --wait-timeout 2m ${await write('patient')}`)
  await until(async () => expect(await listed(a, 'patient')).toEqual({ patient: 'at_risk' }))
  for (const server of [b, c]) {
    server.environment['CLUSTER_HOSTID'] = server.folder
    await server.start()
  }
  expect((await waiting).code).toBe(0)
  await a.must('rm patient')
  expect(await expectStates(allSafe)).toMatch(/^3 items \(3.0 kB\) are safe, with 3 copies each/)
  expect(await a.must('ls')).not.toContain('one computer')
  await a.peer.put('library', { name: 'library', safe: true })
  await a.must('rm library')
})

it('a disk is dead', async () => {
  await rename(join(c.folder, 'helia'), join(root, 'unmounted'))
  const status = await expectStates({ notes: 'safe', photos: 'at_risk', triple: 'at_risk', single: 'unavailable' })
  expect(status).toMatch(/c +storage failed/)
  await until(async () =>
    expect((await onTerminal(a, 'status')).stdout).toMatch(/The storage of c does not work: \S.* accept/)
  )
  expect(await a.must('health replication').catch(String)).toContain('Machines whose storage has failed')
  expect((await probe()).code).not.toBe(4)
})

it('the only copy of a file is lost with that disk', async () => {
  await c.must('service store accept')
  const status = await expectStates({ ...allSafe, single: 'unavailable' })
  expect(status).toMatch(/^1 item has no reachable copy\. .*No machine can supply 1 item.*pinswarm restore/)
  expect(status).not.toContain('recover')
})

it('the lost file is added again', async () => {
  await untilCandidates(a.peer.cluster, 3)
  expect(await a.run(`add --wait --allocations ${c.peer.peerId.toString()} ${join(root, 'single')}`))
    .toMatchObject({ code: 0, stderr: 'single had no reachable copy, and is stored again\n' })
  await expectStates(allSafe)
})

it('the other members are full', async () => {
  for (const server of [b, c]) await server.must('settings set storage-limit=1MB')
  expect(await probe(2e6)).toMatchObject({
    code: 4,
    stderr: expect.stringContaining('2 machines have no space') as string
  })

  // Repeating a publish that has failed for lack of copies fails again.
  const publish = `publish --name large ${await write('large', 2e6)}`
  expect([(await a.run(publish)).code, (await a.run(publish)).code]).toEqual([2, 4])
  expect(await expectStates({ ...allSafe, large: 'at_risk' })).toContain('b lacks the space for 1 item')
  expect((await a.run(`publish --wait --name large ${await write('large', 2e6, 'second')}`)).code).toBe(4)

  for (const server of [b, c]) await server.must('settings set storage-limit=10GB')
  await expectStates({ ...allSafe, large: 'safe' })
  expect((await a.run(publish)).code).toBe(0)
  await a.must('rm --yes large')
})

it('repair is off, so that no reconciler makes the report', async () => {
  for (const server of [a, b, c]) await server.must('settings set repair=off')
  await until(async () => expect((await a.client.replication()).reconciler).toBeUndefined())
  await b.stop()
  const states: States = { ...await listed(a), photos: 'at_risk', triple: 'at_risk' }
  for (const server of [a, c]) await expectStates(states, server)
  await b.start()
  await expectStates(allSafe)
})

it('a server is behind, because it cannot write its pinset', async () => {
  const batch = Reflect.get(ClassicLevel.prototype, '_batch') as (...args: unknown[]) => Promise<void>
  const spy = vi.spyOn(ClassicLevel.prototype as unknown as { _batch: typeof batch }, '_batch')
    .mockImplementation(async function (this: ClassicLevel, ...args) {
      if (this.location.startsWith(b.folder) && !this.location.includes('helia')) {
        throw new Error('IO error: disk failure')
      }
      await batch.apply(this, args)
    })
  onTestFinished(() => spy.mockRestore())
  await untilCandidates(a.peer.cluster, 3)
  await a.must(`add --copies 3 ${await write('recent')}`)
  await until(async () => expect(Object.values(await listed(b))).not.toContain('safe'))
  expect((await onTerminal(b, 'status')).stdout).not.toContain('are safe')
  expect((await a.run(`add --wait --wait-timeout 2s ${await write('probe')}`)).code).toBe(62)
  await a.must('rm probe')
  await vi.waitFor(async () => expect(await listed(a, 'recent')).toEqual({ recent: 'at_risk' }), {
    timeout: 120_000,
    interval: 1000
  })
  expect(await expectStates({ ...allSafe, recent: 'at_risk' })).toContain('b is behind')
  spy.mockRestore()
  await expectStates({ ...allSafe, recent: 'safe' })
}, 240_000)

it('a dead machine with the last copy of a file is removed only after a confirmation or a warning', async () => {
  await a.must(`add --wait --copies 1 --allocations ${b.peer.peerId.toString()} ${await write('last')}`)
  await b.stop()
  await until(async () =>
    expect((await onTerminal(a, 'status')).stdout).toMatch(/^1 item has no reachable copy: b has been offline/)
  )
  const before = [process.stdin.isTTY, process.stderr.isTTY] as const
  process.stdin.isTTY = process.stderr.isTTY = true
  process.stdin.push('n\n')
  const refused = await onTerminal(a, 'peers rm b').finally(() => [process.stdin.isTTY, process.stderr.isTTY] = before)
  expect(refused).toMatchObject({ code: 1, stderr: expect.stringContaining('Remove it anyway? [y/N]') as string })
  const { code, stderr } = await a.run('peers rm b')
  expect([code, flat(stderr)]).toEqual([0, expect.stringMatching(/^warning: b may have the last copy of 1 item\./)])
})
