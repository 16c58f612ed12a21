/** Tests how many bytes and requests the commands need to move a folder. */
import { readFileSync, renameSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it, onTestFinished, vi } from 'vitest'
import { runClient } from '../../../../../node/commands/client.ts'
import { createApi } from '../../../../../src/api/api.ts'
import { openApiOf } from '../../../../../src/api/openapi-document.ts'
import { generateKey } from '../../../../../src/content/encryption/age.ts'
import { Link } from '../../../../chaos/processes/link.ts'
import { mib, noise } from '../../../../src/features/publishing/wire.ts'
import { serveApi } from '../../../http/serve-api.ts'
import { temporaryFolder } from '../../../temporary-folder.ts'
import { runInProcess } from '../../run-in-process.ts'
import { publisher } from './publisher.ts'

const size = 8 * mib
const original = noise(size)
const inserted = Buffer.concat([noise(7, 1), original])
/** The most bytes for one changed leaf, with the requests around it. */
const oneLeaf = 0.1 * size

async function setUp () {
  const server = await publisher()
  const api = createApi(server.peer, { routes: server.routes, describe: openApiOf, clock: server.cluster.clock })
  const fetch = vi.spyOn(api, 'fetch')
  const { port } = await serveApi(api)
  const link = await Link.open(() => port)
  onTestFinished(async () => await link.close())
  const attempt = async (...args: string[]) =>
    await runInProcess(runClient, ['--host', `/ip4/127.0.0.1/tcp/${link.port}`, ...args], { env: server.env })
  /** Runs a command, and returns the bytes in both directions, and the number of requests. */
  async function cost (...args: string[]) {
    link.bytes = 0
    fetch.mockClear()
    const { code, stdout, stderr } = await attempt(...args)
    expect(code, stderr).toBe(0)
    const result = { bytes: link.bytes, requests: fetch.mock.calls.length, stdout }
    await server.succeed('name', 'ls')
    return result
  }
  const copy = join(await temporaryFolder(), 'copy')
  const key = await generateKey()
  const identity = join(await temporaryFolder(), 'key')
  writeFileSync(identity, key.identity)
  return {
    ...server,
    link,
    attempt,
    cost,
    copy,
    keys: { encrypt: ['--encrypt-to', key.recipient], identity: ['--identity', identity] },
    send: async (...flags: string[]) => await cost('publish', server.folder, '--name', 'docs', ...flags),
    update: async (...flags: string[]) => await cost('get', '--update', 'docs', '-o', `${copy}/.`, ...flags)
  }
}

it('moves only the leaves around an insertion, and nothing for a rename', async () => {
  const { write, folder, copy, send, update, state } = await setUp()
  await write({ 'old/file': original, other: 'text' })
  await send()
  expect((await state())?.current.chunker).toBe('buzhash')
  await update()
  await write({ 'old/file': inserted })
  expect((await send()).bytes).toBeLessThan(oneLeaf)
  expect((await update()).bytes).toBeLessThan(oneLeaf)
  expect(inserted.equals(readFileSync(join(copy, 'old/file')))).toBe(true)
  renameSync(join(folder, 'old'), join(folder, 'new'))
  expect((await send()).bytes).toBeLessThan(oneLeaf / 8)
  expect((await update()).bytes).toBeLessThan(oneLeaf / 8)
  expect(inserted.equals(readFileSync(join(copy, 'new/file')))).toBe(true)
  expect((await send('--full')).bytes).toBeGreaterThan(size)
})

it('gives a name that starts as encrypted the fixed chunker', async () => {
  const { write, folder, cost, state, keys } = await setUp()
  await write({ a: 'text' })
  await cost('publish', folder, '--name', 'secret', ...keys.encrypt)
  expect((await state('secret'))?.current.chunker).toBeUndefined()
})

