/** Tests what a restore does to names, what `--verify` finds in earlier snapshots, and reading without a cluster. */
import { readdir, readFile, rename, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, it, onTestFinished, vi } from 'vitest'
import { runClient } from '../../../../node/commands/client.ts'
import { withArchive } from '../../../../node/features/backup/backup-folder.ts'
import { filesOf, listsIn } from '../../../../node/features/backup/file-lists.ts'
import { toArray } from '../../../../src/base/async/to-array.ts'
import { FollowerModeError } from '../../../../src/base/errors.ts'
import { ArchiveCheck } from '../../../../src/features/backup/archive-check.ts'
import { testCid } from '../../../contract/values.ts'
import { failure, publisher } from '../../commands/ctl/publish/publisher.ts'
import { runInProcess } from '../../commands/run-in-process.ts'
import { temporaryFolder } from '../../temporary-folder.ts'

async function start () {
  const [server, backup] = [await publisher({ hasRealClock: true }), await temporaryFolder()]
  return { ...server, backup, backUp: async () => await server.run('backup', backup, '--search-timeout', '200ms') }
}

/** Runs a command on a machine whose folder has no peer. */
const offline = async (...args: string[]) =>
  await runInProcess(runClient, args, { env: { IPFS_CLUSTER_PATH: await temporaryFolder() } })

async function removeCar (backup: string, number: number): Promise<void> {
  for (const extension of ['car', 'index']) await rm(join(backup, `blocks/00000${number}.${extension}`))
}

it('leaves a withdrawn version out, and brings it back on request without changing the site', async () => {
  const { run, succeed, publish, state, cluster, backup, backUp } = await start()
  await publish({ page: 'good' }, '--share')
  const bad = await publish({ page: 'bad' }, '--share')
  await cluster.add('other', { name: 'other' })
  await backUp()
  await succeed('rm', `docs@${bad.id}`, 'other')
  const before = await state()

  const { code, stdout, stderr } = await run('restore', backup)
  expect([code, stdout]).toEqual([0, 'Restored 1 file from snapshot 1.\n1 file was already in the cluster.\n'])
  expect(stderr).toContain(
    `of a name: docs@${bad.id}\nTo bring one back, run: pinswarm restore ${backup} --snapshot 1 NAME@VERSION\n`
  )
  expect((await run('restore', backup, `docs@${bad.id}`)).stderr).toContain(
    `publish ${bad.version.content} --name docs --share\n`
  )
  expect([await state(), await succeed('cat', `docs@${bad.id}/page`)]).toEqual([before, 'bad'])
  await backUp()
  expect((await offline('cat', '--backup', backup, `docs@${bad.id}/page`)).stdout).toBe('bad')

  // After another publish, the version would return as a conflict.
  await publish({ page: 'fixed' }, '--share')
  await succeed('restore', backup, '--snapshot', '1')
  expect((await state())?.conflicts).toEqual([])
  expect((await run('restore', backup, '--snapshot', '1', `/name/docs@${bad.id}`)).stderr).toMatch(
    /^Restored as conflicts/
  )
  expect(await run('cat', `docs@${bad.id}/page`)).toMatchObject(failure(`/name/docs@${bad.id}/page `))
  expect(await succeed('cat', '/name/docs/page')).toBe('fixed')
})

it('restores the current version of a new name first, and its conflict in a second run', async () => {
  const [source, { run, succeed, peer, state }] = [await start(), await start()]
  await source.publish({ a: 'zero' })
  await source.publishConflict()
  await source.backUp()
  const access = peer.backup ?? expect.unreachable()
  const { pinImport } = access
  const imports = vi.spyOn(access, 'pinImport').mockRejectedValueOnce(new Error('no space'))
  expect(await run('restore', source.backup)).toMatchObject(failure('in place of a newer version'))
  expect(await state()).toBeUndefined()

  imports.mockImplementationOnce(pinImport).mockRejectedValue(new Error('no space'))
  expect((await run('restore', source.backup)).code).toBe(1)
  expect((await state())?.versions).toEqual([(await source.state())?.current])
  imports.mockRestore()
  await succeed('restore', source.backup)
  expect(await state()).toEqual(await source.state())
})

