/** Tests that no command uploads an age private key by accident. */
import fs, { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { afterEach, expect, it, vi } from 'vitest'
import { ClusterClient } from '../../../src/api/client.ts'
import { generateKey } from '../../../src/content/encryption/age.ts'
import { failure, publisher } from '../commands/ctl/publish/publisher.ts'
import { temporaryFolder } from '../temporary-folder.ts'
import { settleFiles, textsIn } from './family.ts'
import { interceptMessages } from './job-messages.ts'
import { LiveDisk } from './live-disk.ts'

const { identity, recipient } = await generateKey()
const [key, text] = [`# public key: ${recipient}\n${identity}\n`, 'an ordinary line\n'.repeat(10)]
const files = { text, 'sub/holiday.jpg': key, wide: Buffer.from(`\uFEFF${key}`, 'utf16le') }

afterEach(() => {
  vi.restoreAllMocks()
  syncBuiltinESMExports()
})

async function open () {
  settleFiles()
  const [tools, home] = [await publisher(), await temporaryFolder()]
  const { folder, run, succeed, env } = tools
  const keyFile = join(home, 'key.txt')
  writeFileSync(keyFile, key)
  const commands = {
    add: ['add', '-r', '--name', 'docs', folder],
    publish: ['publish', folder, '--name', 'docs'],
    sync: ['sync', folder, '--name', 'docs'],
    put: ['name', 'put', 'docs', `${folder}/.`, '--yes']
  }
  /** Runs a command that must succeed, and returns its warnings. */
  async function send (command: keyof typeof commands, ...flags: string[]): Promise<string> {
    const { code, stderr } = await run(...commands[command], ...flags)
    expect(code, stderr).toBe(0)
    return stderr
  }
  async function stored (...flags: string[]): Promise<readonly string[]> {
    const copy = join(await temporaryFolder(), 'copy')
    await succeed('get', 'docs', '-o', copy, ...flags)
    return Object.keys(textsIn(copy)).sort()
  }
  async function asJob (command: keyof typeof commands): Promise<string> {
    Object.assign(env, { PINSWARM_JOB: 'repeat', PINSWARM_JOB_INTERVAL: '86400000' })
    return await send(command).finally(() => Object.assign(env, { PINSWARM_JOB: undefined }))
  }
  return { ...tools, keyFile, commands, send, stored, asJob }
}

it.for(
  [['add'], ['publish'], ['publish', '--share'], ['sync'], ['sync', '--share'], ['put'], ['put', '--share']] as const
)(
  'leaves out and names keys, unless they are allowed: %j',
  async ([command, ...flags]) => {
    const { folder, write, send, stored, succeed } = await open()
    await write(files)
    const warnings = await send(command, ...flags)
    expect(warnings).toContain(`hold an age private key: ${folder}/sub/holiday.jpg, ${folder}/wide. To store`)
    expect(warnings).not.toMatch(/already has|kept elsewhere/)
    expect(await stored()).toEqual(['text'])
    if (command === 'add') await succeed('rm', 'docs')
    expect(await send(command, ...flags, '--allow-keys')).toContain('gets a private key')
    expect(await stored()).toEqual(['sub/holiday.jpg', 'text', 'wide'])
  }
)

it.for(['add', 'publish', 'sync', 'put'] as const)(
  'says that the key of a folder belongs elsewhere: %s',
  async (command) => {
    const { folder, write, send, stored, keyFile } = await open()
    await write({ text, own: key, other: (await generateKey()).identity })
    const flags = command === 'sync' ? ['--identity', join(folder, 'own')] : ['--encrypt-to', recipient]
    expect((await send(command, ...flags)).match(/\S+(?= is the key .* kept elsewhere)/g)).toEqual([
      join(folder, 'own')
    ])
    expect(await stored('--identity', keyFile)).toEqual(['text'])
  }
)

it('refuses a key that is the source, and does not let --wait approve deleting one', async () => {
  const { run, write, peer, keyFile, commands } = await open()
  const sources = [
    ['add', keyFile],
    ['add', '-'],
    ['publish', keyFile, '-n', 'a', '--share'],
    ['name', 'put', 'b', keyFile, '-y']
  ]
  vi.spyOn(process, 'stdin', 'get').mockImplementation(() => Readable.from([Buffer.from(key)]) as typeof process.stdin)
  for (const args of sources) expect(await run(...args), args.join(' ')).toMatchObject(failure('so it is not stored'))
  expect(peer.pinCount()).toBe(0)
  for (const args of sources) expect(await run(...args, '--allow-keys'), args.join(' ')).toMatchObject({ code: 0 })
  await write(files)
  for (const args of [commands.publish, commands.put, commands.add]) {
    expect(await run(...args, '--wait'), args.join(' ')).toMatchObject(failure('do not delete them'))
  }
})

it.for(['publish', 'sync'] as const)(
  'remembers each allowed key, and lets a job report another once: %s',
  async (command) => {
    const [{ write, send, stored, asJob }, messages] = [await open(), interceptMessages()]
    const notices = () => messages.flatMap((each) => typeof each === 'object' && 'notice' in each ? each.notice : [])
    await write({ text, allowed: key, notes: text })
    await send(command, '--allow-keys')
    await write({ allowed: `${key}# changed\n`, later: key })
    for (let runs = 0; runs < 2; runs++) await asJob(command)
    expect(await stored()).toEqual(['allowed', 'notes', 'text'])
    expect(notices()).toEqual([expect.stringContaining('age private key: later.')])
    expect(await send(command, '--allow-keys=false')).toContain('already has allowed.')
    expect(await send(command)).not.toContain('gets a private key')
    // A sync removes only what the user has deleted.
    expect(await stored()).toEqual([...command === 'sync' ? ['allowed'] : [], 'notes', 'text'])
  }
)

it.for([['publish'], ['publish', '--merge'], ['sync'], ['put']] as const)(
  'warns of a key that is public already: %j',
  async ([command, ...flags]) => {
    const { write, send, stored, succeed, folder } = await open()
    await write({ text, 'sub/key': key })
    await succeed('name', 'put', 'docs', `${folder}/.`, '--yes', '--share', '--allow-keys')
    const warnings = await send(command, '--share', '--allow-shrink', ...flags)
    expect(warnings).toMatch(/already has sub\/key\. .*anyone may have read it, so replace the key/)
    const stays = command !== 'publish' || flags.length > 0
    expect(warnings.includes('name rm docs --share --path sub/key')).toBe(stays)
    expect((await stored()).includes('sub/key')).toBe(stays)
  }
)

it.for([['publish'], ['publish', '--encrypt-to', recipient], ['sync']] as const)(
  'reads no unchanged file, and finds a key in a changed one: %j',
  async ([command, ...flags]) => {
    const { folder, write, send, env } = await open()
    await write(files)
    await send(command, ...flags)
    await send(command)
    const opens = vi.spyOn(fs, 'openSync')
    syncBuiltinESMExports()
    expect(await send(command)).toContain('holiday.jpg')
    expect(opens.mock.calls.filter(([path]) => String(path).startsWith(folder))).toEqual([])
    // The cache of an earlier release has the CIDs of files that were never searched.
    for (const path of fs.globSync(join(env.XDG_CACHE_HOME, 'pinswarm/publish/keys-*'))) rmSync(path)
    await write({ text: key, other: text })
    expect(await send(command, '--allow-shrink')).toContain(`holiday.jpg, ${folder}/text, `)
  }
)

it('does not send a file that gets a key after the folder was listed', async () => {
  const [{ folder, write, run, stored, commands }, disk] = [await open(), new LiveDisk()]
  await write({ text, late: text })
  disk.beforeOpen.set(join(folder, 'late'), (count) => count === 1 && writeFileSync(join(folder, 'late'), key))
  expect(await run(...commands.publish)).toMatchObject(failure('late (it holds an age private key)'))
  expect(await stored()).toEqual(['text'])
})

it('keeps a key whose folder someone else removes', async () => {
  const { folder, write, send, succeed } = await open()
  await write({ text, 'sub/a': text, 'sub/key': key })
  await send('sync')
  await succeed('name', 'rm', 'docs', '--path', 'sub', '--allow-shrink')
  await send('sync', '--allow-shrink')
  expect([existsSync(join(folder, 'sub/a')), readFileSync(join(folder, 'sub/key'), 'utf8')]).toEqual([false, key])
})

it.for(['folder', 'file'] as const)('lets a server refuse a key in a shared %s, unless it is allowed', async (kind) => {
  const { port, state } = await open()
  const { names } = new ClusterClient({ url: `http://127.0.0.1:${port}` })
  const source = { kind, entries: [{ kind: 'file', path: 'a', content: Buffer.from(key) }] } as const
  await expect(names.publish('docs', source, { share: true })).rejects.toThrow('would make the age private key')
  expect(await state()).toBeUndefined()
  await names.publish('docs', source, { share: true, allowKeys: true })
  await names.publish('private', source)
})