it('syncs a change and a rename of a downloaded file without sending it again', async () => {
  const { write, folder, copy, cost } = await setUp()
  const sync = async (path: string) => (await cost('sync', path, '--name', 'docs')).bytes
  await write({ 'old/file': original, other: 'text' })
  await sync(folder)
  await sync(copy)
  await write({ 'old/file': inserted })
  expect([await sync(folder), await sync(copy)].every((bytes) => bytes < oneLeaf)).toBe(true)
  renameSync(join(copy, 'old'), join(copy, 'new'))
  expect([await sync(copy), await sync(folder)].every((bytes) => bytes < oneLeaf / 8)).toBe(true)
  expect(inserted.equals(readFileSync(join(folder, 'new/file')))).toBe(true)
})

it('downloads a changed encrypted file once, and leaves it in place if only its ciphertext is new', async () => {
  const { write, copy, send, update, keys } = await setUp()
  await write({ file: original })
  await send(...keys.encrypt)
  await update(...keys.identity)
  await write({ file: Buffer.concat([original, noise(1000)]) })
  await send()
  expect((await update(...keys.identity)).bytes).toBeLessThan(1.1 * size)
  const { ino } = statSync(join(copy, 'file'))
  await send('--full')
  expect((await update(...keys.identity)).stdout).not.toContain('replaced')
  expect(statSync(join(copy, 'file')).ino).toBe(ino)
})

it('needs a few requests for hundreds of small files', async () => {
  const { write, copy, send, cost, update } = await setUp()
  await write(Object.fromEntries(Array.from({ length: 600 }, (_, at) => [`${at % 3}/${at}`, `text ${at}`])))
  await send()
  expect((await cost('get', 'docs', '-o', copy)).requests).toBeLessThan(60)
  expect(readFileSync(join(copy, '2/599'), 'utf8')).toBe('text 599')
  expect((await update()).requests).toBeLessThan(60)
})

it('does not read an unchanged file again, but reads any file before it replaces it', async () => {
  const { write, copy, send, update, attempt } = await setUp()
  await write({ file: 'first' })
  await send()
  await update()
  // The cache distrusts a file that has just changed.
  vi.useFakeTimers({ toFake: ['Date'], now: Date.now() + 120_000, shouldAdvanceTime: true })
  onTestFinished(() => void vi.useRealTimers())
  const [first, second] = [await update(), await update()]
  expect(second.requests).toBe(first.requests - 1)
  writeFileSync(join(copy, 'file'), 'local')
  await write({ file: 'other' })
  await send()
  expect((await attempt('get', '--update', 'docs', '-o', `${copy}/.`)).code).toBe(1)
  expect(readFileSync(join(copy, 'file'), 'utf8')).toBe('local')
})

it.each(['plain', 'encrypted'])('continues a %s upload whose connection is lost', async (kind) => {
  const { write, link, copy, send, update, keys } = await setUp()
  const files = Object.fromEntries(Array.from({ length: 8 }, (_, at) => [`${at}`, noise(mib, at)]))
  const { encrypt = [], identity = [] } = kind === 'plain' ? {} : keys
  await write(files)
  link.cutAt = 0.8 * size
  const sending = send(...encrypt)
  await expect.poll(() => link.state, { timeout: 20_000 }).toBe('cut')
  link.cutAt = Infinity
  link.state = 'open'
  expect((await sending).bytes).toBeLessThan(1.6 * size)
  await update(...identity)
  for (const [path, bytes] of Object.entries(files)) expect(readFileSync(join(copy, path)).equals(bytes)).toBe(true)
})

it('backs up and restores the block of several versions once', async () => {
  const [{ write, send, cost }, other, backup] = [await setUp(), await setUp(), await temporaryFolder()]
  for (const number of ['1', '2', '3']) {
    await write({ file: original, number })
    await send()
  }
  expect((await cost('backup', backup)).bytes).toBeLessThan(1.2 * size)
  expect((await other.cluster.run(other.cost('restore', backup))).bytes).toBeLessThan(1.2 * size)
  await other.update()
  expect(readFileSync(join(other.copy, 'file')).equals(original)).toBe(true)
})
