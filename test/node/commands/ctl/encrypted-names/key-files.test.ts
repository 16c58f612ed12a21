/** Tests recipients files, passphrases, post-quantum keys and the refusals of keys in the commands. */
import { armor, Encrypter } from 'age-encryption'
import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { PassThrough } from 'node:stream'
import { afterEach, expect, it, onTestFinished, vi } from 'vitest'
import { parseFlags } from '../../../../../node/commands/cli/parse.ts'
import { splitFlags } from '../../../../../node/commands/ctl/jobs/flags.ts'
import { publishFlags } from '../../../../../node/commands/ctl/publish/flags.ts'
import { requireUnattendedKeys } from '../../../../../node/folders/disk/encryption.ts'
import { settleFiles } from '../../../folders/family.ts'
import { failure } from '../publish/publisher.ts'
import { vault } from './vault.ts'

afterEach(() => void vi.restoreAllMocks())

async function open () {
  const tools = await vault()
  const save = (name: string, content: string | Uint8Array): string => {
    writeFileSync(tools.at(name), content)
    return tools.at(name)
  }
  await tools.write({ a: 'a secret' })
  return { ...tools, save }
}

/** Makes stdin and stderr a terminal, at which a user answers each question. Returns what the terminal has shown. */
function typing (answer: string): string[] {
  const [stdin, shown, { isTTY }] = [Object.assign(new PassThrough(), { isTTY: true }), [] as string[], process.stderr]
  vi.spyOn(process, 'stdin', 'get').mockReturnValue(stdin as unknown as typeof process.stdin)
  vi.spyOn(process.stderr, 'write').mockImplementation((text) => {
    if (String(text).endsWith(': ')) stdin.write(answer)
    return shown.push(String(text)) > 0
  })
  process.stderr.isTTY = true
  onTestFinished(() => void Object.assign(process.stderr, { isTTY }))
  return shown
}

it('reads a recipients file once, and prints the recipients of a folder', async () => {
  const { folder, key, other, save, run, succeed, publish } = await open()
  const [keys, listed] = [[key.recipient, other.recipient], `${[key.recipient, other.recipient].sort().join('\n')}\n`]
  const file = save('list', Buffer.from(`# Jürgen\r\n${keys.join('\r\n\r\n')}`, 'latin1'))
  expect(await run('keygen', '--public', folder)).toMatchObject(failure('remembers no public keys'))
  await publish({}, '--encrypt-to', file)
  const { values } = parseFlags(['--encrypt-to', file], publishFlags)
  expect(splitFlags('publish', publishFlags, values).first).toEqual(keys.map((each) => `--encrypt-to=${each}`))
  rmSync(file)
  await publish({ b: 'another' })
  expect(await run('keygen', '--public', folder)).toEqual({ code: 0, stdout: listed, stderr: '' })
  await succeed('name', 'put', 'docs', save('c', 'a third'), '--encrypt-to', save('printed', listed), '-i', key.file)
  expect(await succeed('cat', 'docs/c', '-i', other.file)).toBe('a third')

  await succeed('publish', folder, '--name', 'second', '--encrypt-to', key.recipient)
  expect(await run('keygen', '--public', folder)).toMatchObject(failure('docs, second. Choose one with --name'))
  expect(await succeed('keygen', '--public', folder, '--name', 'second')).toBe(`${key.recipient}\n`)
})

