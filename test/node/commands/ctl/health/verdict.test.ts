/** Tests the commands that store content against servers that can and cannot tell whether it is safe. */
import { join } from 'node:path'
import { describe, expect, it, vi } from 'vitest'
import { runClient } from '../../../../../node/commands/client.ts'
import { DamageError } from '../../../../../node/commands/ctl/command.ts'
import { safetyError } from '../../../../../node/commands/ctl/import-kubo/report.ts'
import { requireSafe } from '../../../../../node/commands/ctl/verdict.ts'
import { createApi } from '../../../../../src/api/api.ts'
import { ClusterClient } from '../../../../../src/api/client.ts'
import { shortageText } from '../../../../../src/api/client/verdict.ts'
import { replicationApi } from '../../../../../src/api/definitions/replication.ts'
import { ApiError } from '../../../../../src/api/errors.ts'
import { handle } from '../../../../../src/api/routes/handle.ts'
import { nameRoutes } from '../../../../../src/api/routes/names.ts'
import { FewerCopiesError } from '../../../../../src/base/errors.ts'
import { serveApi } from '../../../http/serve-api.ts'
import { runInProcess } from '../../run-in-process.ts'
import { failure, publisher } from '../publish/publisher.ts'

/**
 * `starting` and `untrusted` are the state `unknown` with that reason. With `unsupported`, the server acts as 0.5.0
 * does.
 */
type Report = 'safe' | 'at_risk' | 'unknown' | 'starting' | 'untrusted' | 'unsupported'

/** Starts a server that gives these reports about every file in turn, and then repeats the last one. */
async function serverThatReports (last: Report, earlier: Report[] = []) {
  const server = await publisher()
  const check = handle(replicationApi.checkFiles, async (_, { cids = '' }) => {
    const report = earlier.shift() ?? last
    if (report === 'unsupported') throw new ApiError(404, 'not found')
    const state = report === 'starting' || report === 'untrusted' ? 'unknown' : report
    const missing = state === 'safe' ? {} : { id: state === 'unknown' ? 'unverified' : 'offline' } as const
    const file = { kind: 'file', size: 1, state, copies: state === 'safe' ? 2 : 1, minimum: 2, missing } as const
    return {
      caveats: report === 'starting' ? [report] : [],
      files: cids.split(',').map((cid) => ({ ...file, cid })),
      peernames: { id: 'attic' },
      untrusted: report === 'untrusted'
    }
  })
  const routes = [check, ...nameRoutes]
  const { host, base } = await serveApi(createApi(server.peer, { routes }))
  const run = async (...args: string[]) => await runInProcess(runClient, ['--host', host, ...args], server)
  return { ...server, base, run }
}

const doubt = 'cannot tell whether there are enough copies of the content, because attic has not confirmed its copy'

it.for(
  [
    [['starting', 'starting', 'starting'], 'safe', 0, ''],
    // A server of 0.6.0 drops the caveat a moment before it gives up on its members.
    [['starting', 'unknown'], 'at_risk', 4, 'attic is offline'],
    [[], 'unknown', 4, doubt],
    [[], 'untrusted', 0, 'warning: this machine cannot tell'],
    [[], 'unsupported', 0, '']
  ] as const
)('after the reports %j and %s, add --wait exits with %i', async ([earlier, last, code, text]) => {
  const { folder, write, run } = await serverThatReports(last, [...earlier])
  await write({ note: 'text' })
  expect(await run('add', '--wait', join(folder, 'note'))).toMatchObject(failure(text, code))
})

it.for([[[], 0], [['--wait-timeout', '3s'], 62]] as const)(
  'add --wait %j says once that it waits for a server that has just started',
  async ([flags, code]) => {
    const { folder, write, run } = await serverThatReports(code === 0 ? 'safe' : 'starting', ['starting', 'starting'])
    await write({ note: 'text' })
    const result = await run('add', '--wait', ...flags, join(folder, 'note'))
    expect([result.code, result.stderr.match(/^waiting: .*/gm)]).toEqual([code, [
      expect.stringContaining('still contacting the other machines, and attic has not confirmed its copy')
    ]])
  }
)

it('names the version that a publish without --wait has made current, although it fails', async () => {
  const { names, folder, write, run, state } = await serverThatReports('at_risk')
  const create = names.publish.bind(names)
  vi.spyOn(names, 'publish').mockImplementation(async (...args) => {
    await create(...args)
    throw new FewerCopiesError('the content', 1, 2, ['attic: no space'])
  })
  await write({ note: 'text' })
  const result = await run('publish', '--name', 'docs', folder)
  expect(result).toMatchObject(failure(`Published docs as version ${(await state())?.current.cid.slice(-6)}, but`, 2))
  expect(result.stderr).toContain('attic: no space')
})

