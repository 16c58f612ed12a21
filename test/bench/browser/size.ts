/** Measures the gzipped download size of the packaged browser peer, and how much the dashboard adds to it. */
import { mkdtemp, readdir, readFile, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { gzipSync } from 'node:zlib'
import { build, type Plugin } from 'vite'
import { browserPlugins } from '../../../node/build/browser-plugins.ts'

const root = join(import.meta.dirname, '../../..')

/** Returns the total size of all scripts and styles in a folder, each gzipped separately. */
async function gzippedBelow (folder: string): Promise<number> {
  let bytes = 0
  for (const entry of await readdir(folder, { recursive: true, withFileTypes: true })) {
    if (entry.isFile() && /\.(?:js|css|html)$/.test(entry.name)) {
      bytes += gzipSync(await readFile(join(entry.parentPath, entry.name)), { level: 9 }).length
    }
  }
  return bytes
}

export interface Sizes {
  readonly peer: number
  readonly dashboard: number
}

/**
 * Builds the peer and dashboard bundles in a temporary folder, and returns their gzipped sizes in bytes. The
 * dashboard's size excludes the peer code bundled into it. `plugins` run after the project's own.
 */
export async function bundleSizes (plugins: Plugin[] = []): Promise<Sizes> {
  const folder = await mkdtemp(join(tmpdir(), 'pinswarm-sizes-'))
  try {
    await build({
      root,
      configFile: false,
      logLevel: 'error',
      plugins: [...browserPlugins(), ...plugins],
      build: {
        outDir: join(folder, 'peer'),
        emptyOutDir: true,
        target: 'es2024',
        chunkSizeWarningLimit: 5000,
        rolldownOptions: { input: join(root, 'web/index.ts'), preserveEntrySignatures: 'strict' }
      }
    })
    await build({
      configFile: join(root, 'vite.config.ts'),
      logLevel: 'error',
      plugins,
      build: { outDir: join(folder, 'dashboard'), emptyOutDir: true }
    })
    const peer = await gzippedBelow(join(folder, 'peer'))
    return { peer, dashboard: await gzippedBelow(join(folder, 'dashboard')) - peer }
  } finally {
    await rm(folder, { recursive: true, force: true })
  }
}