it('names the cause of each refusal, and prints no private key', async () => {
  const { folder, key, save, run, at, peer } = await open()
  const secret = readFileSync(key.file, 'utf8').trim().split('\n').at(-1) ?? ''
  const [encrypt, decrypt] = [['add', join(folder, 'a'), '--encrypt-to'], ['cat', 'bafkqaaa', '--identity']]
  const mistyped = key.recipient.slice(0, -1) + (key.recipient.endsWith('q') ? 'p' : 'q')
  const cases = [
    ['line 3 of', ...encrypt, key.file],
    ['is a private key', ...encrypt, secret],
    ['has no public key', ...encrypt, save('comments', '# nobody\n')],
    ['is wrapped', ...encrypt, save('wrapped', `${key.recipient.slice(0, 40)}\n${key.recipient.slice(40)}\n`)],
    ['is an SSH key', ...encrypt, save('id.pub', 'ssh-ed25519 AAAAC3NzaC1lZDI1NTE5 anna@laptop\n')],
    ['is mistyped', ...encrypt, save('mistyped', mistyped)],
    ['is mistyped', 'sync', folder, '-n', 'docs', '-i', key.file, '--encrypt-to', mistyped],
    ['or an existing file', ...encrypt, at('missing')],
    ['or an existing file', ...encrypt, secret.slice(8)],
    ['too large', ...encrypt, save('large', Buffer.alloc(2 ** 20 + 1))],
    ['lower-case', ...decrypt, save('lower', secret.toLowerCase())],
    ['is a public key', ...decrypt, save('public', key.recipient)],
    ['is a public key', ...decrypt, key.recipient],
    ['no such file', ...decrypt, at('missing')],
    ['not the key', ...decrypt, secret.toLowerCase()],
    ['not the key', ...decrypt, secret.slice(8)],
    ['not the key', 'keygen', secret],
    ['unexpected argument', 'keygen', at('new'), secret],
    ['no such file', 'add', secret]
  ] as const
  for (const [cause, ...args] of cases) {
    const result = await run(...args)
    expect(result, cause).toMatchObject(failure(cause))
    expect((result.stdout + result.stderr).toUpperCase()).not.toContain(secret.slice(20, 40))
  }
  expect(peer.pinCount()).toBe(0)
})

it.for([false, true])('asks once for a passphrase, and only on a terminal; armored: %s', async (isArmored) => {
  settleFiles()
  const { folder, key, save, run, succeed } = await open()
  const encrypter = new Encrypter()
  encrypter.setPassphrase('größer 7')
  encrypter.setScryptWorkFactor(2)
  const binary = await encrypter.encrypt(readFileSync(key.file))
  const file = save('key.age', isArmored ? armor.encode(binary) : binary)
  const sync = ['sync', folder, '--name', 'docs', '-i', file]
  expect(await run(...sync)).toMatchObject(failure('there is no terminal'))
  typing('\u0003')
  expect(await run(...sync)).toMatchObject(failure('no passphrase was entered'))
  typing('wrong\r')
  expect(await run(...sync)).toMatchObject(failure('is wrong'))
  const shown = typing('größer 7\r')
  await succeed(...sync, '-i', file)
  expect(shown).toEqual([`Passphrase for ${file}: `, '\n'])
  expect(await succeed('cat', 'docs/a', '-i', key.file)).toBe('a secret')
  await expect(requireUnattendedKeys([key.file, file])).rejects.toThrow('which a job cannot ask for')
})

it('makes a post-quantum key, and refuses to mix it with a classic one in a new list', async () => {
  const { folder, key, at, run, succeed, publish, store, peer } = await open()
  const strong = { file: at('pq'), recipient: (await succeed('keygen', '--post-quantum', at('pq'))).trim() }
  expect(strong.recipient).toMatch(/^age1pq1/)
  const [mixed, refusal] = [
    ['--encrypt-to', key.recipient, '--encrypt-to', strong.recipient],
    failure('cannot be mixed')
  ]
  const commands = [
    ['add', '-r', folder],
    ['publish', folder, '--name', 'docs'],
    ['sync', folder, '--name', 'docs', '-i', key.file],
    ['name', 'put', 'docs', folder, '-y']
  ]
  for (const args of commands) expect(await run(...args, ...mixed), args.join(' ')).toMatchObject(refusal)
  expect(peer.pinCount()).toBe(0)
  await publish({}, '--encrypt-to', strong.recipient)
  expect(await succeed('cat', 'docs/a', '-i', strong.file)).toBe('a secret')
  expect(await run('publish', folder, '--name', 'docs', ...mixed, '--change-recipients')).toMatchObject(refusal)

  await store({ old: 'from an earlier release' }, { name: 'mixed', to: [key, strong] })
  await succeed('name', 'put', 'mixed', join(folder, 'a'), ...mixed)
  await succeed('publish', folder, '--name', 'mixed', '--allow-shrink', ...mixed)
  // The folder keeps its list even if the name is removed.
  await succeed('name', 'rm', 'mixed', '--yes')
  await succeed('publish', folder, '--name', 'mixed')
})
