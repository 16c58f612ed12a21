/**
 * Lists the bundled packages with their versions and licenses. Most licenses require their text to be distributed with
 * the code.
 */
import { readdir, readFile } from 'node:fs/promises'
import { basename, join } from 'node:path'
import type { Package } from './packages.ts'

/** Returns the license notice for the given packages. */
export async function notice (packages: readonly Package[]): Promise<string> {
  const byText = new Map<string, Set<string>>()
  for (const { folder, name, version, license = 'see below' } of packages) {
    const files = (await readdir(folder, { recursive: true })).filter((file) =>
      !file.includes('node_modules') && /^(?:licen[cs]e|copying|notice)[^/]*$/i.test(basename(file))
    ).toSorted()
    const texts = await Promise.all(
      files.map(async (file) => (await readFile(join(folder, file), 'utf8')).replaceAll('\r\n', '\n').trim())
    )
    for (const text of texts.length === 0 ? [`Licence: ${license}`] : texts) {
      byText.getOrInsert(text, new Set()).add(`${name} ${version} (${license})`)
    }
  }
  const sections = [...byText].map(([text, names]) => [...[...names].toSorted(), '', text].join('\n')).toSorted()
  // The Mozilla Public License requires this sentence.
  const source = 'The source code of each package is available from npm, under the name and version listed here.'
  return [source, ...sections].join(`\n\n${'-'.repeat(80)}\n\n`)
}
