/** Runs the script of docs/reference/recover-encrypted.md, which shares no code with pinswarm. */
import { spawnSync } from 'node:child_process'
import { mkdirSync, readdirSync, readFileSync, readlinkSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { has, needs } from '../../../../prerequisites.ts'
import { textsIn } from '../../../folders/family.ts'
import { vault } from './vault.ts'

const root = join(import.meta.dirname, '../../../../..')

async function setUp () {
  const tools = await vault({ hidesNames: true })
  const { at, key, succeed } = tools
  const page = readFileSync(join(root, 'docs/reference/recover-encrypted.md'), 'utf8')
  writeFileSync(at('recover.mjs'), /```js\n(.*?)```/s.exec(page)?.[1] ?? '')
  symlinkSync(join(root, 'node_modules'), at('node_modules'))
  async function recover (out: string, ...source: string[]) {
    await succeed('get', '--ciphertext', '--format', 'car', '-o', at(`${out}.car`), ...source)
    const args = [at('recover.mjs'), at(`${out}.car`), key.file, at(out)]
    const { status, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8' })
    return { status, stderr }
  }
  return { ...tools, recover }
}

it.runIf(has('age'))(`recovers the paths and the content of a version${needs('age')}`, async () => {
  const { publish, folder, succeed, key, at, recover } = await setUp()
  const inner = { 'Ελλάς 健康 🩺.pdf': 'several blocks\n'.repeat(100_000), ['x'.repeat(255)]: '' }
  mkdirSync(join(folder, 'many'))
  // These make the folder sharded, and need no process each.
  for (let index = 0; index < 600; index++) mkdirSync(join(folder, 'many', String(index).padEnd(250, 'x')))
  symlinkSync('../elsewhere/a', join(folder, 'link'))
  const files = Object.fromEntries(Object.entries(inner).map(([name, text]) => [`sub/${name}`, text]))
  await publish(files, '--encrypt-to', key.recipient)
  await succeed('backup', at('backup'))
  expect(await recover('out', 'docs', '--backup', at('backup'))).toEqual({ status: 0, stderr: '' })
  expect([textsIn(at('out/sub')), readlinkSync(at('out/link')), readdirSync(at('out/many'))]).toEqual([
    inner,
    '../elsewhere/a',
    readdirSync(join(folder, 'many'))
  ])
  expect(await recover('part', 'docs/sub')).toEqual({ status: 0, stderr: '' })
  expect(textsIn(at('part'))).toEqual(inner)
})

it.runIf(has('age'))(`saves no part of a damaged file, and continues${needs('age')}`, async () => {
  const { store, at, recover } = await setUp()
  await store(
    { cut: 'text'.repeat(50_000), whole: 'one' },
    { damage: (path, bytes) => path === 'cut' ? bytes.subarray(0, -1) : bytes }
  )
  expect(await recover('out', 'docs')).toEqual({ status: 1, stderr: expect.stringMatching(/recover.*cut/) as string })
  expect(textsIn(at('out'))).toEqual({ whole: 'one' })
})
