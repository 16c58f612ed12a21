/** Reads the examples of the API reference from the source code. */
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'

/** Returns the code of each `@example` in a file, given by its path in the repository. */
export async function examplesIn (file: string): Promise<readonly string[]> {
  const source = await readFile(join(import.meta.dirname, '../..', file), 'utf8')
  const comments = source.replaceAll(/^ *\* ?/gm, '')
  return Array.from(comments.matchAll(/^@example.*\n```ts\n([^]*?)```/gm), ([, code = '']) => code)
}