it('fails every wait for a verdict if the state stays unknown', async () => {
  const { base, folder, publish, run } = await serverThatReports('unknown')
  const { version: { content } } = await publish({ note: 'text' })
  const lines = [['pin', 'add', '--wait', content], ['publish', '--name', 'docs', folder]]
  for (const args of lines) expect(await run(...args), args.join(' ')).toMatchObject(failure(doubt, 4))
  expect(await run('pin', 'add', '--wait', '--wait-timeout', '2s', content)).toMatchObject({ code: 62 })
  await expect(new ClusterClient({ url: base }).waitFor(content, 'pinned', { safe: true, interval: 1 }))
    .rejects.toMatchObject({ name: 'NotSafeError', message: expect.stringContaining(doubt) as string })
})

describe.each([['safe', 0], ['unknown', 4], ['untrusted', 2], ['unsupported', 2]] as const)(
  'if the state is %s',
  (state, code) => {
    const shortage = new FewerCopiesError('the content', 1, 2, ['attic: no space'])
    const expected = { code, stderr: expect.stringContaining(code === 0 ? '' : 'attic: no space') as string }

    it(`add --wait exits with ${code} after an upload that reached too few machines`, async () => {
      const { peer, folder, write, run } = await serverThatReports(state)
      const add = peer.add.bind(peer)
      vi.spyOn(peer, 'add').mockImplementation(async function* (...args) {
        yield* add(...args)
        throw shortage
      })
      await write({ note: 'text' })
      expect(await run('add', '--wait', join(folder, 'note'))).toMatchObject(expected)
    })

    it(`publish --wait and name rollback --wait exit with ${code} after such an upload`, async () => {
      const { names, folder, write, publish, run } = await serverThatReports(state)
      const { id } = await publish({ note: 'one' })
      const create = names.publish.bind(names)
      vi.spyOn(names, 'publish').mockImplementation(async (...args) => {
        await create(...args)
        throw shortage
      })
      await write({ note: 'two' })
      expect(await run('publish', '--wait', '--name', 'docs', folder)).toMatchObject(expected)
      expect(await run('name', 'rollback', '--wait', 'docs', id)).toMatchObject(expected)
    })

    it('add --wait fails if a holder does, and says that the copies suffice only if it knows', async () => {
      const { peer, folder, write, run } = await serverThatReports(state)
      const statusOf = peer.status.bind(peer)
      vi.spyOn(peer, 'status').mockImplementation(async (...args) => {
        const status = await statusOf(...args)
        const failed = [...status.peerMap].map(([id, info]) => [id, { ...info, status: 'cluster_error' }] as const)
        return { ...status, peerMap: new Map(failed) }
      })
      await write({ note: 'text' })
      const result = await run('add', '--wait', join(folder, 'note'))
      expect([result.code, result.stderr.includes('has its minimum number of copies')]).toEqual([
        code === 4 ? 4 : 1,
        state === 'safe'
      ])
    })

    it(`restore and import-kubo ${code === 0 ? 'rely on the verdict' : 'get no verdict, which fails the import'}`, async () => {
      const { base, publish } = await serverThatReports(state)
      const { version } = await publish({ note: 'text' })
      const client = new ClusterClient({ url: base }).json
      const context = { client, program: 'pinswarm', signal: new AbortController().signal, err: () => {} }
      expect(await requireSafe(context, [version.cid]).catch((error: unknown) => error))
        .toEqual(code === 4 ? expect.any(DamageError) : code === 0)
      expect(await safetyError(context, [version.cid])).toEqual(code === 0 ? undefined : expect.any(DamageError))
    })
  }
)

it('does not count a holder twice if it has an older version and fetches the current one', () => {
  const named = { name: 'photos', content: 'content', versions: 2, conflicts: 0, degraded: 1 }
  const missing = { office: 'fetching', attic: 'full' } as const
  const file = { cid: 'cid', kind: 'folder', size: 1, state: 'at_risk', copies: 1, minimum: 2, missing, named } as const
  expect(shortageText({ short: [file], total: 1, peernames: { attic: 'attic' } }))
    .toBe('an older version has 1 of 2 copies, because attic has no space')
})
