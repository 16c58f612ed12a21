/** Tests that the job of a name with hidden file names gives its server none of them. */
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { hideText, maskText, revealText } from '../../../../node/features/jobs/hidden-text.ts'
import { encryptionTo, generateKey } from '../../../../src/content/encryption/age.ts'
import { createNameCipher } from '../../../../src/content/encryption/name-cipher.ts'
import { LiveDisk } from '../../folders/live-disk.ts'
import { temporaryFolder } from '../../temporary-folder.ts'
import { laptopAndHome } from './laptop.ts'

it('keeps file names out of the files of jobs and out of alerts, and shows them to the user', async () => {
  const [{ laptop, folder, pinswarm, work, sleep }, disk] = [await laptopAndHome(), new LiveDisk()]
  const [source, { recipient }] = [join(await temporaryFolder(), 'docs'), await generateKey()]
  mkdirSync(source)
  for (const name of ['a', 'oncology-locked', 'oncology-old']) writeFileSync(join(source, name), name)
  disk.deny(join(source, 'oncology-locked'))
  await sleep(8)
  await work(1)
  const first = await pinswarm('publish', source, '--name', 'docs', '--encrypt-to', recipient, '--every', '4h')
  expect(first.stderr).toMatch(/error: 1 entry was left out.*oncology-locked \(permission denied\).*Saved the job/s)
  await work(50)
  rmSync(join(source, 'oncology-old'))
  expect((await pinswarm('jobs', 'run', 'docs')).stderr).toContain('oncology-old')
  expect((await pinswarm('jobs', 'log', 'docs')).stdout).toContain('oncology-old')
  expect((await pinswarm('jobs')).stdout).toContain('oncology-locked, since')
  expect(laptop.events[0]?.text).toContain('has left out a file with a hidden name')
  const saved = readdirSync(join(folder, 'jobs')).map((file) => readFileSync(join(folder, 'jobs', file), 'utf8'))
  expect(saved.join()).toContain('[hidden ')
  expect(JSON.stringify([saved, laptop.events])).not.toContain('oncology')
})

it('shows the start of a text that the server has cut off anywhere, and masks all of it', async () => {
  const cipher = await createNameCipher(await encryptionTo([(await generateKey()).recipient]))
  const text = `error: ${'🩺é'.repeat(100)}\n\nsecond line\n`
  const [hidden, cipherOf] = [hideText(cipher, text), async () => await Promise.resolve(cipher)]
  expect(await revealText(hidden, cipherOf)).toBe(text)
  expect(await revealText(hidden, async () => await Promise.resolve(undefined))).toMatch(/^error: \(hidden\)/)
  for (let length = 50; length < hidden.length; length += 7) {
    const shown = await revealText(hidden.slice(0, length), cipherOf)
    expect(text.startsWith(shown.replace(/…$|\[.*$/, '')), shown).toBe(true)
    expect(maskText(hidden.slice(0, length), '?')).toMatch(/^error: \?[\n?]*(?:\[\w*)?$/)
  }
})