it('says how to read a version that retention removes again, and displaces none that it keeps', async () => {
  const { run, succeed, publish, state, backup, backUp } = await start()
  const ids: string[] = []
  for (const page of ['one', 'two', 'three']) ids.push((await publish({ page }, '--keep', '2')).id)
  await backUp()
  await succeed('rm', `docs@${ids[0]}`)
  const { stderr } = await run('restore', backup, `docs@${ids[0]}`)
  expect(stderr).toContain(`retention will remove 1 restored version again, by default in an hour: docs@${ids[0]}`)
  expect(stderr).toContain(`back in the history of their names: docs@${ids[0]}\n`)
  const command = /run: pinswarm (.*) NAME@VERSION/.exec(stderr)?.[1]?.split(' ') ?? []
  expect((await offline(...command, `docs@${ids[0]}/page`, '-o', '-')).stdout).toBe('one')

  // Without the second version, the first is one of the two that are kept.
  await succeed('rm', `docs@${ids[1]}`)
  expect((await run('restore', backup)).stderr).toContain('Skipped 1 version')
  expect((await state())?.versions).toHaveLength(2)
})

it('finds the paths that only an earlier snapshot has lost, and only lists a file that was never copied', async () => {
  const { succeed, publish, peer, folder, backup, backUp } = await start()
  await publish({ 'kept': 'kept', 'sub/kept': 'also kept' })
  await peer.pin(testCid(9), { name: 'absent' })
  expect((await backUp()).code).toBe(1)
  await peer.unpin(testCid(9))
  await publish({ 'sub/lost': 'x'.repeat(300_000) })
  await backUp()
  const { id } = await publish({ more: 'more' })
  await backUp()
  for (const path of ['sub/lost', 'more']) await rm(join(folder, path))
  await succeed('rm', '--yes', 'docs')
  await publish()
  await backUp()
  const verify = async (...flags: string[]) => await offline('backup', '--verify', backup, ...flags)
  expect(await verify()).toMatchObject(failure(': listed in snapshot 1, but never copied completely\n', 0))

  const list = join(backup, 'pins', (await readdir(join(backup, 'pins'))).sort()[0] ?? '')
  await rename(list, `${list}.gone`)
  expect(await verify()).toMatchObject(failure('the list of files beside', 4))
  await rename(`${list}.gone`, list)

  await removeCar(backup, 2)
  const { code, stderr } = await verify()
  expect([code, stderr]).toEqual([4, expect.stringContaining(`docs@${id}: partly lost in snapshot 3: sub\n`)])
  expect(stderr).toContain(': lost in snapshots 2-3\n')
  expect([(await verify('--snapshot', '4')).code, (await verify('--snapshot', '2')).code]).toEqual([0, 4])
})

it('counts all files of a list as copied if its record is missing, and none if its run was interrupted', async () => {
  const { peer, cluster, backup, backUp } = await start()
  await cluster.add('a', { name: 'a' })
  vi.spyOn(peer.backup ?? expect.unreachable(), 'block').mockRejectedValue(new FollowerModeError())
  expect((await backUp()).code).toBe(2)
  expect(await offline('backup', '--verify', backup)).toMatchObject(failure('never copied', 0))
  const record = (await readdir(join(backup, 'pins'))).find((name) => name.endsWith('.uncopied')) ?? ''
  await rm(join(backup, 'pins', record))
  expect(await offline('backup', '--verify', backup)).toMatchObject(failure('lost in snapshot 1', 4))
})

it('does not reuse the number of a lost snapshot', async () => {
  const { cluster, backup, backUp } = await start()
  await cluster.add('a', { name: 'a' })
  await backUp()
  await rm((await listsIn(join(backup, 'pins')))[0]?.path ?? '')
  expect((await backUp()).stdout).toContain('as snapshot 2')
  expect(await offline('backup', '--verify', backup)).toMatchObject(failure('has lost 1 snapshot', 4))
})

it('reads each folder once, however many versions have it', async () => {
  const { publish, backup, backUp } = await start()
  for (const text of ['one', 'two', 'three']) await publish({ 'a/b/c': 'same', text })
  await backUp()
  await withArchive(backup, 'read', {}, async (archive) => {
    const [check, reads] = [new ArchiveCheck(archive), vi.spyOn(archive, 'get')]
    for (const file of await toArray(filesOf(await listsIn(join(backup, 'pins')), () => {}))) {
      expect(await check.lossOf(file)).toBeUndefined()
    }
    // Each version has a root, a top folder and a file of its own. The mode of a file is in a block with links.
    expect(reads).toHaveBeenCalledTimes(3 * 3 + 3)
  })
})

