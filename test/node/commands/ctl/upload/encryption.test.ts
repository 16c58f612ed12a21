/** Tests `add --encrypt-to`, `cat` and `get` with `--identity`, and that the age program reads the stored files. */
import { Encrypter, generateX25519Identity, identityToRecipient } from 'age-encryption'
import { execFileSync } from 'node:child_process'
import { mkdirSync, readdirSync, readFileSync, readlinkSync, statSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { decryptionWith, encryptionTo } from '../../../../../node/folders/disk/encryption.ts'
import { chunksOf } from '../../../../../node/folders/disk/files.ts'
import { openApiOf } from '../../../../../src/api/openapi-document.ts'
import { toArray } from '../../../../../src/base/async/to-array.ts'
import { has, needs } from '../../../../prerequisites.ts'
import { runningCluster } from '../../../../src/cluster/test-cluster.ts'
import { vault } from '../encrypted-names/vault.ts'
import { ctlFor } from '../peer.ts'

const chunk = 65_536
const textOf = (length: number): string => ''.padEnd(length, 'a private line\n')

async function setUp () {
  const { ctl, folder } = await ctlFor((await runningCluster(1)).at(0).peer, { describe: openApiOf })
  const at = (name: string): string => join(folder, name)
  const write = (name: string, content: string | Uint8Array): string => {
    writeFileSync(at(name), content, { mode: 0o600 })
    return at(name)
  }
  const newKey = async (name: string) => {
    const secret = await generateX25519Identity()
    return { secret, file: write(name, `# a comment\r\n${secret}\r\n`), recipient: await identityToRecipient(secret) }
  }
  const add = async (...args: readonly string[]): Promise<string> => {
    const { code, out, error } = await ctl('add', '-Q', ...args)
    expect([code, error]).toEqual([0, ''])
    return out.trim()
  }
  return { ctl, at, write, add, newKey, key: await newKey('key') }
}

test('encrypts each file of a folder to every recipient, and keeps names, modes and symlinks', async () => {
  const { ctl, at, write, add, newKey, key } = await setUp()
  const other = await newKey('other')
  const sizes = [0, 20, chunk, 5 * chunk + 1]
  mkdirSync(at('in/sub'), { recursive: true })
  for (const size of sizes) write(`in/sub/${size}`, textOf(size))
  symlinkSync('sub/20', at('in/link'))
  const cid = await add(
    '-r',
    '--preserve-mode',
    '--encrypt-to',
    key.recipient,
    '--encrypt-to',
    other.recipient,
    at('in')
  )
  expect((await ctl('get', '-o', at('stored'), cid)).code).toBe(0)
  expect((await ctl('get', '--identity', key.file, '-o', at('out'), cid)).code).toBe(0)
  for (const size of sizes) {
    expect(readFileSync(at(`stored/sub/${size}`), 'latin1')).toMatch(/^age-encryption(?!.*private)/s)
    expect(readFileSync(at(`out/sub/${size}`), 'utf8')).toBe(textOf(size))
  }
  expect([readlinkSync(at('out/link')), statSync(at('out/sub/20')).mode & 0o777]).toEqual(['sub/20', 0o600])
  expect((await ctl('cat', '-i', other.file, `${cid}/sub/20`)).out).toBe(textOf(20))
  const { sizeOf } = await encryptionTo([key.recipient, other.recipient])
  expect(sizeOf({ files: 1, bytes: 5 * chunk + 1 })).toBe(statSync(at(`stored/sub/${5 * chunk + 1}`)).size)
})

test('fails on a file that cannot be decrypted completely, and saves none of it', async () => {
  const { ctl, at, write, add, newKey, key } = await setUp()
  const encrypter = new Encrypter()
  encrypter.addRecipient(key.recipient)
  const whole = await encrypter.encrypt(textOf(3 * chunk))
  mkdirSync(at('out'))
  const kept = write('out/kept', 'the earlier file')
  const cases: ReadonlyArray<readonly [content: Uint8Array | string, reason: string, keyFile?: string]> = [
    [whole.subarray(0, -1), 'truncated or damaged'],
    // These two end at a chunk boundary.
    [whole.subarray(0, -(chunk + 16)), 'truncated or damaged'],
    [whole.subarray(0, -3 * (chunk + 16)), 'truncated or damaged'],
    [Buffer.concat([whole, Buffer.of(0)]), 'truncated or damaged'],
    [whole.subarray(0, 60), 'header is damaged'],
    [whole, 'another key', (await newKey('other')).file],
    ['', 'not in the binary age format'],
    [textOf(chunk), 'not in the binary age format']
  ]
  for (const [content, reason, keyFile = key.file] of cases) {
    const cid = await add(write('file', content))
    for (const command of [['cat'], ['get', '-o', kept]]) {
      const { code, error } = await ctl(...command, '--identity', keyFile, cid)
      expect([code, error]).toEqual([1, expect.stringContaining(reason)])
    }
    expect([readdirSync(at('out')), readFileSync(kept, 'utf8')]).toEqual([['kept'], 'the earlier file'])
  }
  mkdirSync(at('in'))
  write('in/cut', whole.subarray(0, -(chunk + 16)))
  const { code, error } = await ctl('get', '-i', key.file, '-o', at('tree'), await add('-r', at('in')))
  expect([code, error, readdirSync(at('tree'))]).toEqual([1, expect.stringContaining('cannot decrypt cut:'), []])
})

test('refuses invalid keys and options before it uploads, and prints no private key', async () => {
  const { ctl, write, key } = await setUp()
  const file = write('file', 'text')
  const cases = [
    ['not an age public key', 'add', '--encrypt-to', '', file],
    ['not an age public key', 'add', '--encrypt-to', key.secret, file],
    ['key 2 of', 'add', '--encrypt-to', key.recipient, '--encrypt-to', key.recipient.slice(0, -1), file],
    ['cannot be combined', 'add', '--encrypt-to', key.recipient, '--format', 'car', file],
    ['cannot be combined', 'add', '--encrypt-to', key.recipient, '--nocopy', file],
    ['cannot be combined', 'get', '--identity', key.file, '--format', 'car', 'bafkqaaa'],
    ['not the key', 'cat', '--identity', key.secret, 'bafkqaaa'],
    ['not a key file', 'cat', '--identity', write('cut', key.secret.slice(0, -1)), 'bafkqaaa'],
    ['not a key file', 'cat', '--identity', write('empty', ''), 'bafkqaaa']
  ] as const
  for (const [reason, ...args] of cases) {
    const { code, error } = await ctl(...args)
    expect([code, error]).toEqual([1, expect.stringContaining(reason)])
    expect(error).not.toMatch(/AGE-SECRET/i)
  }
  expect((await ctl('pin', 'ls')).out).toBe('')
})

test('streams endless input, bounds the header, and passes on read errors', async () => {
  const { key } = await setUp()
  async function* zeros (limit: number) {
    for (let sent = 0; sent < limit; sent++) yield new Uint8Array(chunk)
    throw new Error('the input failed')
  }
  async function* entries () {
    yield { kind: 'file', path: 'a', content: zeros(20), source: 'http://files.invalid/a' } as const
  }
  const [entry] = await toArray((await encryptionTo([key.recipient])).encryptEntries(entries()))
  if (entry?.kind !== 'file') throw new Error('expected a file')
  expect(entry.source).toBeUndefined()
  const { decrypt } = await decryptionWith([key.file])
  let received = 0
  await expect(async () => {
    for await (const { length } of decrypt(chunksOf(entry.content), 'a')) received += length
  }).rejects.toThrow('the input failed')
  expect(received).toBeGreaterThan(5 * chunk)
  await expect(toArray(decrypt(zeros(100), 'a'))).rejects.toThrow('not in the binary age format')
})

test.runIf(has('age'))(`exchanges files with the age program in both directions${needs('age')}`, async () => {
  const { ctl, at, write, add } = await setUp()
  const key = write('age-key', execFileSync('age-keygen', { stdio: 'pipe' }))
  const recipient = execFileSync('age-keygen', ['-y', key], { encoding: 'utf8' }).trim()
  for (const text of [0, chunk, 5 * chunk + 1].map(textOf)) {
    const plain = write('plain', text)
    await ctl('get', '--overwrite', '-o', at('stored'), await add('--encrypt-to', recipient, plain))
    expect(execFileSync('age', ['--decrypt', '-i', key, at('stored')], { encoding: 'utf8' })).toBe(text)
    const cid = await add(write('from-age', execFileSync('age', ['-r', recipient, plain])))
    expect(await ctl('cat', '--identity', key, cid)).toEqual({ code: 0, out: text, error: '' })
  }
})

test.runIf(has('age'))(`publish and name put store files that the age program recovers${needs('age')}`, async () => {
  const { publish, write, folder, succeed, key, other, at } = await vault()
  const recipients = ['--encrypt-to', key.recipient, '--encrypt-to', other.recipient]
  const published = { empty: '', 'sub/long': textOf(3 * chunk + 1) }
  await publish(published, ...recipients)
  await write({ added: 'one' })
  await succeed('name', 'put', 'docs', join(folder, 'added'), ...recipients)
  await succeed('get', 'docs', '--ciphertext', '-o', at('stored'))
  for (const [path, text] of Object.entries({ ...published, added: 'one' })) {
    for (const { file } of [key, other]) {
      expect(execFileSync('age', ['--decrypt', '-i', file, at(`stored/${path}`)], { encoding: 'utf8' })).toBe(text)
    }
  }
})
