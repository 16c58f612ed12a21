/** Tests the files of a service: its log and its registration. */
import * as fc from 'fast-check'
import { mkdir, mkdtemp, readFile, rm, symlink } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { appendLine } from '../../../node/autostart/bounded-log.ts'
import { currentRegistration, parseRegistration } from '../../../node/autostart/registration.ts'

let [home, log] = ['', '']
beforeEach(async () => {
  home = await mkdtemp(join(tmpdir(), 'pinswarm-service-'))
  log = join(home, 'server.log')
})
afterEach(async () => await rm(home, { recursive: true, force: true }))

const read = async (path: string): Promise<string> => await readFile(path, 'utf8')

it('keeps the latest lines in two files of bounded size', async () => {
  for (const line of ['one', 'two', 'three', 'four', 'five']) appendLine(log, line, 11)
  expect([await read(`${log}.1`), await read(log)]).toEqual(['three\nfour\n', 'five\n'])
  appendLine(log, 'x'.repeat(100), 11)
  expect(await read(log)).toHaveLength(11)
})

it('bounds a log that cannot be renamed', async () => {
  await mkdir(join(`${log}.1`, 'occupied'), { recursive: true })
  for (const line of ['one', 'two', 'three']) appendLine(log, line, 11)
  expect(await read(log)).toBe('three\n')
})

it('continues the log after a full disk', async () => {
  await symlink('/dev/full', log)
  appendLine(log, 'lost')
  await rm(log)
  appendLine(log, 'kept')
  expect(await read(log)).toBe('kept\n')
})

it('registers the running Node.js first, and then those on the PATH', async () => {
  await symlink(process.execPath, join(home, 'node'))
  const { nodes } = currentRegistration('/folder', { PATH: `.:/missing:${home}` })
  expect(nodes).toEqual([process.execPath, join(home, 'node')])
})

it('reads each registration that it writes, and no malformed one', async () => {
  const valid = { folder: fc.string(), script: fc.string(), nodes: fc.array(fc.string()) }
  const malformed = fc.tuple(
    fc.record(valid),
    fc.constantFrom('folder', 'script', 'nodes'),
    fc.constantFrom(null, 1, [1])
  )
    .map(([registration, key, value]) => JSON.stringify({ ...registration, [key]: value }))
  await fc.assert(
    fc.property(fc.record(valid), fc.oneof(malformed, fc.string(), fc.json()), (registration, text) => {
      expect(parseRegistration(JSON.stringify(registration))).toEqual(registration)
      expect(parseRegistration(text)).toBeUndefined()
    }),
    { seed: 1 }
  )
})