it('warns of the snapshot of a rebuilt server, when it is saved and when it is restored', async () => {
  const [{ cluster, backup, backUp }, rebuilt] = [await start(), await start()]
  for (const name of ['a', 'b', 'c']) await cluster.add(name, { name })
  await backUp()
  await rebuilt.cluster.add('new', { name: 'new' })
  const warning = 'warning: snapshot 2 has only 1 file, but snapshot 1 has 3.'
  const saved = await rebuilt.run('backup', backup)
  expect(saved).toMatchObject(failure(warning, 0))
  const remedy = /with: pinswarm (.*)/.exec(saved.stderr)?.[1]?.split(' ') ?? []
  for (const command of [['restore'], ['restore', '--list'], ['ls', '--backup']]) {
    expect(await rebuilt.run(...command, backup)).toMatchObject(failure(warning, 0))
  }
  expect(await rebuilt.run(...remedy)).toMatchObject({
    stdout: 'Restored 3 files from snapshot 1.\n',
    stderr: ''
  })
})

it('lists, compares and reads the files and versions of any snapshot without a cluster', async () => {
  const { succeed, publish, cluster, backup, backUp } = await start()
  const old = await publish({ 'notes/plan': 'old plan' })
  await publish({ 'notes/plan': 'new plan' })
  const large = await cluster.add('large', { name: 'large', shardSize: 2500 })
  await backUp()
  await succeed('rm', `docs@${old.id}`)
  await backUp()
  const read = async (...args: string[]) => await offline(...args, '--backup', backup)

  expect((await read('ls', '-r')).stdout.replaceAll(/ +\d{4}-.*| +ADDED/g, '').split(/\s+/).join(' '))
    .toMatch(/^NAME SIZE docs\/ \d+ B docs\/notes\/ - docs\/notes\/plan 8 B large 5(\.0)? kB $/)
  expect((await read('cat', 'docs/notes/plan', large.toString())).stdout).toMatch(/^new planlarge 0 .*large 4 +$/)
  expect((await read('cat', `docs@${old.id}/notes/plan`)).stdout).toBe('old plan')
  expect(await read('cat', '--snapshot', '2', `docs@${old.id}/notes/plan`)).toMatchObject(failure('add --snapshot'))
  expect(await read('cat', 'docs/absent')).toMatchObject(failure('docs/absent was not found'))
  expect((await read('name', 'log', 'docs')).stdout).toMatch(new RegExp(`current\n${old.id} .* removed\n$`))
  expect((await read('name', 'diff', 'docs', old.id)).stdout).toBe('changed  notes/plan\n')
  const copy = join(await temporaryFolder(), 'copy')
  expect((await read('get', `docs@${old.id}`, '--snapshot', '1', '-o', copy)).code).toBe(0)
  expect(await readFile(join(copy, 'notes/plan'), 'utf8')).toBe('old plan')
  expect((await read('get', 'docs', '--format', 'car', '-o', '-')).stdout).toBe(
    await succeed('get', 'docs', '--format', 'car', '-o', '-')
  )

  await removeCar(backup, 1)
  expect(await read('cat', 'docs/notes/plan')).toMatchObject(failure('missing or damaged in the backup'))
  expect(await offline('ls', '--backup', '')).toMatchObject(failure('needs the folder'))
})

it('counts items instead of files on a terminal', async () => {
  const { succeed, publish, backup } = await start()
  await publish({ a: 'a', b: 'b' })
  const { isTTY } = process.stdout
  onTestFinished(() => void Object.assign(process.stdout, { isTTY }))
  process.stdout.isTTY = true
  expect(await succeed('backup', backup)).toContain('Backed up 1 item as')
  expect(await succeed('restore', backup)).toContain('1 item was already')
  expect(await succeed('status')).toMatch(/^1 item .* ITEMS /s)

  for (const a of ['b', 'c']) await publish({ a })
  expect(await succeed('backup', backup)).toContain('Backed up 1 item and 2 older versions as')
  expect(await succeed('backup', '--verify', backup)).toContain('1 complete item and 2 complete older versions.')
  expect(await succeed('restore', '--snapshots', backup)).toMatch(/ 1 item\n.* 1 item and 2 older versions\n$/)
  expect(await succeed('restore', backup)).toContain('1 item and 2 older versions were already')
  process.stdout.isTTY = false
  expect(await succeed('restore', '--snapshots', backup)).toMatch(/ 3 files\n$/)
})
