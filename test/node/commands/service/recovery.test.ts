/** Tests `config backup` and `config restore` on folders. test/e2e/servers/recovery.test.ts runs the servers. */
import { execFileSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { mkdir, readdir, readFile, rename, rm, stat, symlink, writeFile } from 'node:fs/promises'
import { join, relative } from 'node:path'
import { expect, test } from 'vitest'
import { runService } from '../../../../node/commands/service/program.ts'
import { runStart } from '../../../../node/commands/service/start-program.ts'
import { encodeRecovery, type Recovery } from '../../../../node/features/access/recovery/recovery-file.ts'
import { writeRecovery } from '../../../../node/features/access/recovery/write-folder.ts'
import { createFolder, folderAt, loadFolder } from '../../../../node/folder/folder.ts'
import { loadMemberList } from '../../../../node/folder/member-list.ts'
import { addressOfKey } from '../../../../node/ipfs/ipns/private-key.ts'
import { loggerFromEnvironment } from '../../../../node/observations/logger.ts'
import { withKeys, withSection } from '../../../../src/config/document.ts'
import { withPayer, withTrusted } from '../../../../src/config/joined.ts'
import { generateKey } from '../../../../src/content/encryption/age.ts'
import { has, needs } from '../../../prerequisites.ts'
import { exampleRecovery, identityOf } from '../../features/access/recovery/example.ts'
import { temporaryFolder } from '../../temporary-folder.ts'
import { runInProcess } from '../run-in-process.ts'

const example = await exampleRecovery()
const oldId = example.identity.peerId.toString()
const log = loggerFromEnvironment({}, { GOLOG_OUTPUT: 'none' }).forComponent('service')

async function filesIn (folder: string): Promise<Record<string, string>> {
  const entries = (await readdir(folder, { recursive: true, withFileTypes: true })).filter((entry) => entry.isFile())
  const paths = entries.map(({ parentPath, name }) => join(parentPath, name))
  return Object.fromEntries(
    await Promise.all(paths.map(async (path) => [relative(folder, path), await readFile(path, 'latin1')] as const))
  )
}

/** Creates the folder of a server, and saves its recovery file. */
async function saved (changes: Partial<Recovery> = {}, env: NodeJS.ProcessEnv = {}) {
  const root = await temporaryFolder()
  const [old, next] = [folderAt(join(root, 'old')), folderAt(join(root, 'new'))]
  const [file, keyFile, { identity, recipient }] = [join(root, 'attic.age'), join(root, 'key.txt'), await generateKey()]
  await writeFile(keyFile, identity)
  await createFolder(old)
  await writeRecovery(old, { ...example, ...changes }, log)
  const backUp = async (...flags: readonly string[]) =>
    await runInProcess(runStart, ['-c', old.path, 'config', 'backup', file, '--encrypt-to', recipient, ...flags], {
      env
    })
  const restore = async (flags: readonly string[], options: Parameters<typeof runInProcess>[2] = {}) =>
    await runInProcess(runStart, ['-c', next.path, 'config', 'restore', file, '-i', keyFile, ...flags], options)
  const loaded = async () => {
    const { config, identity: { peerId } } = await loadFolder(next, {}, log)
    return { config, id: peerId.toString(), list: await loadMemberList(next, config.cluster.memberListKey) }
  }
  expect(await backUp()).toMatchObject({ code: 0 })
  return { root, old, next, file, keyFile, backUp, restore, loaded }
}

test('a server that was not stolen returns with the same files, which only their owner can read', async () => {
  const { old, next, file, restore } = await saved()
  expect(await readFile(file, 'latin1')).not.toMatch(/abababab|old password|private_key/)
  expect((await restore([], { stdin: 'n\n' })).code).toBe(0)
  const [before, after] = [await filesIn(old.path), await filesIn(next.path)]
  const isList = (name: string): boolean => name.startsWith('members-')
  for (const name of Object.keys(before).filter((each) => !isList(each))) expect(after[name], name).toBe(before[name])
  expect(Object.keys(after).toSorted()).toEqual(Object.keys(before).toSorted())
  expect(Object.keys(after).filter((name) => /^(?:ipns|jobs)|^manager/.test(name))).toHaveLength(4)
  if (process.platform === 'win32') return
  const secrets = Object.keys(after).filter((name) => !/peerstore|counter/.test(name)).map(next.at)
  for (const path of [file, next.path, ...secrets]) expect((await stat(path)).mode & 0o077, path).toBe(0)
})

test.runIf(has('age'))(`the age program decrypts the documented fields${needs('age')}`, async () => {
  const { file, keyFile } = await saved({}, { CLUSTER_SECRET: 'cd'.repeat(32) })
  const fields = JSON.parse(execFileSync('age', ['--decrypt', '-i', keyFile, file], { encoding: 'utf8' })) as object
  expect(fields).toMatchObject({
    version: 1,
    identity: { id: oldId },
    config: { cluster: { secret: 'cd'.repeat(32) } }
  })
  const page = await readFile(join(import.meta.dirname, '../../../../docs/reference/recovery.md'), 'utf8')
  for (const field of Object.keys(fields)) expect(page).toContain(`\`${field}\``)
})

test('a stolen manager gets new secrets, and a closed list with only itself and the revocations', async () => {
  const { old, next, restore, loaded } = await saved()
  const { code, stdout } = await restore([], { stdin: 'y\n' })
  expect(code).toBe(0)
  const { config, id, list } = await loaded()
  expect([list.mode, list.managers().map((each) => each.id)]).toEqual(['closed', [id]])
  const revoked = list.peers().filter((each) => each.id !== id).map(({ name, value }) => `${name} ${value}`)
  expect(revoked).toEqual(['phone revoked', 'attic revoked'])
  expect(Object.keys(config.api.restapi?.basicAuthCredentials ?? {})).toEqual(['ana'])
  const [before, after] = [await filesIn(old.path), Object.values(await filesIn(next.path)).join()]
  const keys = [...`${before['identity.json']}${before['service.json']}`.matchAll(/"private_key": "(.+)"/g)]
  expect(keys).toHaveLength(2)
  for (const secret of ['the old password', before['manager.key'], ...keys.map(([, key]) => key)]) {
    expect(after).not.toContain(secret)
  }
  expect(stdout).toContain('laptop (member)')
  expect(stdout).toContain(`unshare --ipns ${example.ipns.map(({ key }) => addressOfKey(key)).join()}\n`)
  expect(stdout).toContain(' sync --name=work -- /work\n')
})

test('a stolen member does not take the cluster over, and is not called revoked', async () => {
  const { next, restore, loaded } = await saved({ managerKey: undefined })
  const { code, stdout } = await restore(['--stolen'])
  const { id, list } = await loaded()
  expect([code, id === oldId, list.roleOf(id), existsSync(next.at('manager.key'))]).toEqual([
    1,
    false,
    undefined,
    false
  ])
  expect(stdout).toMatch(new RegExp(`NOT revoked.*pinswarm peers rm --revoke ${oldId}\n`, 's'))
})

test('a stolen payer ends its rewards, and a stolen Raft voter cannot found a cluster', async () => {
  const payer = await saved({ document: withPayer(withTrusted(example.document, [oldId]), oldId) })
  expect((await payer.restore(['--stolen'])).stdout).toContain('rewards init')
  expect((await payer.loaded()).config.rewards).toBeUndefined()

  const document = withSection(withKeys(example.document, { consensus: { raft: {} } }), ['cluster'], {
    member_list_key: undefined
  })
  const voter = await saved({ document, managerKey: undefined, members: [] })
  expect((await voter.restore(['--stolen'])).stdout).toContain('secret rotate')
  expect(await filesIn(voter.next.path)).toMatchObject({ 'raft-standing': 'voter\n' })
})

test('without a clear answer, or with a stolen key in the environment, nothing is restored', async () => {
  const { next, restore } = await saved()
  for (const stdin of [undefined, '\n\n\n\n', 'maybe\n']) {
    expect((await restore([], { stdin })).stderr).toContain('pass --stolen or --not-stolen')
  }
  expect((await restore(['--stolen=false'])).code).toBe(1)
  expect((await restore(['--stolen', '--not-stolen'])).code).toBe(1)
  const env = { CLUSTER_RESTAPI_BASICAUTHCREDENTIALS: 'ana:the old password' }
  expect((await restore(['--stolen'], { env })).stderr).toContain('would override the new keys')
  expect(existsSync(next.path)).toBe(false)
})

test('a wrong key, a truncated file and a plaintext file are refused', async () => {
  const { next, file, keyFile, restore } = await saved()
  const [bytes, key] = [await readFile(file), await readFile(keyFile)]
  await writeFile(keyFile, (await generateKey()).identity)
  expect((await restore(['--stolen'])).stderr).toContain('Check --identity')
  await writeFile(keyFile, key)
  await writeFile(file, bytes.subarray(0, -1))
  expect((await restore(['--stolen'])).stderr).toContain('Use another copy')
  await writeFile(file, encodeRecovery(example))
  expect((await restore(['--stolen'])).stderr).toContain('Give the file that')
  await rm(file)
  expect((await restore(['--stolen'])).stderr).toContain('no such file')
  expect(existsSync(next.path)).toBe(false)
})

test('a restore overwrites no part of a server, and writes nothing outside its folder', async () => {
  const { root, next, restore } = await saved({
    document: withSection(example.document, ['cluster'], { peerstore_file: '../outside' })
  })
  await mkdir(next.path)
  for (const name of ['service.json', 'identity.json', 'manager.key', 'leveldb']) {
    await writeFile(next.at(name), 'mine')
    expect((await restore(['--stolen'])).stderr).toContain(`already has a server's ${name}`)
    expect(await filesIn(next.path)).toEqual({ [name]: 'mine' })
    await rm(next.at(name))
  }
  await symlink(root, next.at('ipns'), 'junction')
  expect((await restore(['--stolen'])).code).toBe(1)
  await rm(next.at('ipns'))
  expect((await restore(['--stolen'])).code).toBe(0)
  expect((await readdir(root)).toSorted()).toEqual(['attic.age', 'key.txt', 'new', 'old'])
})

test('an interrupted restore cannot become a server, and can be repeated with another answer', async () => {
  const { next, restore, loaded } = await saved()
  await restore(['--not-stolen'])
  // This is the state before the last step, with the remains of an earlier write.
  await rename(next.config, next.at('service.json.restoring'))
  await writeFile(next.at('manager.key.0123abcd.tmp'), 'the old key')
  expect((await runInProcess(runService, ['-c', next.path, 'init'])).stderr).toContain('interrupted restore')
  expect((await restore(['--stolen'])).code).toBe(0)
  expect((await loaded()).list.roleOf(oldId)).toBe('revoked')
  expect((await readdir(next.path)).filter((name) => /^members|tmp$|restoring/.test(name))).toHaveLength(1)
})

test('a backup replaces a file only with --force, and never with one that lacks a part', async () => {
  const { old, file, backUp } = await saved()
  const first = await readFile(file)
  expect((await backUp()).stderr).toContain('add --force')
  const ipnsKey = `ipns/${addressOfKey((await identityOf(6)).privateKey)}.key`
  const list = (await readdir(old.path)).find((name) => name.startsWith('members-')) ?? ''
  for (const [name, text] of [['jobs/a1.job', '{'], ['manager.key', 'x'], [ipnsKey, 'x'], [ipnsKey], [list]] as const) {
    const bytes = await readFile(old.at(name))
    await (text === undefined ? rm(old.at(name)) : writeFile(old.at(name), text))
    expect(await backUp('--force')).toMatchObject({ code: 1, stderr: expect.stringContaining(old.at(name)) as string })
    await writeFile(old.at(name), bytes)
  }
  expect(await readFile(file)).toEqual(first)
  expect((await backUp('--force')).code).toBe(0)
  expect(await readFile(file)).not.toEqual(first)
})
