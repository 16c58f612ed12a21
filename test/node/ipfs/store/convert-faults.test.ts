import { build } from 'esbuild'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { testBlocks } from '../packs/simulator/blocks.ts'
import { sweepConversion } from './conversion-sweep.ts'
import { SimStore } from './sim-store.ts'

const timeout = 240_000

it.for([['packs', 'packs'], ['packs', 'files'], ['files', 'files'], ['files', 'packs']] as const)(
  'loses nothing after any fault on the way to %s, and then reaches %s',
  { timeout },
  async ([target, end]) => await sweepConversion(target, end)
)

const syncs = await Promise.all(['steps.ts', 'to-files.ts', 'to-packs.ts'].map(async (file) => {
  const code = await readFile(join(import.meta.dirname, '../../../../node/ipfs/store/convert', file), 'utf8')
  return Array.from(code.matchAll(/[\w.#]+\.sync(?:Folder)?(?=\()|(?<=sync: )true/g), ({ 0: found, index }) => ({
    file,
    line: code.slice(0, index).split('\n').length,
    contents: code.slice(0, index) + (found === 'true' ? 'false' : '(() => {})') + code.slice(index + found.length)
  }))
}))

it.for(syncs.flat())('fails without the sync in line $line of $file', { timeout }, async ({ file, contents }) => {
  const { outputFiles: [output] } = await build({
    entryPoints: [join(import.meta.dirname, 'conversion-sweep.ts')],
    bundle: true,
    platform: 'node',
    format: 'esm',
    write: false,
    footer: { js: '//# sourceURL=removed-sync.js' },
    plugins: [{
      name: 'removed sync',
      setup: (bundler) => {
        bundler.onLoad({ filter: new RegExp(`convert.${file}$`) }, () => ({ contents, loader: 'ts' }))
        bundler.onResolve({ filter: /^[@a-z]/ }, ({ path }) => ({ path: import.meta.resolve(path), external: true }))
      }
    }]
  })
  const url = `data:text/javascript;base64,${Buffer.from(output?.text ?? '').toString('base64')}`
  const built = await import(url) as { sweepConversion: typeof sweepConversion }
  const sweepAll = async (): Promise<void> => {
    const target = file === 'to-packs.ts' ? 'packs' : 'files'
    for (const fault of ['torn power loss', 'kill'] as const) await built.sweepConversion(target, target, fault)
    await built.sweepConversion('packs', 'files', 'torn power loss')
  }
  await expect(sweepAll()).rejects.toMatchObject({ name: 'AssertionError' })
})

it('converts in both directions on a nearly full disk, and turns back if block files do not fit', async () => {
  const store = await SimStore.create('files', await testBlocks('large', 100, 4100))
  const convert = async (format: 'files' | 'packs'): Promise<void> => {
    expect(await store.convert(format)).toBe('done')
    await store.checkConverted(format)
  }
  store.device.capacity = 430_000
  await convert('packs')
  expect(String(await store.convert('files'))).toContain('too full')
  await convert('packs')
  store.device.capacity = 460_000
  await convert('files')
})
