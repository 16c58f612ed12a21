/** Reads commands from the manual, so that the scenario fails if the manual is wrong. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Command } from '../daemon.ts'

/**
 * Returns the first command in a shell block of `page` that contains `text`, without its comment and
 * redirection. `values` replaces placeholders and sample values.
 */
export function documented (page: string, text: string, values: Readonly<Record<string, string>> = {}): Command {
  const markdown = readFileSync(join(import.meta.dirname, '../../..', page), 'utf8')
  const lines = Array.from(markdown.matchAll(/```sh\n([^`]*)```/g), ([, block = '']) => block.split('\n')).flat()
  let line = lines.find((each) => each.includes(text))?.replace(/\s[#>] .*/, '') ?? ''
  for (const [placeholder, value] of Object.entries(values)) {
    if (!line.includes(placeholder)) throw new Error(`"${line}" in ${page} does not contain "${placeholder}"`)
    line = line.replace(placeholder, value)
  }
  const [program, ...args] = Array.from(line.matchAll(/"([^"]*)"|\S+/g), ([word, quoted]) => quoted ?? word)
  if (program === undefined) throw new Error(`${page} has no command with "${text}"`)
  return [program, ...args]
}
