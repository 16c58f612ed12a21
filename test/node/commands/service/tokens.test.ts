/** Tests `ipfs-cluster-service token`, and that a running API picks up its changes. */
import { chmod, chown, mkdtemp, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { runService } from '../../../../node/commands/service/program.ts'
import { folderAt } from '../../../../node/folder/folder.ts'
import { tokensOf } from '../../../../node/folder/tokens.ts'
import { createApi } from '../../../../src/api/api.ts'
import { loginWith } from '../../../../src/api/auth/auth.ts'
import { tokenGate } from '../../../../src/api/auth/token-gate.ts'
import { ClusterClient, localTransport } from '../../../../src/api/client.ts'
import { MemoryCluster } from '../../../src/api/memory-cluster.ts'
import { runInProcess } from '../run-in-process.ts'

let folder = ''
beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'pinswarm-tokens-'))
})
afterEach(async () => {
  await rm(folder, { recursive: true, force: true })
})

const service = async (...args: readonly string[]) =>
  await runInProcess(runService, args, { env: { IPFS_CLUSTER_PATH: folder } })

async function enableAuth (): Promise<void> {
  await service('init')
  const path = join(folder, 'service.json')
  const config = JSON.parse(await readFile(path, 'utf8')) as { api: { restapi: object } }
  await writeFile(
    path,
    JSON.stringify({
      ...config,
      api: { ...config.api, restapi: { ...config.api.restapi, basic_auth_credentials: { root: 'password' } } }
    })
  )
}

test('a token can be created, used, listed and revoked while the API runs', async () => {
  await enableAuth()
  const errors: unknown[] = []
  const tokens = tokensOf(folderAt(folder), {
    debug: () => {},
    info: () => {},
    warn: () => {},
    error: (...values: unknown[]) => {
      errors.push(values)
    }
  })
  const transport = localTransport(
    createApi(new MemoryCluster(), { login: loginWith({ root: 'password' }), tokens: tokenGate(tokens) })
  )
  const as = (token: string): ClusterClient => new ClusterClient({ transport, credentials: { token } })
  await expect(as(`pwt_${'0'.repeat(16)}_${'A'.repeat(43)}`).version()).rejects.toMatchObject({ code: 401 })

  const created = await service(
    'token',
    'create',
    'ana',
    '--scope',
    'read,pin',
    '--expires',
    '1h',
    '--name-prefix',
    'ana/',
    '--max-pins',
    '5'
  )
  expect(created).toMatchObject({
    code: 0,
    stdout: expect.stringMatching(/^pwt_[0-9a-f]{16}_[A-Za-z0-9_-]{43}\n$/) as unknown
  })
  const token = created.stdout.trim()
  const id = token.slice(4, 20)
  const path = join(folder, 'tokens.json')
  expect((await stat(path)).mode & 0o777).toBe(0o600)
  expect(await readFile(path, 'utf8')).not.toContain(token.slice(21))
  expect((await service('token', 'ls')).stdout).toMatch(
    new RegExp(`^${id} \\| ana \\| read,pin \\| name prefix "ana/" \\| max 5 pins \\| expires .*Z\\n$`)
  )
  expect(await as(token).version()).toBe('1.1.6')
  await expect(as(token).repoGc()).rejects.toMatchObject({
    code: 403,
    message: 'forbidden: this token lacks the scope admin'
  })

  const whole = await readFile(path, 'utf8')
  await writeFile(path, whole.slice(0, -9))
  await expect(as(token).version()).rejects.toMatchObject({ code: 401 })
  expect(errors).toHaveLength(1)
  await writeFile(path, whole)
  expect(await as(token).version()).toBe('1.1.6')
  expect(await service('token', 'revoke', id)).toMatchObject({ code: 0 })
  await expect(as(token).version()).rejects.toMatchObject({ code: 401 })
  expect(await service('token', 'revoke', id)).toMatchObject({
    code: 1,
    stderr: 'error revoking a token: token not found. See `pinswarm token ls`\n'
  })
})

test.skipIf(process.getuid?.() !== 0)(
  'retries reading the token file after a permission error, even if the file has not changed [as root only]',
  async () => {
    await enableAuth()
    const token = (await service('token', 'create', 'ana', '--scope', 'read')).stdout.trim()
    const tokens = tokenGate(
      tokensOf(folderAt(folder), { debug: () => {}, info: () => {}, warn: () => {}, error: () => {} })
    )
    const as = async (user: number): Promise<unknown> => {
      process.seteuid?.(user)
      try {
        return await tokens.check(token, Date.now())
      } finally {
        process.seteuid?.(0)
      }
    }
    await chmod(folder, 0o711)
    expect(await as(65_534)).toBeUndefined()
    expect(await as(0)).toMatchObject({ owner: 'ana' })
  }
)

test('token create rejects invalid requests without writing a file', async () => {
  await service('init')
  expect(await service('token', 'create', 'ana', '--scope', 'read')).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('no API requires authentication') as unknown
  })
  await enableAuth()
  for (const args of [
    ['an a', '--scope', 'read'],
    ['ana', '--scope', 'write'],
    ['ana', '--scope', ''],
    ['ana', '--scope', 'pin', '--expires', 'soon'],
    ['ana', '--scope', 'pin', '--expires', '-1h'],
    ['ana', '--scope', 'pin', '--max-pins', '-1'],
    ['ana']
  ]) {
    const { code, stdout } = await service('token', 'create', ...args)
    expect({ code, stdout }, args.join(' ')).toEqual({ code: 1, stdout: '' })
  }
  await expect(stat(join(folder, 'tokens.json'))).rejects.toMatchObject({ code: 'ENOENT' })
})

test('concurrent token creations and revocations all take effect', async () => {
  await enableAuth()
  const create = async (name: string): Promise<string> =>
    (await service('token', 'create', name, '--scope', 'read')).stdout.slice(4, 20)
  const first = await create('first')
  const [revoked, ...created] = await Promise.all([
    service('token', 'revoke', first),
    ...['a', 'b', 'c', 'd', 'e'].map(create)
  ])
  expect(revoked.code).toBe(0)
  expect((await service('token', 'ls')).stdout.trim().split('\n').map((line) => line.slice(0, 16)).toSorted()).toEqual(
    created.toSorted()
  )
  expect(await readdir(folder)).not.toContain('tokens.lock')
})

test.skipIf(process.getuid?.() !== 0)(
  'files written by root keep the owner of the folder [as root only]',
  async () => {
    await enableAuth()
    const path = join(folder, 'service.json')
    for (const each of [folder, path]) await chown(each, 1234, 1235)
    expect((await service('token', 'create', 'ana', '--scope', 'read')).code).toBe(0)
    expect((await service('secret', 'rotate')).code).toBe(0)
    for (const each of [path, join(folder, 'tokens.json')]) {
      expect(await stat(each)).toMatchObject({ uid: 1234, gid: 1235 })
    }
  }
)
