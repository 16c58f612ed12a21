/** Tests `ipfs-cluster-service secret rotate` and `secret finish`. */
import { mkdtemp, readFile, rm, stat, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { runService } from '../../../../node/commands/service/program.ts'
import { folderAt, loadFolder } from '../../../../node/folder/folder.ts'
import { silentLogger } from '../../../../src/base/component.ts'
import { runInProcess } from '../run-in-process.ts'

let folder = ''
beforeEach(async () => {
  folder = join(await mkdtemp(join(tmpdir(), 'pinswarm-secret-')), 'peer')
})
afterEach(async () => {
  await rm(join(folder, '..'), { recursive: true, force: true })
})

const service = async (
  args: readonly string[],
  { env, stdin }: { readonly env?: Record<string, string>, readonly stdin?: string } = {}
) => await runInProcess(runService, args, { env: { IPFS_CLUSTER_PATH: folder, ...env }, stdin })

const path = (): string => join(folder, 'service.json')
const cluster = async () => (await loadFolder(folderAt(folder), {}, silentLogger.forComponent('config'))).config.cluster
const old = 'aa'.repeat(32)
const next = 'bb'.repeat(32)

async function init (): Promise<void> {
  expect((await service(['init'], { env: { CLUSTER_SECRET: old } })).code).toBe(0)
}

test('rotate sets and prints a new secret, and keeps the old secret until finish is run', async () => {
  await init()
  const before = JSON.parse(await readFile(path(), 'utf8')) as { cluster: object }
  await writeFile(path(), JSON.stringify({ ...before, mine: { kept: true } }))
  const { code, stdout, stderr } = await service(['secret', 'rotate'])
  const generated = stdout.trim()
  expect([code, generated]).toEqual([0, expect.stringMatching(/^[0-9a-f]{64}$/)])
  expect(stderr).toContain('secret rotate -s')
  expect(stderr).not.toContain(generated)
  expect(JSON.parse(await readFile(path(), 'utf8'))).toEqual({
    ...before,
    cluster: { ...before.cluster, secret: generated, previous_secrets: [old] },
    mine: { kept: true }
  })
  expect((await stat(path())).mode & 0o777).toBe(0o600)
  expect(await cluster()).toMatchObject({ secret: generated, previousSecrets: [old] })

  expect((await service(['secret', 'finish'])).code).toBe(0)
  expect(JSON.parse(await readFile(path(), 'utf8'))).toEqual({
    ...before,
    cluster: { ...before.cluster, secret: generated },
    mine: { kept: true }
  })
  const again = await service(['secret', 'finish'])
  expect([again.code, again.stderr]).toEqual([0, 'There is no old secret to remove. Nothing was changed.\n'])
})

test('rotate -s reads the new secret from stdin, and changes nothing if that secret is already current', async () => {
  await init()
  expect((await service(['secret', 'rotate', '-s'], { stdin: `${next}\n` })).code).toBe(0)
  expect(await cluster()).toMatchObject({ secret: next, previousSecrets: [old] })
  const text = await readFile(path(), 'utf8')
  expect((await service(['secret', 'rotate', '-s'], { stdin: `${next.toUpperCase()}\n` })).stderr).toContain(
    'already has that secret'
  )
  expect(await readFile(path(), 'utf8')).toBe(text)
  // Rotating back to the old secret before `finish` swaps the two secrets.
  expect((await service(['secret', 'rotate', '-s'], { stdin: `${old}\n` })).code).toBe(0)
  expect(await cluster()).toMatchObject({ secret: old, previousSecrets: [next] })
})

test('a failed rotate or finish changes nothing and prints no secret', async () => {
  expect((await service(['secret', 'rotate'])).stderr).toMatch(
    /^error loading configurations: open .*no such file or directory/
  )
  await init()
  const text = await readFile(path(), 'utf8')
  const refused: Array<readonly [string, Awaited<ReturnType<typeof service>>]> = [
    ['expected exactly 64 hexadecimal', await service(['secret', 'rotate', '-s'], { stdin: `${next}c\n` })],
    ['expected exactly 64 hexadecimal', await service(['secret', 'rotate', '-s'])],
    ['CLUSTER_SECRET is set', await service(['secret', 'rotate'], { env: { CLUSTER_SECRET: old } })],
    ['CLUSTER_PREVIOUSSECRETS is set', await service(['secret', 'finish'], { env: { CLUSTER_PREVIOUSSECRETS: old } })]
  ]
  for (const [reason, { code, stdout, stderr }] of refused) {
    expect([code, stderr]).toEqual([1, expect.stringContaining(reason)])
    expect(stdout + stderr).not.toMatch(/[ab]{64}/)
  }
  expect(await readFile(path(), 'utf8')).toBe(text)

  for (let round = 0; round < 4; round++) expect((await service(['secret', 'rotate'])).code).toBe(0)
  expect((await service(['secret', 'rotate'])).stderr).toContain('cluster.previous_secrets: already contains 4 secrets')
  await writeFile(path(), JSON.stringify({ source: 'http://127.0.0.1:1/service.json' }))
  expect((await service(['secret', 'rotate'])).stderr).toContain(
    'Change cluster.secret and cluster.previous_secrets there'
  )
  await writeFile(path(), text.replace(old, ''))
  expect((await service(['secret', 'rotate'])).stderr).toContain('there is no secret to rotate')
  expect(await readFile(path(), 'utf8')).toBe(text.replace(old, ''))
})

test('rejects invalid previous secrets without printing them', async () => {
  await init()
  const text = await readFile(path(), 'utf8')
  const withPrevious = (value: unknown): string =>
    JSON.stringify({
      ...JSON.parse(text) as object,
      cluster: { ...(JSON.parse(text) as { cluster: object }).cluster, previous_secrets: value }
    })
  for (
    const [value, reason] of [
      [['ccc'], 'each must be exactly 64'],
      [Array.from({ length: 5 }, () => next), 'at most 4'],
      ['x', 'expected a list'],
      [[7], 'expected a string']
    ] as const
  ) {
    await writeFile(path(), withPrevious(value))
    await expect(cluster()).rejects.toThrow(new RegExp(`cluster.previous_secrets.*${reason}`))
    await expect(cluster()).rejects.not.toThrow(/ccc/)
  }
  await writeFile(path(), withPrevious([next]))
  expect((await service(['config', 'export'])).stdout).not.toContain('previous_secrets')
})
