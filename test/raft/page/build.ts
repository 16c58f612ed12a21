/** Builds the simulator as a single HTML file that can be opened from disk. */
import { build } from 'esbuild'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'

export const pagePath = join(import.meta.dirname, '../../../docs/raft-simulator.html')

export async function buildPage (): Promise<string> {
  const { outputFiles: [script] } = await build({
    entryPoints: [join(import.meta.dirname, 'main.ts')],
    bundle: true,
    minify: true,
    lineLimit: 200,
    format: 'esm',
    write: false
  })
  const frame = await readFile(join(import.meta.dirname, 'frame.html'), 'utf8')
  return `${frame}<!-- Written by npm run raft:page. -->\n<script type="module">\n${script?.text}</script>\n`
}
