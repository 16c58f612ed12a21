/** Tests the commands that store content against servers that can and cannot tell whether it is safe. */
import { join } from 'node:path'
import { describe, expect, it, vi } from 'vitest'
import { runClient } from '../../../../node/commands/client.ts'
import { DamageError } from '../../../../node/commands/ctl/command.ts'
import { safetyError } from '../../../../node/commands/ctl/import-kubo/report.ts'
import { requireSafe } from '../../../../node/commands/ctl/verdict.ts'
import { createApi } from '../../../../src/api/api.ts'
import { ClusterClient } from '../../../../src/api/client.ts'
import { replicationApi } from '../../../../src/api/definitions/replication.ts'
import { ApiError } from '../../../../src/api/errors.ts'
import { handle } from '../../../../src/api/routes/handle.ts'
import { nameRoutes } from '../../../../src/api/routes/names.ts'
import { FewerCopiesError } from '../../../../src/base/errors.ts'
import { serveApi } from '../../http/serve-api.ts'
import { runInProcess } from '../run-in-process.ts'
import { publisher } from './publish/publisher.ts'

/** Starts a server that reports every file in this state. If it is `unsupported`, the server acts as 0.5.0 does. */
async function serverThatReports (state: 'safe' | 'unknown' | 'unsupported') {
  const server = await publisher()
  const check = handle(replicationApi.checkFiles, async (_, { cids = '' }) => {
    if (state === 'unsupported') throw new ApiError(404, 'not found')
    const file = { kind: 'file', size: 1, state, copies: 2, minimum: 2, missing: {} } as const
    return { caveats: [], files: cids.split(',').map((cid) => ({ ...file, cid })), peernames: {} }
  })
  const routes = [check, ...nameRoutes]
  const { host, base } = await serveApi(createApi(server.peer, { routes }))
  const run = async (...args: string[]) => await runInProcess(runClient, ['--host', host, ...args], server)
  return { ...server, base, run }
}

describe.each([['safe', 0], ['unknown', 2], ['unsupported', 2]] as const)('if the state is %s', (state, code) => {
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

  it('add --wait exits with 1 if a holder fails, and says that the copies suffice only if it knows', async () => {
    const { peer, folder, write, run } = await serverThatReports(state)
    const statusOf = peer.status.bind(peer)
    vi.spyOn(peer, 'status').mockImplementation(async (...args) => {
      const status = await statusOf(...args)
      const failed = [...status.peerMap].map(([id, info]) => [id, { ...info, status: 'cluster_error' }] as const)
      return { ...status, peerMap: new Map(failed) }
    })
    await write({ note: 'text' })
    const result = await run('add', '--wait', join(folder, 'note'))
    expect([result.code, result.stderr.includes('has its minimum number of copies')]).toEqual([1, state === 'safe'])
  })

  it(`restore and import-kubo ${code === 0 ? 'rely on the verdict' : 'get no verdict, which fails the import'}`, async () => {
    const { base, publish } = await serverThatReports(state)
    const { version } = await publish({ note: 'text' })
    const client = new ClusterClient({ url: base }).json
    const context = { client, program: 'pinswarm', signal: new AbortController().signal, err: () => {} }
    expect(await requireSafe(context, [version.cid])).toBe(code === 0)
    expect(await safetyError(context, [version.cid])).toEqual(code === 0 ? undefined : expect.any(DamageError))
  })
})
