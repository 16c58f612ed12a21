import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import {
  decodeRecovery,
  encodeRecovery,
  maxRecoveryBytes
} from '../../../../../node/features/access/recovery/recovery-file.ts'
import { exampleRecovery, identityOf } from './example.ts'

const example = await exampleRecovery()
const parsed = (bytes: Uint8Array): object => JSON.parse(Buffer.from(bytes).toString()) as object
const fields = parsed(encodeRecovery(example))
const decodeWith = async (changes: object) =>
  await decodeRecovery(Buffer.from(JSON.stringify({ ...fields, ...changes })))

test('any jobs, names and times survive a round trip', async () => {
  const text = fc.string({ unit: 'grapheme' })
  const job = fc.record({
    id: fc.stringMatching(/^[\w-]{1,100}$/),
    kind: fc.constantFrom('backup', 'publish', 'sync'),
    target: text,
    interval: fc.integer({ min: 1 }),
    args: fc.array(text),
    environment: fc.record({ HOME: text })
  })
  await fc.assert(
    fc.asyncProperty(fc.array(job), text, fc.integer({ min: 1 }), async (jobs, name, savedAt) => {
      const ipns = example.ipns.map(({ key }) => ({ key, binding: { name, lineage: {}, attached: false } }))
      const bytes = encodeRecovery({ ...example, jobs, ipns, savedAt })
      const decoded = await decodeRecovery(bytes)
      expect(decoded).toMatchObject({ jobs, savedAt, ipns: [{ binding: { name } }] })
      expect(parsed(encodeRecovery(decoded))).toEqual(parsed(bytes))
    }),
    { seed: 1, numRuns: 25 }
  )
})

test('any value in any field is accepted, or refused without quoting it', async () => {
  await fc.assert(
    fc.asyncProperty(fc.constantFrom(...Object.keys(fields)), fc.jsonValue(), async (field, value) => {
      const error = await decodeWith({ [field]: value }).then(() => undefined, (error: unknown) => error as Error)
      if (error === undefined) return
      expect(error.name).toBe('DecodeError')
      expect(error.message).toMatch(/^this is not a file from|unknown version|has invalid \w+\. Use another copy$/)
    }),
    { seed: 1, numRuns: 200 }
  )
})

test.each([
  ['a later version', { version: 2 }, 'later release'],
  ['an unknown field', { tokens: [] }, 'invalid fields'],
  ['a job whose ID is a path', { jobs: [{ ...example.jobs[0], id: '../../x' }] }, 'invalid fields'],
  ['too many jobs', { jobs: Array.from({ length: 1001 }, () => example.jobs[0]) }, 'invalid fields'],
  ['too many bytes', { addresses: ['x'.repeat(maxRecoveryBytes)] }, '16 MiB'],
  ['a list key that is a path', { config: { cluster: { member_list_key: '/../../x' } }, members: [] }, 'settings'],
  ['a remote configuration', { config: { source: 'https://example.invalid' } }, 'invalid settings'],
  ['a changed role', { members: [{ ...example.members[3], value: 'member' }] }, 'invalid roles']
])('a file with %s is refused', async (_, changes, message) => {
  await expect(decodeWith(changes)).rejects.toThrow(message)
})

test('a manager key of another list is refused', async () => {
  const bytes = encodeRecovery({ ...example, managerKey: (await identityOf(9)).privateKey })
  await expect(decodeRecovery(bytes)).rejects.toThrow('invalid keys')
})
