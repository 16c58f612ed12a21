/** Calls the functions for folders of `pinswarm/node`, through a peer and through its REST API. */
import { randomBytes } from 'node:crypto'
import { mkdir, rename, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterEach, expect, it, onTestFinished, vi } from 'vitest'
import {
  createNodePeer,
  FolderDecisionError,
  type FolderPlan,
  type FolderProgress,
  publishFolder,
  syncFolder,
  updateFolder
} from '../../../node/index.ts'
import { ClusterClient } from '../../../src/api/client.ts'
import { temporaryFolder } from '../temporary-folder.ts'
import { Family, settleFiles, textsIn } from './family.ts'

afterEach(() => void vi.restoreAllMocks())

const file = (change: string, path: string) => ({ change, path, isFolder: false })

it('publishes, updates and syncs through a peer that has no REST API', async () => {
  settleFiles()
  const home = await temporaryFolder()
  const [one, two, three] = ['one', 'two', 'three'].map((name) => join(home, name)) as [string, string, string]
  const peer = await createNodePeer({ folder: join(home, 'peer'), restApi: false })
  onTestFinished(async () => await peer.stop())
  await peer.start()
  await peer.ready()
  const progress: FolderProgress[] = []
  const options = {
    name: 'docs',
    environment: { HOME: home },
    onProgress: (each: FolderProgress) => progress.push(each)
  }
  await mkdir(one)
  await writeFile(join(one, 'a'), 'a')
  await writeFile(join(one, 'large'), randomBytes(700_000))
  const outgoing = [file('added', 'a'), file('added', 'large')]
  expect(await publishFolder(peer, one, { ...options, dryRun: true })).toMatchObject({ outgoing, version: undefined })
  expect(await peer.names.get('docs')).toBeUndefined()
  expect(await publishFolder(peer, one, { ...options, merge: true, keep: 3, keepMonthly: 2 }))
    .toMatchObject({ outgoing, changed: true, version: { keep: 3, keepMonthly: 2, writer: peer.name }, problems: [] })

  expect(await updateFolder(peer, two, options)).toMatchObject({ incoming: outgoing, problems: [] })
  expect(await syncFolder(peer, three, options)).toMatchObject({ incoming: outgoing, outgoing: [], changed: false })
  expect([textsIn(two), textsIn(three)]).toEqual([textsIn(one), textsIn(one)])
  for (const phase of ['reading', 'sending', 'receiving']) {
    expect(Math.max(...progress.map((each) => each.phase === phase ? each.bytes : 0))).toBeGreaterThanOrEqual(700_000)
  }

  await rename(join(three, 'large'), join(three, 'moved'))
  await rm(join(three, 'a'))
  const changes = [file('removed', 'a'), { ...file('moved', 'moved'), from: 'large' }]
  expect(await syncFolder(peer, three, { environment: options.environment })).toMatchObject({ outgoing: changes })
  expect(await syncFolder(peer, one, options)).toMatchObject({ incoming: changes, trash: { files: 1, bytes: 1 } })
  await writeFile(join(two, 'moved'), 'my own')
  expect(await updateFolder(peer, two, options)).toMatchObject({ problems: [{ path: 'moved' }] })
})

it('asks its callback for decisions, and can be cancelled', async () => {
  settleFiles()
  const family = await Family.start(1)
  const [anna, ben] = [await family.person(), await family.person()]
  const client = new ClusterClient({ url: `http://127.0.0.1:${family.ports[0]}` })
  await anna.write({ hers: 'h'.repeat(700_000) })
  await anna.sync('--name', 'photos')
  await ben.write({ his: 'his' })
  const sync = async (options = {}) =>
    await family.complete(syncFolder(client, ben.folder, { name: 'photos', environment: ben.env, ...options }))
  const plan = { outgoing: [file('added', 'his')], incoming: [file('added', 'hers')], decisions: [{ kind: 'join' }] }
  expect(await sync({ dryRun: true })).toMatchObject(plan)
  for (const options of [{}, { decide: () => false }]) {
    const error = await sync(options).catch((cause: unknown) => cause)
    expect([error instanceof FolderDecisionError, error]).toMatchObject([true, { plan }])
  }
  expect([ben.files, await family.files()]).toEqual([{ his: 'his' }, anna.files])

  const [asked, cancel] = [[] as FolderPlan[], new AbortController()]
  await expect(sync({
    signal: cancel.signal,
    decide: (_: unknown, given: FolderPlan) => asked.push(given) > 0,
    onProgress: ({ phase }: FolderProgress) => phase === 'receiving' && cancel.abort()
  })).rejects.toMatchObject({ name: 'AbortError' })
  expect([asked, ben.files]).toMatchObject([[plan], { his: 'his' }])
  expect(Object.keys(ben.files)).toEqual(['his'])
  await sync()
  expect(ben.files).toEqual({ ...anna.files, his: 'his' })
})
